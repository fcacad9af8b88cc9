// Reads the records of one segment from the nodes, merges them by their stages, and turns them into commands.
//
// Thread-safety: none. The links are not owned and outlive it. Memory: one reply of each node, and a staged element.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/translation/op_commands.h"
#include "router/stream/segment_search.h"

namespace chainring::router {

class SegmentReader {
 public:
  enum class Progress : uint8_t {
    waits,        // for a node
    goes_on,      // call work() again
    done,         //
    interrupted,  // a node is gone, so the segment has to be found and read again
  };

  SegmentReader(Links& links, Random& random, const FoundSegment& segment);

  void on_reply(const Lane& lane, const protocol::StreamReply& reply);  // it ignores the replies to others
  // Appends the commands of at most one reply. An error means that no stream can have this segment.
  [[nodiscard]] Result<Progress> work(Micros now, Micros patience, std::string& out);

 private:
  struct Part {
    MemberId member = kNoMember;
    protocol::StreamRequest request;
    bool has_more = true;
    std::optional<Micros> asked_at = {};
    ConnId asked_on = kNoConn;
    std::optional<protocol::Stage> stage = {};  // of `entries`
    std::string entries = {};
  };
  // One FLUSHALL, FLUSHDB or SWAPDB, as the slots have recorded it so far.
  struct Flush {
    protocol::Stage stage;
    std::string op;
    size_t slots = 0;
    bool is_uniform = true;
  };

  [[nodiscard]] bool ask(Part& part, Micros now, Micros patience);  // false: the node is out of reach
  [[nodiscard]] Status translate(protocol::Stage stage, std::string_view entries, std::string& out);
  [[nodiscard]] Status end_flush(std::string& out);

  Links& links_;
  std::vector<Part> parts_;
  bool is_lost_ = false;
  std::optional<Flush> flush_;
  engine::OpCommands commands_;
};

}  // namespace chainring::router
