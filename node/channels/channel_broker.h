// Pub/Sub at a node. It counts listeners, carries messages to the processes whose clients listen, and tells the other
// nodes what its own clients listen to. It also tells those processes whose clients cache keys when these change.
//
// A message goes out at once when it is a request of its own. Within a transaction or a script it is an op of their
// record, and goes out when that is committed.
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/audience.h"
#include "node/channels/channel_leases.h"
#include "node/channels/invalidations.h"
#include "node/channels/listeners.h"
#include "node/member/member_links.h"
#include "node/member/reply_frames.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/wire/frame.h"
#include "session/clients.h"
#include "session/pubsub/listener_links.h"

namespace chainring::node {

class ChannelBroker final : public engine::Audience, public KeyObserver {
 public:
  ChannelBroker(const NodeView& view, const Store& store, Transport& transport, ReplyFrames& reply_frames,
                MemberLinks& members, session::Clients& clients)
      : view_(view),
        store_(store),
        reply_frames_(reply_frames),
        members_(members),
        clients_(clients),
        own_listeners_(clients.subscriptions(), transport) {}

  [[nodiscard]] static bool handles(protocol::FrameType type) {
    return type >= protocol::FrameType::listeners && type <= protocol::FrameType::invalidated;
  }
  // A frame of a router or a node, by this link.
  void on_frame(Incarnation from, ConnId via, const protocol::Frame& frame);
  void link_closed(ConnId link);

  // Runs PUBLISH, SPUBLISH or PUBSUB. `origin`: the numbered write that it is; without a number: of an own client.
  // Returns when the answer may leave: while the channel is leased to another process, that could carry a later message
  // before this one has come [channel-order].
  [[nodiscard]] Micros run(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                           const protocol::Published& origin, protocol::ReplyWriter& reply);
  void answer_at(Micros at, Slot slot, const Destination& to, std::string reply) {
    late_answers_.push_back({at, slot, to, std::move(reply)});
  }
  // Sends the message to all who listen. Returns the number of clients.
  int64_t publish(protocol::Published message);
  void release(Slot slot, const Destination& to, std::string_view encoded) override;
  [[nodiscard]] int64_t listeners(std::string_view channel, bool sharded) override;
  // Nobody hears events while nobody listens to anything.
  [[nodiscard]] uint32_t events() const override {
    return listeners_.events() == 0 || listeners_.empty() ? 0 : listeners_.events();
  }

  // For clients that cache keys.
  [[nodiscard]] bool observes() const override { return invalidations_.any() || listeners_.any_prefix(); }
  void keys_read(Slot slot, std::span<const uint64_t> hashes, const Origin& by) override {
    invalidations_.read(slot, hashes, by.link);
  }
  void keys_changed(Slot slot, std::string_view ops, const Origin& by) override;
  void script_ran(const Destination& to, protocol::ScriptRan&& ran) override;

  // Call it once in a turn, behind Clients::flush().
  void update();
  [[nodiscard]] bool has_invalidations() const { return invalidations_.any_pending(); }  // for update()
  [[nodiscard]] Micros next_tick() const;

 private:
  // Listeners that are known here, and are told so when others have no lease on their channels any more.
  struct Known {
    ConnId link = kNoConn;
    uint64_t version = 0;
    Micros at = 0;
  };
  struct LateAnswer {
    Micros at = 0;
    Slot slot = 0;
    Destination to;
    std::string reply;
  };
  void know(ConnId link, const protocol::Listeners& told, Incarnation from);
  [[nodiscard]] Micros free_at(const protocol::Listeners& told, Incarnation from);
  void send_late_answers();
  void tell_invalidations();

  const NodeView& view_;
  const Store& store_;
  ReplyFrames& reply_frames_;
  MemberLinks& members_;
  session::Clients& clients_;
  session::ListenerLinks own_listeners_;
  Listeners listeners_;
  Invalidations invalidations_;
  ChannelLeases leases_;
  std::vector<Known> known_;  // those of one link in their order
  std::vector<LateAnswer> late_answers_;
  TableVersion table_version_ = 0;  // and since when, as far as free_at() knows
  Micros table_applied_at_ = 0;
  std::map<Incarnation, ConnId> told_by_;  // the newest link by which each process has told its listeners
};

}  // namespace chainring::node
