// What a sender keeps of each request that it has sent on and that is not answered yet.
//
// Thread-safety: none; plain state of one sender.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <span>

#include <boost/intrusive/list.hpp>

#include "base/ids.h"
#include "base/load_ahead.h"
#include "base/shared_bytes.h"
#include "base/time.h"
#include "protocol/wire/messages.h"
#include "session/client/reply_grant.h"
#include "session/clients.h"
#include "session/quarantine/request_digest.h"

namespace chainring::session {

class Lane;
struct Flow;
struct Pipeline;

// The base of what a role makes of several requests, its *legs*.
class LegOwner {};

using ListHook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>>;

// How a request ended.
enum class Ending : uint8_t {
  replied,  // the reply comes from a node or from the leader, or is the refusal that they would give [crash-once]
  not_run,  // given up; it was not executed, or it was a read. The reply is the error that says so
  unknown,  // given up; it may have been executed. The reply is the error that says so
};

// A write waits for its client's earlier writes of lower ranks [signals-wait]. A transaction or a script that may
// publish waits for those of all ranks [publishers-wait].
enum class Rank : uint8_t {
  ordinary,
  building,  // it follows a waiting write of a higher rank on its hash tag, such as HSET after DEL
  transaction,
  publishing_transaction,
  push,     // it can wake a blocked client
  release,  // it can free an ordinary lock
  publishing_script,
  lock,  // a write to a Raft lock
  publishing_lock,
  message,  // PUBLISH
  none,     // it waits for no other place, and no other place waits for it
};

[[nodiscard]] constexpr bool is_publishing(Rank rank) {
  return rank == Rank::publishing_transaction || rank == Rank::publishing_script || rank == Rank::publishing_lock;
}

// The receiver of the reply: a leg of `operation` when that is set, otherwise the client of `ticket`.
struct Recipient {
  Ticket ticket;
  LegOwner* operation = nullptr;
  uint32_t leg = 0;
};

// Anything to which a reply on a link refers by an id.
struct InFlight {
  enum class Kind : uint8_t { request, slots_call, joint_read };
  explicit InFlight(Kind of_kind) : kind(of_kind) {}

  const Kind kind;
  uint64_t id = 0;       // on `lane`
  Lane* lane = nullptr;  // nullptr while it is not in flight
};

// Where a request is.
enum class Stage : uint8_t {
  in_hand,         // the Dispatcher is moving it from one of the other stages to another
  deferred,        // it waits for writes to other places, and is in no flow yet; see PipelineOrder
  parked,          // it waits in its flow
  at_head,         // it is in flight in the order of the head
  at_member,       // it is in flight as a read that any member may answer
  answered_early,  // it is a read whose answer is held for earlier requests of its flow
};

// One request to one place, kept with its bytes until it is answered or given up.
struct Outstanding : InFlight {
  Outstanding() : InFlight(Kind::request) {}

  ListHook queue_hook;                  // in the list of its gate, or among the deferred requests
  ListHook deadline_hook;               // in the list of all requests, by deadline
  Outstanding* own_previous = nullptr;  // the neighbours in its flow
  Outstanding* own_next = nullptr;
  Flow* flow = nullptr;  // while that is parked
  Place place = 0;
  uint8_t db = 0;
  uint8_t marks = 0;   // see ClientMarks
  uint16_t flags = 0;  // of protocol::RequestFlag
  Stage stage = Stage::in_hand;
  Rank rank = Rank::none;
  bool may_have_run = false;  // it was in flight, and neither an answer nor a bounce will tell whether it ran
  bool misplaced = false;     // it must not run here; see Dispatcher::Return
  bool alone = false;         // when it came, its client had no earlier unanswered request for this place
  bool holds = false;         // a held read waits for this request, or did
  bool builds = false;        // see PipelineOrder
  bool was_sent = false;
  bool is_indexed = false;  // see LastRequests
  bool lacks_room = false;  // see RoomLine
  ReplyGrant grant;
  // As of when it was sent last; see SlotGate and protocol::InFlow.
  bool is_probe = false;
  uint16_t unknown_outcomes = 0;
  uint32_t attempt = 0;
  uint64_t since = 0;
  uint64_t number = 0;  // the number of a write [run-once]
  Micros came_at = 0;
  Micros sent_at = 0;  // the last time
  Micros deadline = 0;
  uint64_t client = 0;  // see protocol::Request
  Recipient to;
  SharedBytes bytes;
  SharedBytes answer;  // that is held
  // The member that answers it if it is a write [tail-answers]: the tail of the chain whose head it was sent to, or
  // that head.
  MemberId tail = kNoMember;
  // The last two members that received it and gave no answer.
  std::array<MemberId, 2> lost_at = {kNoMember, kNoMember};
  // Whether an equal request has crashed a process, as of this Quarantine::version(). Version 0: not looked up yet.
  uint32_t quarantine_version = 0;
  bool quarantined = false;
  bool is_forbidden = false;  // its user has lost the right to it, so it is not sent again [requests-state-revision]
  protocol::UserRef user;     // see Judge::user_of_scripts()
  Pipeline* pipeline = nullptr;
  ListHook rank_hook;     // among the pipeline's writes of its rank
  uint64_t tag_hash = 0;  // of the key of a deferred request; 0: it is not known

  void lost(MemberId member) {
    if (member != lost_at[0] && member != lost_at[1]) lost_at = {member, lost_at[0]};
  }
  [[nodiscard]] bool was_lost() const { return lost_at[0] != kNoMember; }

  [[nodiscard]] bool out() const { return lane != nullptr; }
  // A read with a number is sent and retried as a write [numbered-reads].
  [[nodiscard]] bool is_write() const { return number != 0 || (flags & protocol::kRequestWrite) != 0; }
  [[nodiscard]] bool may_have_written() const { return may_have_run && is_write(); }
  [[nodiscard]] bool is_numbered_read() const { return number != 0 && (flags & protocol::kRequestWrite) == 0; }
  [[nodiscard]] bool may_be_replica_read() const { return (flags & protocol::kRequestAnyMember) != 0 && number == 0; }
  [[nodiscard]] RawRequest raw() const { return {bytes, (flags & protocol::kRequestTransaction) != 0}; }
  [[nodiscard]] RequestDigest digest() const { return raw().digest(); }  // for an Activity
  // What it adds to the limit on parked bytes.
  [[nodiscard]] size_t cost() const { return bytes.size() + sizeof(Outstanding); }
};

// Owns the outstanding requests, and iterates over them by deadline. Their addresses stay, and are used again.
class RequestPool {
 public:
  // The other fields are as the last user has left them.
  Outstanding& add(Micros deadline) {
    if (free_.empty()) grow();
    Outstanding& request = *free_.back();
    free_.pop_back();
    insert(request, deadline);
    return request;
  }
  // Loads the memory that the next calls of add() are going to use.
  void load_next(size_t count) const {
    const auto next = std::span(free_).last(std::min(count, free_.size()));
    for (const Outstanding* const request : next) load_whole(*request);
    for (const Outstanding* const request : next) load_ahead(request->bytes.view().data());
  }
  void extend(Outstanding& request, Micros deadline) {
    remove(request);
    insert(request, std::max(request.deadline, deadline));
  }
  // The request keeps its bytes until recycle(), so that a crash over its reply can be blamed on it.
  void remove(Outstanding& request) {
    if (&request == last_early_) last_early_ = nullptr;
    by_deadline_.erase(by_deadline_.iterator_to(request));
  }
  void recycle(Outstanding& request) {
    request.bytes.clear();
    request.user.reset();
    free_.push_back(&request);
  }
  [[nodiscard]] size_t size() const { return by_deadline_.size(); }
  [[nodiscard]] Micros next_deadline() const { return by_deadline_.empty() ? kNever : by_deadline_.front().deadline; }
  [[nodiscard]] auto begin() { return by_deadline_.begin(); }
  [[nodiscard]] auto end() { return by_deadline_.end(); }
  [[nodiscard]] auto begin() const { return by_deadline_.begin(); }
  [[nodiscard]] auto end() const { return by_deadline_.end(); }

 private:
  [[gnu::noinline]] void grow() { free_.push_back(&slab_.emplace_back()); }
  void insert(Outstanding& request, Micros deadline) {
    request.deadline = deadline;
    if (!by_deadline_.empty() && by_deadline_.back().deadline > deadline) return insert_early(request);
    by_deadline_.push_back(request);
  }
  // Only requests of operations, and those that are routed again, began earlier. One operation may add thousands with
  // the same deadline, so only the first of them searches for its position [state-in-steps].
  [[gnu::noinline]] void insert_early(Outstanding& request) {
    const bool follows = last_early_ != nullptr && last_early_->deadline == request.deadline;
    auto behind = follows ? std::next(by_deadline_.iterator_to(*last_early_)) : by_deadline_.end();
    last_early_ = &request;
    while (behind != by_deadline_.begin() && std::prev(behind)->deadline > request.deadline) --behind;
    by_deadline_.insert(behind, request);
  }

  std::deque<Outstanding> slab_;
  std::vector<Outstanding*> free_;
  Outstanding* last_early_ = nullptr;  // of insert_early(), while it is in the list
  boost::intrusive::list<Outstanding, boost::intrusive::member_hook<Outstanding, ListHook, &Outstanding::deadline_hook>>
      by_deadline_;
};

}  // namespace chainring::session
