// Sends requests that concern a single place [client-order, run-once, read-fallback]; see docs/design/chains.md.
// A router sends to all places by it, a node to those of the coordinators' leader. Writes are numbered, so
// that they run once however often they are sent. A request is kept until it is answered, or until its deadline.
// Those of one client for one place keep their order, and wait for no other client (flow.h). All of them wait while
// the place is not served (slot_gate.h). Reads that any member may answer go to any member of the chain. When such a
// read comes back unanswered, it goes to another member or to the head. A request whose reply a node has declined for
// its length waits for room (room_line.h).
//
// A request that may be poison is not retried. Nor is one to which its user has lost the right (refusals.h).
//
// Thread-safety: none. Lanes, the Receiver, the Quarantine and the random source are not owned and outlive it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "protocol/wire/joint_read.h"
#include "protocol/wire/messages.h"
#include "session/client/client_marks.h"
#include "session/client/reply_room.h"
#include "session/sender/flow.h"
#include "session/sender/lanes.h"
#include "session/sender/outstanding.h"
#include "session/sender/pipeline_order.h"
#include "session/sender/reader.h"
#include "session/sender/refusals.h"
#include "session/sender/room_line.h"
#include "session/sender/slot_gate.h"

namespace chainring::session {

// Bytes of answers that may be held here for earlier requests. An answer beyond the limit is dropped, and the request
// is sent again.
inline constexpr size_t kHeldBytesMax = size_t{16} * 1024 * 1024;

class JointReads;

class Dispatcher {
 public:
  // These flags mark a leg that may share a request with the other legs of its command [joint-read].
  static constexpr uint16_t kJointLeg = protocol::kRequestAnyMember | protocol::kRequestSpans;

  struct Submission {
    Place place;
    uint8_t db;
    uint16_t flags;          // of protocol::RequestFlag
    std::string_view bytes;  // one RESP request; kept as SharedBytes
    Recipient to;
    Micros deadline;
    bool alone = false;   // all earlier requests of the client have been answered
    uint64_t client = 0;  // see protocol::Request
    Rank rank = Rank::none;
    std::string_view key = {};  // its first key, if the caller knows it
    // Of a request that begins again: Outstanding::user, which outlasts its client. Not owned.
    const protocol::UserRef* user = nullptr;

    // What `key` is for a command.
    [[nodiscard]] static std::string_view key_of(const protocol::CommandSpec& command,
                                                 std::span<const std::string_view> args) {
      return command.first_key == 1 ? args[1] : std::string_view();
    }
    [[nodiscard]] RawRequest raw() const { return {bytes, (flags & protocol::kRequestTransaction) != 0}; }
    [[nodiscard]] RequestDigest digest() const { return raw().digest(); }  // for an Activity
  };

  // Why a request goes back to the Receiver without having run.
  enum class Return : uint8_t {
    misplaced,  // it belongs to another place, or after an earlier request of its client that has returned
    spans,      // it is a script that uses keys of several places
    declined,   // it is a snapshot that no node has answered, or a later snapshot of the same client
  };

  class Receiver {
   public:
    virtual ~Receiver() = default;
    // Called once for each request, never from inside submit().
    virtual void answered(const Recipient& to, Ending ending, std::string_view reply) = 0;
    // Called instead of answered() for a request that has not run. `request` says where it was.
    virtual void returned(const Submission& request, Return why) = 0;
    // Whether the placement rules in force send the request elsewhere. It may have been planned under earlier ones.
    [[nodiscard]] virtual bool is_misplaced(const Outstanding& /*request*/) { return false; }
    // Whether any request has returned and is not answered yet, and whether this one could overtake such a request of
    // its client [one-line].
    [[nodiscard]] virtual bool any_has_returned() const { return false; }
    [[nodiscard]] virtual bool must_return(const Recipient& /*to*/) { return false; }
    // A deferred request need not wait any longer. Returns the error reply that it gets instead of being sent, or
    // nothing. The receiver may call wait_on().
    [[nodiscard]] virtual std::string_view has_waited(Outstanding& /*request*/) { return {}; }
    // A request to this place is about to fail, because its deadline has passed.
    virtual void timed_out(Place /*place*/) {}
    // A request has taken longer than set_slow_after() says. `request` is whole, and about to be answered.
    virtual void took_long(const Outstanding& /*request*/) {}
    // Whether all earlier requests of the client have been answered. A wrong "no" is allowed; it costs a search.
    [[nodiscard]] virtual bool is_next(const Recipient&) const { return false; }
    // "host:port" of the client, for LOCK INFO; empty when it is not known.
    [[nodiscard]] virtual std::string address_of(const Recipient&) const { return {}; }
  };

  // It sends to the places from `first` on. REQUIRES: that is 0 for on_table().
  Dispatcher(Lanes& lanes, Receiver& receiver, const Quarantine& quarantine, Random& random, Place first = 0);
  ~Dispatcher();

  [[nodiscard]] JointReads& joint_reads() { return *joint_reads_; }

  // See choose_reader().
  void set_read_locality(size_t answers) { read_locality_ = answers; }
  void set_reads_anywhere(bool allowed) { reads_anywhere_ = allowed; }  // otherwise they all go to heads
  [[nodiscard]] bool reads_anywhere() const { return reads_anywhere_; }

  // From how long on a request is slow.
  void set_slow_after(Micros duration) { slow_after_ = duration; }
  void begin_turn(Micros now) { now_ = now; }
  // Whether somebody sees what scripts call.
  void set_monitored(bool monitored) { more_flags_ = monitored ? protocol::kRequestMonitored : 0; }
  // Requests to nodes then state their room [reply-room]. It is not owned, and outlives the dispatcher.
  void use(ReplyRoom& room) { room_ = &room; }
  // Call it when the wire version of the cluster may have changed.
  void follow_version(Micros now);
  [[nodiscard]] bool states_room() const { return knows_flows_; }
  // The requests of these clients carry their marks. They are not owned, and outlive the dispatcher.
  void follow_marks(const ClientMarks& marks) { marks_ = &marks; }
  // The reads of such a client bypass no flow, because only a Request can say that [no-touch].
  [[nodiscard]] bool has_no_touch(ClientId client) const { return marks_ != nullptr && marks_->has_no_touch(client); }

  // These two load what a batch is going to touch, so that the waits for memory overlap. The first is for requests to
  // these places. The second is for the reply with this id, and for those that are likely to follow it.
  void look_ahead(std::span<const Place> places);
  void look_ahead(Lane& lane, uint64_t id);

  void submit(const Submission& submission, Micros now);
  // The member that would be asked for a read of the slot now; nullptr while nobody can be asked.
  [[nodiscard]] const Lane* next_reader(Place place, bool any_member) {
    const std::span<Lane* const> chain = lanes_.chain(place);
    return any_member && chain.size() > 1 ? choose_reader(chain, read_locality_, nullptr, random_) : lanes_.lane(place);
  }
  // Joint reads and local reads bypass the flows. These two say when they may.
  // While there is a quarantine, every request has to pass the checks of its own slot [crash-once].
  [[nodiscard]] bool allows_bypass() const { return !refusals_.has_quarantine() && misplaced_ == 0; }
  // A write with an unknown outcome is settled only by a request in the order of its slot [run-once].
  [[nodiscard]] bool may_bypass(Place slot, ClientId client, bool alone) {
    const SlotGate& gate = gates_[slot];
    if (gate.is_closed() || gate.has_unknown_outcome()) return false;
    return alone || (gate.last_of(client, last_requests_) == nullptr && !order_.defers(client, slot));
  }
  // Whether the client's latest request for the slot is a write in flight.
  [[nodiscard]] bool ends_with_sent_write(Place slot, ClientId client);
  void load_gate(Place slot) { load_ahead(&gates_[slot]); }  // into the cache
  [[nodiscard]] protocol::JointRead::OfSlot knowledge_of(Place slot) {
    return {slot, gates_[slot].epoch(), gates_[slot].committed_below()};
  }
  void count_local_read(bool at_head) {
    ++reads_.local;
    ++(at_head ? reads_.at_heads : reads_.at_others);
  }

  // When the write of that number came; nullopt once it is answered.
  [[nodiscard]] std::optional<Micros> came_at(Place place, uint64_t number) { return gates_[place].came_at(number); }
  // No write to the place with a lower number will be sent again.
  [[nodiscard]] uint64_t answered_below(Place place) { return gates_[place].answered_below(); }

  void on_reply(Outstanding& request, const protocol::Reply& reply, std::string_view body, Micros now);
  // A member has reported that the record of this write is committed. Call it before on_reply().
  void note_commit(const Outstanding& write) { gates_[write.place].note_commit(write); }
  // The head of its place has said that the request is under way: it is given up at `deadline`, and not earlier.
  void wait_on(Outstanding& request, Micros deadline);
  // The same for all requests with these tickets. REQUIRES: they include the later tickets of the same clients.
  void extend(const std::function<bool(Ticket)>& waits, Micros deadline);
  // The head has taken the request. If that is a probe, the others need not wait for its answer. Returns whether the
  // head has said so only for that reason.
  bool on_admission(const Outstanding& request) {
    if (!gates_[request.place].note_admission(request)) return false;
    next_retry_ = 0;
    return gates_[request.place].names_flows();
  }
  // Ends the parked reads of clients that have left [abandoned-reads]. `has_queue`: the read waits for room.
  void drop_parked_reads(const std::function<bool(ClientId, bool has_queue)>& is_gone);
  // The link of `lane` broke: `request` was in flight on it and will not be answered.
  void on_lost(Outstanding& request, const Lane& lane, Micros now);
  // The link of `lane` broke, and on_lost() was called for what was in flight on it.
  void on_broken(const Lane& lane, Micros now);
  // The member of `lane` owes answers and gives none. Reads that other members can answer are sent to those. The silent
  // member's answers to them are ignored when they come later. Only reads are sent twice, so nothing is lost by it.
  void on_silent(Lane& lane, Micros now);
  // A lane has opened: parked requests may be able to leave now.
  void on_open(Micros now);
  // Gives up the writes that may have run in a slot that has lost records since, because its deduplication table may
  // not know them [no-retry-after-loss]. Call it before the lanes follow the table that shows this, and then
  // on_table().
  void give_up_forgotten(const std::function<bool(Slot)>& has_lost_records);
  // Call it when the lanes follow the table. `is_new_generation`: the table is of another generation of the cluster, so
  // its epochs do not continue those of the last table.
  void on_table(const protocol::TableMessage& table, bool is_new_generation, Micros now);

  // The process has applied a new list of users. Lifetime: the judge outlives the dispatcher.
  void follow_users(const Judge& judge, Micros now);

  // The placement rules have changed: calls is_elsewhere(request) for everything that is outstanding. Call it before
  // on_table(), which hands back the misplaced requests that have not run.
  template <class IsElsewhere>
  void find_misplaced(IsElsewhere&& is_elsewhere) {
    misplaced_ = 0;
    for (Outstanding& request : pool_) {
      request.misplaced = is_elsewhere(std::as_const(request));
      misplaced_ += request.misplaced ? 1 : 0;
    }
  }
  [[nodiscard]] size_t misplaced() const { return misplaced_; }  // of what is outstanding

  // Gives up requests whose deadline has passed, and sends those whose wait is over.
  void tick(Micros now);
  [[nodiscard]] Micros next_tick() const {
    if (refusals_.has_replies() || order_.has_changes() || flows_.any_due()) return 0;
    return std::min(std::min(std::min(next_retry_, joint_due_), room_line_.next_tick()), pool_.next_deadline());
  }

  [[nodiscard]] const RequestPool& requests() const { return pool_; }
  [[nodiscard]] bool any_lacks_room() const { return !room_line_.empty(); }
  [[nodiscard]] size_t parked_bytes() const { return parked_bytes_; }
  [[nodiscard]] size_t parked_places() const { return gates_.parked_places(); }
  // Since the start: requests that were taken back to be sent again, and requests that were given up at their deadline.
  [[nodiscard]] uint64_t retries() const { return retries_; }
  [[nodiscard]] uint64_t timeouts() const { return timeouts_; }
  struct ReadCounts {
    uint64_t at_heads = 0;   // requests that write nothing and were sent to heads
    uint64_t at_others = 0;  // the same, sent to other members of chains
    uint64_t local = 0;      // of these two, the calls of the node in this process
    uint64_t referred = 0;   // came back, because only the head may answer
  };
  [[nodiscard]] const ReadCounts& reads() const { return reads_; }
  [[nodiscard]] size_t outstanding() const;
  // Whether any request waits for the process at the other end of this lane. Looks at all that are outstanding.
  [[nodiscard]] bool waits_for(const Lane& lane) const;

 private:
  friend class JointReads;
  // What has happened to a leg as part of a joint read.
  struct Past {
    Micros came_at;
    MemberId lost_at = kNoMember;
    Lane* lane = nullptr;  // where it is still in flight
  };

  void submit_apart(Submission leg, const Past& past, Micros now);
  Outstanding& keep(const Submission& submission);
  void discard(SlotGate& gate, Outstanding& request);  // the caller then recycles it

  // ---- sending
  void send_or_park(SlotGate& gate, Outstanding& request, Micros now);
  [[nodiscard]] bool try_send(SlotGate& gate, Outstanding& request, bool to_any_member, bool to_head);
  [[nodiscard]] bool try_replica_read(SlotGate& gate, Outstanding& read);
  [[nodiscard]] Lane* reader_for(const SlotGate& gate, Outstanding& read, const Lane* but);
  [[nodiscard]] bool has_room(Outstanding& request);
  void release_room(ClientId client, ReplyGrant& grant);
  void send(SlotGate& gate, Outstanding& request, Lane& lane, Stage stage);
  void send_to_leader(Outstanding& request, protocol::Request header, Lane& lane);

  // ---- waiting
  Flow& park(Outstanding& request, Micros now);
  Flow& park_flow(Outstanding& request, Micros now);
  Flow& stop(Outstanding& request, Micros now);
  void unpark(Outstanding& request);
  void release_deferred(Micros now);
  SlotGate& end_deferral(Outstanding& request);
  void advance_flows(Micros now);
  size_t advance(Flow& flow, Micros now);
  void give_up_refused(SlotGate& gate, const Flow& flow);
  void schedule_recheck(Micros now);
  size_t send_parked(SlotGate& gate, Flow& flow, Micros now);
  [[nodiscard]] bool is_head_open(const SlotGate& gate, const Flow& flow, Micros now);
  [[nodiscard]] bool is_due(const RetryTimer& retry, Micros now);

  // ---- coming back
  void came_back(SlotGate& gate, Outstanding& request);
  void take_back(SlotGate& gate, Outstanding& request);
  void on_refusal(SlotGate& gate, Outstanding& request, const protocol::Reply& reply, std::string_view body,
                  Micros now);
  void on_bounce(SlotGate& gate, Outstanding& request, const protocol::Reply& reply, Micros now);
  void wait_for_room(Outstanding& request, std::string_view length, Micros now);
  void redirect_to_head(SlotGate& gate, Outstanding& read, Micros now);
  void park_later_reads(SlotGate& gate, Outstanding& read, Micros now);
  void retry_held_reads(SlotGate& gate, Outstanding& request, Micros now);
  void run_again(SlotGate& gate, Outstanding& request, Micros now);
  void follow_chain(Outstanding& request, Micros now);
  template <class Filter>
  void ask_heads_again(Filter may_lack_answer, Micros now);
  [[nodiscard]] bool has_misplaced() const { return misplaced_ > 0 || receiver_.any_has_returned(); }
  void mark_misplaced(Outstanding& request);
  void return_misplaced(SlotGate& gate, Flow& flow);
  void give_back(SlotGate& gate, Outstanding& request, const std::function<void(Submission&)>& take);

  // ---- ending
  [[nodiscard]] bool take_answer(SlotGate& gate, Outstanding& request, Epoch epoch, std::string_view reply);
  [[nodiscard]] SharedBytes release_held(SlotGate& gate, Outstanding& read);
  void finish(SlotGate& gate, Outstanding& request, Ending ending, std::string_view reply);
  void answer_held(SlotGate& gate, Outstanding* freed);
  void give_up(Outstanding& request);
  void finish_unanswered(SlotGate& gate, Outstanding& request);

  Lanes& lanes_;
  Receiver& receiver_;
  Refusals refusals_;
  Random& random_;
  const ClientMarks* marks_ = nullptr;
  size_t read_locality_ = 0;
  bool reads_anywhere_ = true;
  ReplyRoom* room_ = nullptr;
  bool knows_flows_ = false;  // all nodes do, and there is a room_
  Micros slow_after_ = kNever;
  uint16_t more_flags_ = 0;  // of each request
  Micros now_ = 0;           // of this turn
  SlotGates gates_;
  LastRequests last_requests_;
  ParkedFlows flows_;
  RoomLine room_line_;
  Micros next_retry_ = kNever;  // when all closed gates and parked flows are visited next
  RequestPool pool_;
  PipelineOrder order_;
  const std::unique_ptr<JointReads> joint_reads_;
  Micros joint_due_ = kNever;  // when joint_reads_ needs a tick; kNever only while it has no reads
  size_t parked_bytes_ = 0;
  size_t held_bytes_ = 0;
  size_t misplaced_ = 0;
  uint64_t retries_ = 0;
  uint64_t timeouts_ = 0;
  ReadCounts reads_;
  const std::string not_run_reply_;
  const std::string unknown_reply_;
};

}  // namespace chainring::session
