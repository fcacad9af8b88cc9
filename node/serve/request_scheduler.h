// Decides when a request runs. All requests reach the store through it, from routers (router_requests.h) and from
// direct clients (direct_clients.h). A request runs at once, or is parked until it can. The requests of one sender for
// one slot run in the order of their arrival ([client-order, long-command, key-queue]; docs/design/chains.md).
// Without sharding and while keys move, a router names its clients, which may then pass each other
// [clients-wait-apart].
//
// Limits: kParkedBytesMax of parked requests, and kLargeBytesMax of those that are larger than that.
//
// Thread-safety: none; one owner. The arguments of the constructor and the sources of requests are not owned.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/shared_bytes.h"
#include "node/channels/channel_broker.h"
#include "node/keys/request_keys.h"
#include "node/serve/peeks.h"
#include "node/store/store.h"
#include "protocol/resp.h"
#include "protocol/wire/flow_messages.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/transaction_messages.h"
#include "session/client/holds.h"

namespace chainring::node {

class RequestSource;
class TransactionLeader;

// A command, or a transaction: that has no `command`. Its views live until the call returns that gets it.
struct Request : Execution {
  RequestSource* source = nullptr;
  std::string_view payload;                    // one RESP request, or a transaction as in protocol/wire/transaction.h
  std::span<const protocol::SlotRange> slots;  // where the command runs when `slot` is kNoSlot
  Epoch epoch = 0;                             // of the slot, as a router knows it; with `slots`, its era
  uint64_t users_revision = 0;                 // by which a router has judged it
  uint64_t ordered_with = 0;                   // the client of a router; 0: it is not known
  uint16_t flags = 0;                          // of protocol::RequestFlag
  bool slot_is_fixed = false;                  // a direct client's: the slot does not follow from its arguments
  bool is_abandoned = false;                   // nobody waits for its reply [abandoned-reads]
  bool was_held = false;                       // its router expects a long reply [late-window]
  bool is_probe = false;                       // its router sends nothing more for the slot until it hears of it

  [[nodiscard]] bool has(protocol::RequestFlag flag) const { return (flags & flag) != 0; }
  [[nodiscard]] bool is_direct() const { return to.link == kNoConn; }
  [[nodiscard]] session::RawRequest raw() const { return {payload, command == nullptr}; }
  [[nodiscard]] RequestDigest digest() const { return raw().digest(); }
  void fix_slot(Slot fixed) {
    slot = fixed;
    slot_is_fixed = true;
    anywhere = false;
  }
};

[[nodiscard]] inline bool is_export(const Request& request) {
  return request.command != nullptr && request.command->id == protocol::CommandId::ring_export;
}

inline constexpr std::string_view kAbandonedRead =
    "TRYAGAIN the connection was closed while this read was queued; it was not executed";

// A copy of a request that owns what its views show.
class OwnedRequest : public Request {
 public:
  explicit OwnedRequest(const Request& request);
  OwnedRequest(const OwnedRequest&) = delete;
  OwnedRequest& operator=(const OwnedRequest&) = delete;

 private:
  SharedBytes bytes_;
  std::vector<protocol::SlotRange> slots_;
  protocol::RequestParser parser_;
};

// What a request waits for.
struct Wait {
  session::HoldReason reason;
  uint64_t as_of = 0;  // slot: RequestScheduler::changes(); pause: the shared revision; keys, log: the table's version
  std::string script = {};  // script: see KnownScripts
  Slot slot = 0;            // keys: it has this ticket in the line of this slot,
  uint64_t ticket = 0;
  std::vector<std::pair<Slot, protocol::TransactionId>> locks = {};  // or waits for the end of these locks
  std::optional<uint64_t> awaited = {};  // keys, order: see RequestKeys::awaited(); it holds as of the table's version

  [[nodiscard]] bool is_for_arrival() const {
    return reason == session::HoldReason::keys && ticket == 0;
  }  // [fetch-before-use]
};

// Adds the node's fields to a section of INFO.
using InfoSource = std::function<void(std::string_view section, session::InfoWriter& out)>;

// Where requests come from: routers or direct clients. It has the steps that differ between the two.
class RequestSource : public ReplyReceiver {
 public:
  enum class Admission : uint8_t {
    head,      // this node executes it
    member,    // a read that this node answers although another member is the head
    later,     // the slot is not served at the moment
    answered,  // the source has dealt with it
  };

  // Asked before each try. It may set the slots.
  [[nodiscard]] virtual Admission admit(Request& request) = 0;
  // Whether there is room for the reply to a request that has waited [work-needs-room].
  [[nodiscard]] virtual bool has_room(const Destination& to) = 0;
  // The store has taken the request, or does not serve its keys here. Returns what the request waits for now.
  [[nodiscard]] virtual std::optional<Wait> after_try(Request& request, bool taken) = 0;
  // The request is not executed.
  virtual void send_back(const Request& request, protocol::ReplyStatus status) = 0;
  // The request is not executed, and its client gets this error.
  virtual void refuse(const Request& request, std::string_view why) = 0;
  // Whether a parked request would be sent back when its wait is over. Its sender waits for that [client-order].
  [[nodiscard]] virtual bool will_be_bounced(const Request& /*request*/) const { return false; }
  // The first parked request of a queue waits for a key to move, which can take seconds [clients-wait-apart].
  virtual void awaits_move(Request& /*request*/) {}
  // A parked request begins and ends to wait for this reason.
  virtual void hold(const Request& /*request*/, session::HoldReason /*reason*/) {}
  virtual void end_hold(const Request& /*request*/, session::HoldReason /*reason*/) {}
};

class RequestScheduler {
 public:
  static constexpr size_t kParkedBytesMax = size_t{64} << 20;
  static constexpr size_t kLargeBytesMax = protocol::kRequestBytesMax;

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
  // request that is about to time out gets the error earlier.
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
  void follow(ConnId link, const protocol::HoldRequests& wishes);  // for the requests that are parked already
  // Whether a request with this header has no order with those of other clients [clients-wait-apart].
  [[nodiscard]] bool passes_others(Slot slot, uint16_t flags, uint64_t client) const;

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
  [[nodiscard]] size_t count_parked() const;  // of direct clients
  [[nodiscard]] size_t bytes() const { return parked_bytes_ + large_bytes_; }
  // When a request last ran after it had waited for its turn [queue-is-no-failure].
  [[nodiscard]] Micros advanced_at() const { return advanced_at_; }
  // Whether an export or a flush is probably still going from slot to slot [move-waits-for-visits].
  [[nodiscard]] bool is_visited() const { return view_.now.mono < visited_until_; }

 private:
  struct Parked;
  // The parked requests of one sender for one slot. Only the first of them may run.
  using Queues = std::map<std::tuple<Slot, ConnId, uint64_t>, std::list<const Parked*>>;
  using Counts = std::map<Queues::key_type, size_t>;  // the last part of a key is Request::ordered_with
  struct Parked {
    Parked(const Request& copied, Wait first, Queues::iterator in)
        : request(copied), wait(std::move(first)), queue(in) {}
    OwnedRequest request;
    Wait wait;
    Queues::iterator queue;
    Counts::iterator of_client;
    size_t cost = 0;  // bytes
    Peeks::Handle peek;
    bool executed = false;
    bool is_held = false;  // [late-window]
    std::list<const Parked*>::iterator in_queue;
  };
  using Iterator = std::list<Parked>::iterator;

  // `earlier` counts the parked requests before this one.
  [[nodiscard]] bool may_pass(const Request& request, const Counts& earlier) const;
  [[nodiscard]] bool pass(Request& request, Parked* parked);
  void let_parked_pass();
  void put_held_last();
  [[nodiscard]] std::optional<Wait> pass_or_wait(Request& request);
  [[nodiscard]] bool refuse_quarantined(const Request& request);
  [[nodiscard]] bool has_run(const Request& request);
  [[nodiscard]] std::optional<Wait> wait_unless_running(const Request& request, session::HoldReason reason);
  [[nodiscard]] std::optional<Wait> wait_for_script(const Request& request, std::string name);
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
  [[nodiscard]] bool end_if_hopeless(Iterator parked);
  [[nodiscard]] Micros keys_progressed_at(const Parked& parked) const;

  void park(Request& request, Wait wait);
  void end_wait(const Parked& parked);
  void remove(Iterator parked);
  [[nodiscard]] Parked* find_suspended(const Destination& to);
  // Over many slots a router gets an answer for those that are idle, and asks again for the others. It waits for a slot
  // that has all keys, which may be busy again at each retry.
  [[nodiscard]] [[gnu::always_inline]] bool is_busy(const Request& request) const {
    if (request.slot != protocol::kNoSlot) return store_.busy.contains(request.slot);
    return store_.busy.any() && (request.is_direct() || view_.table.placement().has_one_slot());
  }
  [[nodiscard]] bool has_room(const Request& request) const;
  [[nodiscard]] bool needs_receipt(const Request& request) const;
  [[nodiscard]] bool is_in_doubt(const Wait& wait) const;
  [[nodiscard]] bool must_wait(Parked& parked) const;
  [[nodiscard]] Micros deadline(const Parked& parked) const;
  [[nodiscard]] bool advance(Iterator parked);
  void give_up(Request& request, std::string_view error);

  const NodeView& view_;
  Store& store_;
  TransactionLeader& leader_;
  ChannelBroker& channels_;
  const session::Clients& sessions_;
  Peeks peeks_{view_, store_, leader_};
  RequestKeys keys_ = store_.make_request_keys();  // of the present try
  std::list<Parked> parked_;                       // in the order of arrival, but see put_held_last()
  Queues queues_;
  Counts parked_by_client_;
  size_t parked_bytes_ = 0;
  size_t large_bytes_ = 0;
  uint64_t noted_changes_ = 0;
  uint64_t checked_as_of_ = 0;  // changes() when run_parked() began last
  bool is_unusual_ = false;
  bool may_be_behind_held_ = false;     // some request, since the last put_held_last()
  bool may_be_behind_receipt_ = false;  // some request, since the last let_parked_pass()
  Micros check_at_ = kNever;
  std::set<Slot> advanced_;  // the slots in which the present run_parked() has run a request
  Micros advanced_at_ = 0;
  Micros visited_until_ = 0;
};

}  // namespace chainring::node
