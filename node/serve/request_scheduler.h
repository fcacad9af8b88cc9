// Decides when a request runs. All requests reach the store through it, from routers (router_requests.h) and from
// direct clients (direct_clients.h). A request runs at once, or is parked until it can (parked_requests.h). The
// requests of one client for one slot run in the order of their arrival ([client-order, long-command, key-queue];
// docs/design/chains.md).
//
// Thread-safety: none; one owner. The arguments of the constructor and the sources of requests are not owned.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/channels/channel_broker.h"
#include "node/keys/request_keys.h"
#include "node/serve/parked_requests.h"
#include "node/serve/peeks.h"
#include "node/serve/request.h"
#include "node/store/store.h"

namespace chainring::node {

class TransactionLeader;

class RequestScheduler {
 public:
  RequestScheduler(const NodeView& view, Store& store, TransactionLeader& leader, ChannelBroker& channels,
                   const session::Clients& sessions)
      : view_(view), store_(store), leader_(leader), channels_(channels), sessions_(sessions) {}

  // REQUIRES: the arity fits, and the command is one of Store::executes() or on channels.
  void submit(Request& request);
  // One try, without parking. `over`: what it has waited for last.
  [[nodiscard]] std::optional<Wait> run(Request& request, const Wait* over = nullptr);
  void run_on_channels(const Request& request);
  // SCRIPT KILL and FUNCTION KILL. Stops the scripts whose first slot is among these, and returns their number.
  size_t kill_scripts(std::span<const protocol::SlotRange> slots, bool functions);
  // Redis' BUSY error if a script has run in the slot (kNoSlot: in any) for busy-reply-threshold; otherwise empty. A
  // request that is about to time out gets the error earlier, if the script has caused most of its wait.
  [[nodiscard]] std::string_view busy_error(Slot slot, Micros came_at) const;

  // Goes on with parked requests, up to a limit, and gives up those that are late. Call it once in a turn, behind
  // LongExecutions::resume().
  void run_parked();
  // Whether it has run anything but plain commands (protocol::kPlain) since the last call.
  [[nodiscard]] bool take_unusual() { return std::exchange(is_unusual_, false); }
  void note_unusual() { is_unusual_ = true; }  // for a request that is answered without this scheduler
  [[nodiscard]] Micros next_tick() const;
  // Drops what is parked of a link, or with kNoConn of a client. REQUIRES: no request is being run.
  void forget(ConnId link, session::ClientId client = 0);
  // Concerns only the requests that are parked already. REQUIRES: the ids ascend.
  void abandon(ConnId link, std::span<const uint64_t> ids) { parked_.abandon(link, ids); }

  // Differs whenever something has happened that may let a parked request go on.
  [[nodiscard]] uint64_t changes() const;
  // For such things beside the table, the lease, backpressure and locks.
  void note_change() { ++noted_changes_; }
  // A direct client's request stays parked while its execution is suspended, since it runs again when that is undone:
  // in `slot`, if there is one. The second returns false when the request is not parked so.
  void execution_ended(const Destination& to);
  [[nodiscard]] bool execution_undone(const Destination& to, std::optional<Slot> slot);

  // The requests for one slot that are under way, or wait for others.
  [[nodiscard]] std::vector<std::pair<Slot, Destination>> in_line() const;
  [[nodiscard]] bool empty() const { return parked_.empty(); }
  [[nodiscard]] size_t count_parked() const { return parked_.count_direct(); }  // of direct clients
  [[nodiscard]] size_t bytes() const { return parked_.bytes(); }
  // When a request last ran after it had waited for its turn [queue-is-no-failure].
  [[nodiscard]] Micros advanced_at() const { return advanced_at_; }
  // Whether an export or a flush is probably still going from slot to slot [move-waits-for-visits].
  [[nodiscard]] bool is_visited() const { return view_.now.mono < visited_until_; }

 private:
  [[nodiscard]] bool refuse_quarantined(const Request& request);
  [[nodiscard]] bool has_run(const Request& request);
  [[nodiscard]] std::optional<Wait> wait_unless_running(const Request& request, session::HoldReason reason);
  [[nodiscard]] std::optional<Wait> wait_for_script(const Request& request, std::string name);
  [[nodiscard]] bool refuse_write(const Request& request);
  [[nodiscard]] bool is_paused(const Request& request) const;
  [[nodiscard]] bool may_change_keys(const protocol::CommandSpec& command,
                                     std::span<const std::string_view> args) const;
  [[nodiscard]] bool lacks_log(std::span<const protocol::SlotRange> slots) const;
  [[nodiscard]] Wait wait_for_log() const { return {session::HoldReason::log, view_.table.version()}; }
  [[nodiscard]] bool has_writes_under_way(Slot slot) const;
  // `in_turn`: it has waited in line for its keys, and may go.
  [[nodiscard]] std::optional<Wait> run_command(Request& request, bool in_turn);
  [[nodiscard]] std::optional<Wait> run_special(Request& request, bool in_turn);
  [[nodiscard]] std::optional<Wait> execute(Request& request, bool in_turn);
  [[nodiscard]] std::optional<Wait> run_transaction(Request& request, bool in_turn);
  [[nodiscard]] std::optional<Wait> read_slots(const Request& request, const Wait* over);
  [[nodiscard]] std::optional<Wait> write_slots(const Request& request, const Wait* over);

  // Store::line_up() for a command that Store::execute() does not run.
  [[nodiscard]] std::optional<uint64_t> line_up(const Request& request);
  [[nodiscard]] std::optional<Wait> end_try(Request& request, Store::Outcome outcome);
  // Wants the keys that have to arrive for a request that waits behind others.
  [[nodiscard]] std::optional<uint64_t> want_keys(const Request& request);
  [[nodiscard]] bool awaits_fetch(const Parked& parked) const;
  [[nodiscard]] bool end_if_hopeless(Parked& parked);
  [[nodiscard]] Micros keys_progressed_at(const Parked& parked) const;

  void park(Request& request, Wait wait);
  void end_wait(const Parked& parked);
  // Over many slots a router gets an answer for those that are idle, and asks again for the others. It waits for the
  // home, which may be busy again at each retry.
  [[nodiscard]] [[gnu::always_inline]] bool is_busy(const Request& request) const {
    if (request.slot != protocol::kNoSlot) return store_.busy.contains(request.slot);
    return store_.busy.any() &&
           (request.is_direct() || (view_.table.placement().has_home() && store_.busy.contains(protocol::kHomeSlot)));
  }
  [[nodiscard]] bool has_room(const Request& request) const;
  [[nodiscard]] bool needs_receipt(const Request& request) const;
  [[nodiscard]] bool is_in_doubt(const Wait& wait) const;
  [[nodiscard]] bool must_wait(Parked& parked) const;
  [[nodiscard]] Micros deadline(const Parked& parked) const;
  [[nodiscard]] bool advance(Parked& parked);
  void give_up(Request& request, std::string_view error);

  const NodeView& view_;
  Store& store_;
  TransactionLeader& leader_;
  ChannelBroker& channels_;
  const session::Clients& sessions_;
  Peeks peeks_{view_, store_, leader_};
  RequestKeys keys_ = store_.make_request_keys();  // of the present try
  ParkedRequests parked_;
  uint64_t noted_changes_ = 0;
  uint64_t checked_as_of_ = 0;  // changes() when run_parked() began last
  bool is_unusual_ = false;
  Micros check_at_ = kNever;
  std::set<Slot> advanced_;  // the slots in which the present run_parked() has run a request
  Micros advanced_at_ = 0;
  Micros visited_until_ = 0;
};

}  // namespace chainring::node
