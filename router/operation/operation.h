// A client's request that takes several requests to the cluster. Split commands, cluster-wide commands, SCAN and INFO
// derive from it. Operations owns those that have begun.
//
// Thread-safety: none. Ownership: owns its SlotsCalls; Services outlive it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "protocol/reply.h"
#include "protocol/wire/backup_messages.h"
#include "protocol/wire/stream_messages.h"
#include "ring/table.h"
#include "router/operation/shared_reports.h"
#include "router/operation/work_share.h"
#include "router/route/links.h"
#include "session/clients.h"
#include "session/sender/dispatcher.h"
#include "session/sender/retry_timer.h"

namespace chainring::router {

using session::Dispatcher, session::Ending, session::Outstanding, session::Recipient, session::RetryTimer;

class Operation;

// What operations need of their clients' lines (router/order/client_lines.h).
class OperationOrder {
 public:
  virtual ~OperationOrder() = default;
  // Begins it when all earlier requests of its client have been answered, and holds the client until it has been
  // answered itself [client-order].
  virtual void run_alone(std::unique_ptr<Operation> operation) = 0;
  // The client is about to get this reply.
  virtual void note_reply(session::ClientId client, std::string_view reply) = 0;
};

// What an Operation uses to send requests and to answer its client. The Router owns all of it. Only operations, which
// last for one command, get this bundle. The router's components name what they use in their constructors.
struct Services {
  Links& links;
  Dispatcher& dispatcher;
  const ring::Table& table;
  Random& random;
  session::Clients& clients;
  OperationOrder& order;
  WorkShare share = WorkShare();  // of each operation that gets a tick in this iteration
};

// A command for many slots at one head [slot-coverage]. Owned by its operation, at an address that does not change.
struct SlotsCall : InFlight {
  SlotsCall() : InFlight(Kind::slots_call) {}

  Operation* owner = nullptr;
  uint32_t tag = 0;                    // for the owner's use
  uint32_t room = protocol::kAnyRoom;  // [reply-room]
  std::vector<protocol::SlotRange> slots;
};

class Operation : public session::LegOwner {
 public:
  // `alone`: some places, and none of its client's other requests is under way with it.
  // `many_keys` is the same for an operation that works through its kept_request().
  enum class Reach : uint8_t { some_places, alone, many_keys, cluster };
  // REQUIRES: an Activity names the request of the client.
  Operation(Services& services, const session::ClientRequest& request, Micros deadline, Reach reach = Reach::cluster);
  virtual ~Operation();
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  virtual void start(Micros now) = 0;
  // Instead of start(): it has not begun until its deadline, and is answered by the error that says so.
  void give_up() { answer_error(protocol::errors::kClusterDown); }
  // A leg has ended. Called once for each leg that was submitted.
  void end_leg(uint32_t leg, Ending ending, std::string_view reply, Micros now);
  // A call was answered, for the slots that the reply names; or the call's link broke.
  void answer_call(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) {
    const Activity activity(*this);
    if (!answered_) call_answered(call, reply, body, now);
  }
  void lose_call(SlotsCall& call, Micros now) {
    const Activity activity(*this);
    if (!answered_) call_lost(call, now);
  }
  // A node has answered the request of some backup, or of some follower's feed.
  void answer_backup(const Lane& lane, const protocol::BackupReply& reply, Micros now) {
    const Activity activity(*this);
    if (!answered_) backup_answered(lane, reply, now);
  }
  void answer_stream(const Lane& lane, const protocol::StreamReply& reply, Micros now) {
    const Activity activity(*this);
    if (!answered_) stream_answered(lane, reply, now);
  }
  // The table has changed or a lane has opened.
  void retry(Micros now) {
    const Activity activity(*this);
    if (!answered_) try_again(now);
  }
  void tick(Micros now) {
    if (next_tick() > now) return;
    const Activity activity(*this);
    refusal_.empty() ? time_passed(now) : answer_error(refusal_);
  }
  [[nodiscard]] Micros next_tick() const {
    if (answered_) return kNever;
    return refusal_.empty() ? next_attempt() : 0;
  }

  // For an Activity: the digest of the client's whole request [router-crash-once].
  [[nodiscard]] RequestDigest digest() const {
    return kept_request_.size() == 0 ? digest_ : session::RawRequest{kept_request_.view()}.digest();
  }

  [[nodiscard]] bool answered() const { return answered_; }
  // It has been answered, and no leg is in flight that would still be reported to it.
  [[nodiscard]] bool finished() const { return answered_ && open_legs_ == 0; }

  [[nodiscard]] const session::Ticket& ticket() const { return ticket_; }
  [[nodiscard]] bool alone() const { return alone_; }
  [[nodiscard]] Micros deadline() const { return deadline_; }
  void wait_until(Micros deadline) { deadline_ = std::max(deadline_, deadline); }
  // Its position in the owner's list.
  size_t index = 0;
  bool gets_ticks = false;    // which says what list that is
  std::vector<Place> places;  // that it needs, while it waits in a line; none stands for all slots
  bool has_spanned = false;   // its script has begun again as a transaction over several slots
  // Operations with the same name have the same reply if they begin together. Empty: there is no other such operation.
  std::string shared_as;
  std::vector<session::Ticket> sharers;  // They get the reply too, and their clients are held [reports-shared].
  // Whether it concerns several slots at once. Then none of its client's other requests is under way with it: each
  // could see it done in part, or be seen by a part of it.
  const bool wide;
  const bool reaches_cluster;

 protected:
  // Hooks for derived classes. None is called once the client has been answered.
  virtual void leg_ended(uint32_t, Ending, std::string_view, Micros) {}
  virtual void call_answered(SlotsCall&, const protocol::SlotsReply&, std::string_view, Micros) {}
  virtual void call_lost(SlotsCall&, Micros) {}
  virtual void backup_answered(const Lane&, const protocol::BackupReply&, Micros) {}
  virtual void stream_answered(const Lane&, const protocol::StreamReply&, Micros) {}
  virtual void try_again(Micros) {}    // after a change of the table or the links
  virtual void time_passed(Micros) {}  // next_attempt() has come
  [[nodiscard]] virtual Micros next_attempt() const { return kNever; }

  [[nodiscard]] std::string_view kept_request() const { return kept_request_; }
  [[nodiscard]] uint16_t flags(bool write) const;  // of protocol::RequestFlag

  // Answers the client and forgets the calls. REQUIRES: !answered().
  void answer(std::string_view reply);
  void answer_error(std::string_view text) { answer(protocol::error_reply(text)); }
  // Answers the client now, and goes on without one until answer().
  void detach(std::string_view reply);

  // Sends a request to one place, under the operation's deadline.
  enum class Leg : uint8_t { write, read, read_anywhere };  // read_anywhere: any member may answer, see Dispatcher
  void set_rank(session::Rank rank) { rank_ = rank; }       // of its legs; one that runs alone needs none
  void submit_leg(uint32_t leg, Place place, Leg kind, std::string_view bytes, Micros now);
  void submit_leg(uint32_t leg, Place place, uint16_t flags, std::string_view bytes, Micros now, uint64_t client = 0);
  // Ordered by member rather than by address, so that a simulated run can be repeated.
  struct ByMember {
    bool operator()(const Lane* a, const Lane* b) const { return a->member() < b->member(); }
  };
  using SlotsOfLanes = std::map<Lane*, std::vector<protocol::SlotRange>, ByMember>;
  // Whether a walk over all slots may call only the head of the home. That call has the tag kHomeCall, and the head
  // answers it only if no other slot can have keys [one-redis].
  [[nodiscard]] bool walks_only_home() const;
  static constexpr uint32_t kHomeCall = UINT32_MAX;
  // Calls one head for many slots, with a command that writes nothing. REQUIRES: lane.open().
  void send_call(Lane& lane, uint32_t tag, std::vector<protocol::SlotRange> slots, std::string_view bytes,
                 std::optional<uint64_t> page = {});
  // The same for a command that needs no right, because the client does not see its reply.
  void send_own_call(Lane& lane, uint32_t tag, std::vector<protocol::SlotRange> slots, std::string_view bytes,
                     std::optional<uint64_t> page = {});
  [[nodiscard]] std::list<SlotsCall>& calls() { return calls_; }  // those that are not in flight any more included
  void forget_calls();
  // Reserves room for the replies to so many further calls, in the place of the last ones [reply-room]. If it returns
  // false, the deadline has moved, and the caller tries again later. The calls of other operations take any reply.
  [[nodiscard]] bool reserve_room(size_t calls, Micros now);
  // Returns whether the reply says that it has exceeded its room. Later calls then get more.
  [[nodiscard]] bool note_if_too_long(const protocol::SlotsReply& reply, std::string_view body);
  // The parts of the reply that it has gathered take so many bytes. They count like replies that come early.
  void count_parts(size_t bytes);

  Services& services_;
  session::Ticket ticket_;
  uint8_t db_;  // of the next legs and calls
  const protocol::RespVersion resp_;
  Micros deadline_;
  const bool alone_;           // all earlier requests of its client were answered before it began
  const bool tracks_;          // see session::ClientRequest
  const uint64_t own_client_;  // 0, or its client, which tracks keys
  session::Rank rank_ = session::Rank::none;

 private:
  void reply_to(session::Ticket ticket, std::string_view reply);
  void release_memory();

  std::list<SlotsCall> calls_;  // their addresses stay
  std::string refusal_;         // of a call to which the user has lost the right; the next tick answers with it
  SharedBytes kept_request_;    // one of these two is empty
  RequestDigest digest_;
  session::ReplyGrant grant_;
  uint32_t call_room_ = protocol::kAnyRoom;
  size_t part_bytes_ = 0;
  uint32_t open_legs_ = 0;
  bool answered_ = false;
};

// The operations that are in flight. What the constructor gets outlives it.
class Operations {
 public:
  // Cluster-wide commands under way at once; others wait until one of them is done.
  static constexpr size_t kClusterWideMax = 256;

  Operations(Services services, const Now& now) : services_(services), now_(now) {}

  [[nodiscard]] Services& services() { return services_; }
  // Constructs an operation, which has not begun yet.
  template <class Kind, class... Args>
  [[nodiscard]] std::unique_ptr<Kind> make(Args&&... args) {
    return std::make_unique<Kind>(services_, std::forward<Args>(args)...);
  }

  // `held`: its client is held for it already.
  void begin(std::unique_ptr<Operation> operation, bool held = false);
  void begin_alone(std::unique_ptr<Operation> operation) { services_.order.run_alone(std::move(operation)); }
  [[nodiscard]] bool has_room(const Operation& op) const {
    return !op.reaches_cluster || cluster_wide_ < kClusterWideMax;
  }
  void extend(const std::function<bool(session::Ticket)>& waits, Micros deadline);  // see Dispatcher::extend()
  // Call it after each event of the operation. It may be destroyed.
  void retire_if_finished(Operation& operation);
  void tick();
  // Calls visit(operation) for each one that gets ticks, and retires those that are finished then.
  template <class Visit>
  void for_each_wide(Visit&& visit) {
    for (size_t i = wide_.size(); i-- > 0;) {
      Operation& operation = *wide_[i];
      visit(operation);
      retire_if_finished(operation);
    }
  }
  [[nodiscard]] bool need_ticks() const { return !wide_.empty() || !shared_.empty(); }
  [[nodiscard]] size_t wide_count() const { return wide_.size(); }
  [[nodiscard]] Micros next_tick() const;

 private:
  using List = std::vector<std::unique_ptr<Operation>>;

  void share(std::unique_ptr<Operation> operation, bool held);
  void start(std::unique_ptr<Operation> operation, bool held);
  void add(std::unique_ptr<Operation> operation, bool gets_ticks);
  std::unique_ptr<Operation> remove(Operation& operation);

  Services services_;
  const Now& now_;
  List splits_;  // their legs have deadlines, so they need no timer themselves
  List wide_;    // and the splits that merge a long reply
  SharedReports shared_;
  size_t cluster_wide_ = 0;  // of wide_ and shared_, those that reach the whole cluster
};

}  // namespace chainring::router
