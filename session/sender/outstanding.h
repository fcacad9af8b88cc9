// What a sender keeps of each request that it has sent on and that is not answered yet.
//
// Thread-safety: none; plain state of one sender.
#pragma once

#include <array>
#include <cstdint>

#include <boost/intrusive/list_hook.hpp>

#include "base/ids.h"
#include "base/shared_bytes.h"
#include "base/time.h"
#include "protocol/wire/messages.h"
#include "session/clients.h"

namespace chainring::session {

class Lane;

// The base of what a role makes of several requests, its *legs*.
class LegOwner {};

using ListHook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>>;

// How a request ended.
enum class Ending : uint8_t {
  replied,  // the reply comes from a node or from the leader
  not_run,  // given up; it was not executed, or it was a read. The reply is the error that says so
  unknown,  // given up; it may have been executed. The reply is the error that says so
};

// The receiver of the reply: a leg of `operation` when that is set, otherwise the client of `ticket`.
struct Recipient {
  Ticket ticket;
  LegOwner* operation = nullptr;
  uint32_t leg = 0;
};

// Anything to which a reply on a link refers by an id.
struct InFlight {
  enum class Kind : uint8_t { request, slots_call };
  explicit InFlight(Kind of_kind) : kind(of_kind) {}

  const Kind kind;
  uint64_t id = 0;       // on `lane`
  Lane* lane = nullptr;  // nullptr while it is not in flight
};

// One request to one place, kept with its bytes until it is answered or given up.
struct Outstanding : InFlight {
  Outstanding() : InFlight(Kind::request) {}

  ListHook queue_hook;     // in the list of its place, in order of arrival
  ListHook deadline_hook;  // in the list of all requests, by deadline
  Place place = 0;
  uint8_t db = 0;
  uint16_t flags = 0;             // of protocol::RequestFlag
  bool may_have_run = false;      // it was in flight, and neither an answer nor a bounce will tell whether it ran
  bool misplaced = false;         // the placement rules in force put its keys in another place
  bool alone = false;             // when it came, its client had no earlier unanswered request for this place
  bool replica_read = false;      // in flight as a read for any member: it is not part of the head's order
  bool held = false;              // a read whose answer is in `answer` and waits for earlier requests of its client
  bool holds = false;             // a held read waits for this request, or did
  uint16_t unknown_outcomes = 0;  // unknown outcomes in its place when it was sent last, see SlotQueue
  uint32_t attempt = 0;           // the attempt under which it was sent last [client-order]
  uint64_t number = 0;            // the number of a write [run-once]
  Micros came_at = 0;
  Micros sent_at = 0;  // the last time
  Micros deadline = 0;
  uint64_t client = 0;  // see protocol::Request
  Recipient to;
  SharedBytes bytes;
  SharedBytes answer;
  // The member that answers it if it is a write [tail-answers]: the tail of the chain whose head it was sent to, or
  // that head.
  MemberId tail = kNoMember;
  // The last two members that received it and gave no answer.
  std::array<MemberId, 2> lost_at = {kNoMember, kNoMember};

  void lost(MemberId member) {
    if (member != lost_at[0] && member != lost_at[1]) lost_at = {member, lost_at[0]};
  }
  [[nodiscard]] bool was_lost() const { return lost_at[0] != kNoMember; }

  [[nodiscard]] bool out() const { return lane != nullptr; }
  // Neither in flight, nor answered, nor just taken from a broken link.
  [[nodiscard]] bool waits() const { return !out() && !replica_read && !held; }
  [[nodiscard]] bool is_write() const { return (flags & protocol::kRequestWrite) != 0; }
  [[nodiscard]] bool may_be_replica_read() const { return (flags & protocol::kRequestAnyMember) != 0; }
  // What it adds to the limit on parked bytes.
  [[nodiscard]] size_t cost() const { return bytes.size() + sizeof(Outstanding); }
};

}  // namespace chainring::session
