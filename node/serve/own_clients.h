// Clients that are connected to this node directly. Their requests are executed here, redirected, forwarded to the
// coordinators' leader, or parked until a change is over (R10; docs/conversations.md, "Clients at a node").
//
// Limits: ParkedRequests::kBytesMax of parked requests. A client whose request waits is held, so none has more than one
// that waits.
//
// Thread-safety: none; one owner. Ownership: owns the clients' sessions; the state is not owned and outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/node_state.h"
#include "node/serve/admission.h"
#include "node/serve/cluster_commands.h"
#include "node/serve/execution.h"
#include "node/serve/keys_walks.h"
#include "node/serve/leader_requests.h"
#include "node/serve/outbox.h"
#include "protocol/messages.h"
#include "protocol/resp.h"
#include "session/clients.h"

namespace chainring::node {

class OwnClients final : private session::Backend {
 public:
  OwnClients(NodeState& state, session::RoleFacts facts);

  [[nodiscard]] session::Clients& sessions() { return clients_; }
  [[nodiscard]] const session::Clients& sessions() const { return clients_; }
  [[nodiscard]] KeysWalks& walks() { return walks_; }
  [[nodiscard]] LeaderRequests& leader_requests() { return leader_; }
  [[nodiscard]] const LeaderRequests& leader_requests() const { return leader_; }

  // Goes on with parked requests that can be executed now, and gives up those that are late. Call it once in a turn.
  void check_parked();
  // Gives up replies whose records were not committed in time. Call it once in a turn, behind the acknowledgements that
  // came in it.
  void give_up_replies();
  // When the next turn has to be, for all of the parts.
  [[nodiscard]] Micros next_tick() const;
  // Clients forget the cached keys of slots that this node does not head any more.
  void forget_keys_elsewhere();
  // Something has changed for which parked requests may have waited, other than the table, the lease or backpressure.
  void note_change() { admission_changed_ = true; }
  [[nodiscard]] size_t count_parked() const { return parked_.count(); }

  // See StoreSink. REQUIRES: to.link == kNoConn.
  void release(const Destination& to, std::string_view reply);
  void unsettled(const Destination& to);
  void release_all(const Destination& to, std::span<const protocol::SlotRange> slots, std::string_view reply);
  void resumed(Slot slot);
  void undone(const Destination& to, std::optional<Slot> wanted);

 private:
  // What decides, beside the state of its slot, whether a request has to wait.
  struct AdmissionState {
    TableVersion table = 0;
    bool serving = false;
    bool closed = false;
    friend bool operator==(const AdmissionState&, const AdmissionState&) = default;
  };
  // An execution was undone in the call that began it.
  struct Undone {
    std::optional<Slot> wanted;
  };

  // ---- session::Backend
  void request(const session::ClientRequest& request) override;
  [[nodiscard]] size_t look_ahead(std::string_view requests) override {
    return state_.store.look_ahead(requests, false);
  }
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  void transaction(const session::ClientTransaction& transaction) override;
  void client_gone(session::ClientId client) override;
  [[nodiscard]] bool must_poll(const protocol::CommandSpec& command,
                               std::span<const std::string_view> args) const override {
    return place_of(command, args).place == kLocks;
  }
  void stop_waiting(session::ClientId client) override;
  [[nodiscard]] bool carries_channels() const override { return true; }
  [[nodiscard]] int64_t memory_limit() const override { return static_cast<int64_t>(state_.memory_max()); }
  [[nodiscard]] bool is_out_of_memory(session::Place place) const override {
    return place < kSlotCount && state_.store.refuses_growth(static_cast<Slot>(place), state_.memory_max());
  }
  void settings_changed() override { state_.apply_settings(); }
  void reset_stats() override { state_.store.reset_statistics(); }
  [[nodiscard]] const std::string* script_text(std::string_view sha1) override {
    return state_.scripts.catalogue().find_script(sha1).get();
  }
  void info(std::string_view section, session::InfoWriter& out) override { state_.owner.info(section, out); }
  [[nodiscard]] int64_t replicas(std::span<const session::Place> written) const override;

  // ---- where a request runs
  [[nodiscard]] Admission admission(Slot slot, bool reads_here) const;
  // The place of all keys of the command, or the error when they are in several.
  [[nodiscard]] session::CommandPlacement place_of(const protocol::CommandSpec& command,
                                                   std::span<const std::string_view> args) const;
  [[nodiscard]] Slot own_slot() const;
  [[nodiscard]] std::string moved(Slot slot) const;  // the error that redirects a client to the head

  // ---- executions
  [[nodiscard]] bool can_run_on_all_slots(bool writes) const;
  void run_on_all_slots(const session::ClientRequest& request);
  void run_on_keys(const session::ClientRequest& request);
  // `anywhere`: the request names no keys.
  void run_on_slot(const session::ClientRequest& request, Slot slot, bool anywhere);
  void run_here(const session::ClientRequest& request, const Execution& execution);
  [[nodiscard]] Execution execution_for(const session::ClientRequest& request) const;
  void note_suspended(ParkedRequest&& request);
  void note_duration(const ParkedRequest& request);
  void kill_scripts(const session::ClientRequest& request);
  void refuse(const session::ClientRequest& request, std::string_view why);

  // ---- requests that wait
  [[nodiscard]] ParkedRequest parked_of(const session::ClientRequest& request, Slot slot) const;
  [[nodiscard]] ParkedRequest parked_of(const session::ClientTransaction& transaction) const;
  void park(const session::ClientRequest& request, Slot slot);
  void park(ParkedRequest parked);
  void run_parked(const ParkedRequest& parked);
  void leave_line(const ParkedRequest& parked);
  void refuse_behind_scripts();
  [[nodiscard]] AdmissionState admission_state() const;

  NodeState& state_;
  session::Clients clients_;
  KeysWalks walks_;
  LeaderRequests leader_;
  ClusterCommands cluster_;
  ParkedRequests parked_;
  AdmissionState admission_state_;  // when parked requests were last checked
  // Since then something else has changed, or the state was another one when a request was parked.
  bool admission_changed_ = false;
  std::map<session::ClientId, Slot> waits_in_;  // of clients in blocking commands
  std::map<Slot, ParkedRequest> suspended_;     // their executions take long; the clients are held
  std::optional<ParkedRequest> undone_;         // was suspended and has ended last: it may have to run again
  std::optional<Undone> undone_at_once_;
  bool in_turn_ = false;  // the request has waited in line for its keys, and may go
  protocol::RequestParser parser_;
  mutable std::vector<size_t> key_positions_;  // scratch memory
  std::vector<Epoch> tracked_in_;              // by slot: the epoch at the last forget_keys_elsewhere()
};

}  // namespace chainring::node
