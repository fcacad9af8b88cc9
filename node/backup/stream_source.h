// This node's part in the stream to followers (docs/design/stream.md). It switches the StreamBacklog on and off, closes
// the past cuts of the slots that the node heads [stream-by-cuts], and answers the routers. It keeps no state for any
// follower.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/member/member_links.h"

namespace chainring::node {

class StreamSource {
 public:
  StreamSource(const NodeView& view, Store& store, MemberLinks& links, Transport& transport)
      : view_(view), store_(store), stream_(store.chains().stream()), links_(links), transport_(transport) {}

  // Whether the owner has to let the cut number rise.
  [[nodiscard]] bool needs_cuts() const { return is_wanted_ && view_.serving(); }
  void note_cut_of(MemberId member, protocol::Cut number);
  void on_request(ConnId via, const protocol::StreamRequest& request);

  void work();
  [[nodiscard]] Micros next_tick() const;

 private:
  // What was in flight in a slot when a closing began.
  struct Open {
    Slot slot = 0;
    Epoch epoch = 0;
    Sequence applied = 0;
    std::vector<protocol::TransactionId> votes;
  };
  // The closing of all cuts below `number`, in the slots that the node heads under one cluster map.
  struct Closing {
    protocol::Cut number = 0;
    TableVersion version = 0;
    std::set<MemberId> unaware;  // may become heads of these slots, and may still use a lower number
    std::vector<Open> open;
    bool is_done = false;
  };

  void follow_settings();
  void follow_slots();
  void begin_closing();
  void continue_closing();
  [[nodiscard]] bool has_settled(Open& open);
  void finish_closing();
  template <class Visit>
  void for_each_headed(const Visit& visit) const;

  const NodeView& view_;
  Store& store_;
  StreamBacklog& stream_;
  MemberLinks& links_;
  Transport& transport_;
  bool is_wanted_ = false;
  std::map<MemberId, protocol::Cut> cuts_of_members_;
  Closing closing_;
};

}  // namespace chainring::node
