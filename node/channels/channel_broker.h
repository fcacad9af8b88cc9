// Pub/Sub at a node. It counts listeners, carries messages to the processes whose clients listen, and tells the other
// nodes what its own clients listen to. It also tells those processes whose clients cache keys when these change.
//
// A message travels in a record, and Deliveries sends it when that is committed [messages-kept].
//
// **[messages-in-line]** With a home, a message goes through that slot, and leaves the router without waiting for the
// writes to it. The head answers the message when those writes are committed, and confirms no later subscription before
// that. So a subscriber that has missed the message finds the writes.
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/settings/client_state.h"
#include "engine/audience.h"
#include "node/channels/channel_leases.h"
#include "node/channels/channel_queries.h"
#include "node/channels/deliveries.h"
#include "node/channels/invalidations.h"
#include "node/channels/listener_shares.h"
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
  ChannelBroker(const NodeView& view, Store& store, Transport& transport, ReplyFrames& reply_frames,
                MemberLinks& members, session::Clients& clients)
      : view_(view),
        store_(store),
        transport_(transport),
        reply_frames_(reply_frames),
        members_(members),
        clients_(clients),
        own_listeners_(clients.subscriptions(), clients.tracking(), transport) {}

  [[nodiscard]] static bool handles(protocol::FrameType type) {
    using enum protocol::FrameType;
    return (type >= protocol::FrameType::listeners && type <= invalidated) ||
           (type >= delivery && type <= listeners_missed);
  }
  // A frame of a router or a node, by this link.
  void on_frame(Incarnation from, ConnId via, const protocol::Frame& frame);
  void link_closed(ConnId link);

  [[nodiscard]] MessageCarrier& carrier() { return deliveries_; }
  // The slot for the messages of this node's own clients. It stays the same while the cluster map has this node as its
  // head, which keeps them in order. Returns nullopt if this node heads no slot.
  [[nodiscard]] std::optional<Slot> own_slot();
  // Runs and answers PUBLISH, SPUBLISH or PUBSUB. REQUIRES: if it publishes, this node serves as the head of its
  // slot, and it has at most kCopiedBytesMax.
  void run(const Execution& request);
  // Publishes the messages of an own client's script on Raft locks, and then passes the reply on [lock-messages].
  void publish_before(std::span<protocol::SlotMessage> messages, const Destination& to, std::string_view reply);
  [[nodiscard]] int64_t listeners(std::string_view channel, bool sharded) override;
  [[nodiscard]] bool takes_all() const override { return listeners_.any_unlinked(); }
  [[nodiscard]] bool wants_event(std::string_view channel) override;
  // Nobody hears events while nobody listens to anything.
  [[nodiscard]] uint32_t events() const override {
    return listeners_.events() == 0 || listeners_.empty() ? 0 : listeners_.events();
  }

  // For clients that cache keys.
  [[nodiscard]] bool observes() const override { return invalidations_.any() || listeners_.any_prefix(); }
  [[nodiscard]] bool broadcasts() const override { return listeners_.any_prefix(); }
  void keys_read(Slot slot, std::span<const uint64_t> hashes, const Origin& by) override {
    invalidations_.read(slot, hashes, by.link, forgetful_table_bytes(view_.settings.memory_budget()));
  }
  void keys_changed(Slot slot, std::string_view ops, const Origin& by) override;
  void script_ran(const Destination& to, protocol::ScriptRan&& ran) override;

  // Call it once in a turn, behind Clients::flush(). `leader` is the link to the leading coordinator, or kNoConn.
  void update(ConnId leader);
  [[nodiscard]] bool has_work() const {  // for update()
    return invalidations_.any_pending() || deliveries_.has_work() || has_steps() ||
           invalidations_.can_release([this](Record record) { return is_uncommitted(record); });
  }
  [[nodiscard]] Micros next_tick() const;

 private:
  using Record = Invalidations::Record;
  // Listeners that are known here, and are told so when others have no lease on their channels any more.
  struct Known {
    ConnId link = kNoConn;
    uint64_t version = 0;
    Micros at = 0;
    std::vector<Record> needs;  // see needs_of()
  };
  void on_listeners(Incarnation from, ConnId via, const protocol::Listeners& told);
  void publish(const Execution& request);
  void send_once(const protocol::Published& message, const Listeners::Audience& audience);
  [[nodiscard]] Listeners::Audience audience(protocol::ChannelKind kind, std::string_view channel);
  [[nodiscard]] bool has_steps() const { return listeners_.is_sweeping() || queries_.has_work(); }
  void know(ConnId link, const protocol::Listeners& told, Incarnation from, bool ends_parts);
  void tell_known(ConnId link, uint64_t version);
  [[nodiscard]] ListenerShares shares() const;
  void keep_within_memory();
  [[nodiscard]] Micros free_at(const protocol::Listeners& told, Incarnation from);
  void confirm_listeners();
  [[nodiscard]] std::vector<Record> needs_of(const protocol::Listeners& told, bool ends_parts = false);
  [[nodiscard]] bool is_uncommitted(Record record) const;
  [[nodiscard]] bool any_uncommitted(std::span<const Record> records) const;
  void tell_invalidations();

  const NodeView& view_;
  Store& store_;
  Transport& transport_;
  ReplyFrames& reply_frames_;
  MemberLinks& members_;
  session::Clients& clients_;
  session::ListenerLinks own_listeners_;
  Listeners listeners_;
  Deliveries deliveries_{view_, store_, reply_frames_, listeners_, own_listeners_};
  ChannelQueries queries_{listeners_, store_};
  Invalidations invalidations_;
  ChannelLeases leases_;
  bool is_overfull_ = false;  // of listeners, and their processes were told so
  std::vector<Known> known_;  // those of one link in their order
  // The last record of kHomeSlot that was uncommitted when a message was published there [messages-in-line].
  Sequence published_after_ = 0;
  // The same as Known::needs, by version of the own listeners.
  std::deque<std::pair<uint64_t, std::vector<Record>>> own_needs_;
  TableVersion table_version_ = 0;  // and since when, as far as free_at() knows
  Micros table_applied_at_ = 0;
  std::optional<Slot> own_slot_;
  TableVersion own_slot_as_of_ = 0;
  Micros headed_at_ = -1;          // when this node last headed a slot
  TableVersion headed_until_ = 0;  // the first cluster map from which on it has not acted as a head
};

}  // namespace chainring::node
