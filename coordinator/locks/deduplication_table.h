// The replies to numbered writes on the lock keyspace, by sender, so that a write that is sent twice runs once
// [run-once].
//
// Part of the replicated state: deterministic, bounded, and in every snapshot. The leader's LockService has a second
// instance for answers that are not in any log entry yet.
//
// When a sender is forgotten, one number of it is kept as a mark: its writes below that number may have run, so a write
// below it that is sent again is refused and not run. All forgotten senders share kForgottenPlaces marks. A sender
// whose place was taken by another one may therefore be told in vain that the outcome of a retry is unknown. Writes of
// one sender on different keys run in any order, so the first new number after the sender was forgotten cannot serve as
// a mark. A mark ends after kForgottenFor; otherwise all places would be taken in the end. Thread-safety: none; one
// owner. Ownership: owns the replies.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"
#include "protocol/resp.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// By this a request is recognized when it is sent again [run-once].
struct RequestTag {
  Incarnation sender = 0;  // 0: the request cannot be sent again
  uint64_t number = 0;
  uint64_t answered_below = 0;
  protocol::Sent sent = protocol::Sent::once;
  void fields(auto& a) { a(sender, number, answered_below, sent); }
  [[nodiscard]] bool numbered() const { return sender != 0 && number != 0; }
};

// A reply that is kept. A reply that contains a lock's remaining validity is rendered anew each time it is sent
// [lock-time].
struct LockReply {
  std::string resp = {};  // empty when `token` is not 0
  uint64_t token = 0;     // a grant or a renewal: [token, validity in milliseconds]
  Millis deadline = 0;    // of that lock, in lock time
  void fields(auto& a) { a(resp, token, deadline); }
  friend bool operator==(const LockReply&, const LockReply&) = default;

  // The reply as RESP; `now` is the lock time at which it is sent.
  [[nodiscard]] std::string render(protocol::RespVersion version, Millis now) const;
};

class DeduplicationTable {
 public:
  static constexpr size_t kSendersMax = 1024;  // the sender that wrote longest ago is forgotten first
  // The limits of Overflow::drops_oldest, for one sender.
  static constexpr size_t kAnswersMax = 16384;
  static constexpr size_t kAnswerBytesMax = 1 << 20;
  static constexpr size_t kAllAnswerBytesMax = size_t{128} << 20;
  static constexpr size_t kAnswerOverheadBytes = 32;  // of one answer in a snapshot, beside its text; counted too
  static constexpr size_t kForgottenPlaces = 4096;
  // In lock time. By then, every write that the sender sent before it was forgotten has been answered or given up
  // (request-timeout-ms) and is not sent again, as at a node (docs/guarantees.md).
  static constexpr Millis kForgottenFor = 600'000;

  // What record() does when one sender has many unconfirmed answers.
  enum class Overflow {
    drops_oldest,  // their writes are refused from then on, and never run again
    keeps_all,     // the leader has limited them before the writes ran; see LockBatcher::has_room_for()
  };
  [[nodiscard]] static constexpr Overflow overflow_of_locks(WireVersion version) {
    return version >= kDeliveryVersion ? Overflow::keeps_all : Overflow::drops_oldest;
  }

  enum class Verdict {
    fresh,    // never seen: run it
    known,    // has run: its answer is kept
    expired,  // the sender has acknowledged its answer, or it may have run and the answer is not kept: refuse it
  };
  struct Found {
    Verdict verdict;
    const LockReply* answer;  // when known; valid until the next change
  };
  // Sets the lock time, by which marks end. It never goes back.
  void advance(Millis now) { now_ = std::max(now_, now); }

  [[nodiscard]] Found find(Incarnation sender, uint64_t number, protocol::Sent sent) const;

  // Stores the answer that the entry at `index` gave. Then forgets the sender's answers below `answered_below`. When
  // the limits are exceeded, it also forgets answers of the senders that wrote longest ago; their numbers so far are
  // refused from then on. When there are too many senders, the one that wrote longest ago is forgotten whole: then only
  // retries of its numbers so far are refused. REQUIRES: sender != 0, number != 0, find() says fresh; indices never go
  // back.
  void record(Incarnation sender, uint64_t number, uint64_t answered_below, uint64_t index, LockReply reply,
              Overflow overflow = Overflow::drops_oldest);

  // The answers to one sender, by number. Valid until the next change.
  [[nodiscard]] const std::map<uint64_t, LockReply>& of(Incarnation sender) const;
  [[nodiscard]] uint64_t answered_below(Incarnation sender) const;
  // The size of the sender's answers from the number `first` on, with kAnswerOverheadBytes for each. It takes constant
  // time if that includes all its answers.
  [[nodiscard]] size_t bytes_of(Incarnation sender, uint64_t first = 0) const;
  // Drops the sender's answers, which are kept elsewhere from now on. Numbers below answered_below() are still refused.
  void forget_answers(Incarnation sender);

  // The sender's writes below this number may have run and been forgotten; 0: none.
  [[nodiscard]] uint64_t forgotten_below(Incarnation sender) const {
    const Mark& mark = marks_[place_of(sender)];
    return lasts(mark) ? mark.below : 0;
  }
  // Another table has forgotten the sender's answers below `number`: retries below it that have no answer here are
  // refused.
  void note_forgotten(Incarnation sender, uint64_t number);

  [[nodiscard]] size_t senders() const { return senders_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }  // the sum of bytes_of() for all senders
  // With the copies for a snapshot. A short answer takes three times what it counts in bytes().
  [[nodiscard]] static constexpr uint64_t memory_for(size_t bytes) { return 4 * uint64_t{bytes}; }
  [[nodiscard]] uint64_t memory_bytes() const { return memory_for(bytes_); }

  void write(ByteWriter& out) const;
  [[nodiscard]] size_t snapshot_bytes() const;  // upper bound of what write() appends
  void read(ByteReader& in);

 private:
  struct Sender {
    uint64_t answered_below = 0;
    uint64_t last_index = 0;
    size_t bytes = 0;
    std::map<uint64_t, LockReply> answers;  // by number
  };
  // The mark of forgotten senders that share a place.
  struct Mark {
    uint64_t below = 0;
    Millis until = 0;
  };
  [[nodiscard]] bool lasts(const Mark& mark) const { return mark.until > now_; }
  static size_t place_of(Incarnation sender) { return sender % kForgottenPlaces; }
  void keep(Sender& sender, uint64_t number, LockReply reply);
  void forget_below(Sender& sender, uint64_t number);
  void forget_oldest(const Sender& newest);
  void forget_oldest_sender();

  std::map<Incarnation, Sender> senders_;
  std::array<Mark, kForgottenPlaces> marks_{};
  Millis now_ = 0;
  size_t bytes_ = 0;  // of all senders
};

}  // namespace chainring::coordinator
