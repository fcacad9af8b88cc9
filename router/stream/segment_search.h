// Finds nodes that together have all records of one cut [resume-by-cut]. It asks all nodes, because a slot's records
// may be at a former head.
//
// Thread-safety: none. The links and the table are not owned and outlive it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "protocol/wire/stream_messages.h"
#include "router/route/links.h"

namespace chainring::router {

// The records of one cut, and where they are.
struct FoundSegment {
  protocol::Cut cut = 0;
  protocol::Cut next = 0;                                              // no record lies between the two
  Millis latest_time = 0;                                              // of keys; 0 without records
  std::map<MemberId, std::vector<protocol::SlotRange>> slots_of = {};  // of the nodes that have any records
};

class SegmentSearch {
 public:
  SegmentSearch(Links& links, const ring::Table& table, Random& random, std::string stream)
      : links_(links), table_(table), random_(random), stream_(std::move(stream)) {}

  void begin(protocol::Cut cut);
  void on_reply(const Lane& lane, const protocol::StreamReply& reply);  // it ignores the replies to others
  // Returns nothing while it has to wait. It fails when some slots have lacked the cut for `patience`.
  [[nodiscard]] Result<std::optional<FoundSegment>> work(Micros now, Micros patience);
  [[nodiscard]] Micros next_work() const;

 private:
  struct Node {
    std::shared_ptr<const void> kept_link;
    std::optional<protocol::StreamReply> answer;
  };

  void ask(Micros now);

  Links& links_;
  const ring::Table& table_;
  Random& random_;
  const std::string stream_;
  std::map<MemberId, Node> nodes_;
  protocol::Cut cut_ = 0;
  uint64_t id_ = 0;
  bool has_news_ = false;
  Micros ask_at_ = 0;
  Micros rest_ = 0;  // between two questions; 0 while the cut has not ended
  std::optional<Micros> lacking_since_;
};

}  // namespace chainring::router
