// Serves the clients that are connected directly to this node. A request goes to the scheduler, is redirected to
// another node, or is forwarded to the coordinators' leader ([client-order]; docs/design/chains.md).
//
// Limits: a client whose request waits is held, so none has more than one that waits.
//
// Thread-safety: none; one owner. Ownership: owns the clients' sessions; the arguments of the constructor outlive it.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/serve/cluster_commands.h"
#include "node/serve/leader_requests.h"
#include "node/serve/request_scheduler.h"
#include "node/serve/slot_walk.h"
#include "session/clients.h"

namespace chainring::node {

class DirectClients final : private session::Backend, private RequestSource {
 public:
  // `settings` are those of the view, for CONFIG SET. `requests` and `channels` need sessions(), so they may be
  // constructed later: the constructor only stores the references.
  DirectClients(const NodeView& view, Settings& settings, Store& store, RequestScheduler& requests,
                ChannelBroker& channels, InfoSource info, Transport& transport, Random& random, Log& log,
                session::RoleFacts facts);

  [[nodiscard]] session::Clients& sessions() { return clients_; }
  [[nodiscard]] const session::Clients& sessions() const { return clients_; }
  [[nodiscard]] LeaderRequests& leader_requests() { return leader_; }
  [[nodiscard]] const LeaderRequests& leader_requests() const { return leader_; }

  [[nodiscard]] bool has_walks() const { return !walks_due_.empty(); }
  // Runs the next part of one walk. Call it once in a turn. REQUIRES: has_walks().
  void continue_walk();
  // Gives up replies whose records were not committed in time. Call it once in a turn, behind the acknowledgements that
  // came in it.
  void give_up_replies();
  // When the next turn has to be, for all of the parts.
  [[nodiscard]] Micros next_tick() const;
  // Clients forget the cached keys of slots that this node does not head any more.
  void forget_keys_elsewhere();

 private:
  // Its client is held. The next part waits until the answer to the last one is committed [reply-waits].
  struct Walk {
    explicit Walk(const Request& copied) : request(copied) {}
    OwnedRequest request;
    SlotWalk slots{std::vector<protocol::SlotRange>()};
    bool begun = false;  // a part has been answered
    bool holds = false;
  };
  // An execution was undone in the call that began it.
  struct Undone {
    std::optional<Slot> wanted;
  };

  // ---- session::Backend
  void request(const session::ClientRequest& asked) override;
  void look_ahead(std::span<session::ParsedRequest> requests) override { store_.look_ahead_at(requests); }
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  void transaction(const session::ClientTransaction& transaction) override;
  void client_gone(session::ClientId client) override;
  [[nodiscard]] bool must_poll(const protocol::CommandSpec& command,
                               std::span<const std::string_view> args) const override {
    return locate(command, args).place == kLocks;
  }
  void stop_waiting(session::ClientId client) override;
  [[nodiscard]] int64_t memory_limit() const override { return static_cast<int64_t>(store_.memory.max()); }
  [[nodiscard]] bool is_out_of_memory(session::Place place) const override {
    return place < kSlotCount && store_.memory.refuses_growth(static_cast<Slot>(place));
  }
  void settings_changed() override { store_.apply_settings(view_.settings, clients_.overrides(), log_); }
  void reset_stats() override {
    if (engine::Database* database = store_.database()) database->reset_statistics();
  }
  [[nodiscard]] const std::string* script_text(std::string_view sha1) override {
    return store_.scripts.catalogue().find_script(sha1).get();
  }
  void info(std::string_view section, session::InfoWriter& out) override { info_(section, out); }
  [[nodiscard]] int64_t replicas(std::span<const session::Place> written) const override;
  [[nodiscard]] std::optional<size_t> complete_logs(std::span<const session::Place> written) const override;

  // ---- RequestSource
  void release(Slot /*slot*/, const Destination& to, std::string_view reply) override { complete(to.ticket, reply); }
  void release_all(const Destination& to, std::span<const protocol::SlotRange> slots, std::string_view reply) override;
  void unsettled(Slot slot, const Destination& to) override;
  void resumed(const Destination& to) override;
  void undone(Slot slot, const Destination& to, std::optional<Slot> wanted) override;
  [[nodiscard]] bool find_room(const RequestContext& requested, size_t reply_bytes) override;
  void too_long(const RequestContext& requested, size_t reply_bytes) override;
  void ran(const Destination& to, const protocol::RanLong& run) override;
  [[nodiscard]] Micros wants_runs_from() const override;
  [[nodiscard]] Admission admit(Request& request) override;
  [[nodiscard]] bool has_room(const Request& request) override;
  [[nodiscard]] std::optional<Wait> after_try(Request& request, bool taken) override;
  void send_back(const Request& request, protocol::ReplyStatus status) override;
  void refuse(const Request& request, std::string_view why) override;
  void hold(const Request& request, session::HoldReason reason) override {
    clients_.hold(request.to.ticket.client, reason);
  }
  [[nodiscard]] std::string* begin_reply(const RequestContext& requested) override {
    return clients_.reply_output(requested.to.ticket);
  }
  void end_reply(const RequestContext& requested, std::string& out, size_t begin, bool leaves) override {
    leaves ? clients_.complete_in_output(requested.to.ticket, out, begin) : out.resize(begin);
  }
  [[nodiscard]] bool send_split(const RequestContext& requested, const protocol::SplitReply& reply) override {
    clients_.complete_split(requested.to.ticket, reply);
    return true;
  }
  void end_hold(const Request& request, session::HoldReason reason) override {
    clients_.release(request.to.ticket.client, reason);
  }

  // `asked`: a session::ClientRequest or a session::ClientTransaction.
  template <class Asked>
  [[nodiscard]] Request request_of(const Asked& asked);
  // The place of all keys of the command, or the error when they are in several.
  [[nodiscard]] session::CommandPlacement locate(const protocol::CommandSpec& command,
                                                 std::span<const std::string_view> args) const;
  [[nodiscard]] Slot own_slot() const;
  [[nodiscard]] bool judge_again(Request& request);
  [[nodiscard]] bool find_slot(Request& request);
  [[nodiscard]] std::string redirection(Slot slot, const protocol::CommandSpec* command,
                                        std::span<const std::string_view> args) const;
  [[nodiscard]] bool redirect(const Request& request);
  [[nodiscard]] Admission admit_to_all_slots(Request& request);
  void submit_to_all_slots(Request& request);
  [[nodiscard]] Walk* walk_of(const session::Ticket& ticket);
  void complete(session::Ticket ticket, std::string_view reply);

  const NodeView& view_;
  Store& store_;
  RequestScheduler& requests_;
  const InfoSource info_;
  Log& log_;
  ChannelBroker& channels_;
  session::Clients clients_;
  LeaderRequests leader_;
  ClusterCommands cluster_;
  std::map<session::ClientId, Walk> walks_;
  std::deque<session::ClientId> walks_due_;       // their next parts can run
  std::optional<TableVersion> incomplete_as_of_;  // under this table a slot of this node is between two chains
  std::map<session::ClientId, Slot> blocked_in_;  // of clients in blocking commands
  std::map<session::ClientId, size_t> declined_;  // the lengths of the replies that wait for room [reply-room]
  session::WrittenPlaces* written_ = nullptr;     // of the client whose request is being submitted
  std::optional<Undone> undone_at_once_;
  mutable std::vector<size_t> key_positions_;  // scratch memory
  std::vector<Epoch> tracked_in_;              // by slot: the epoch at the last forget_keys_elsewhere()
};

}  // namespace chainring::node
