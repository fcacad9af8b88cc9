// Collects the outcomes of requests into one batch: the entry for the log, and the answers that wait for it
// [one-entry]. It also keeps the promise that a numbered write runs once [run-once].
//
// A batch that changes nothing needs no entry [free-poll]. Its numbered writes could run again, but not after a later
// write of their client. So their answers are kept here, and the next entry of the same sender carries them.
//
// When a sender has too many unconfirmed answers, the leader bounces its new writes. The sender repeats them in order,
// and thereby confirms what it has received. So only dozens of senders with very long replies can fill the table.
//
// Volatile. Thread-safety: none; one owner. The replicated table is not owned and outlives it.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <map>
#include <memory>
#include <vector>

#include "base/settings/memory_budget.h"
#include "coordinator/locks/lock_runner.h"

namespace chainring::coordinator {

// An answer that leaves when its entry is applied, or its round of read-index is confirmed.
struct PendingAnswer {
  Origin origin;
  protocol::RespVersion resp = protocol::RespVersion::resp2;
  protocol::ReplyStatus status = protocol::ReplyStatus::done;
  LockReply reply = {};
  std::optional<size_t> applied = {};  // its index in AppliedBatch::requests, if the reply is found there
  bool is_numbered = false;
  bool has_written = false;
  std::unique_ptr<protocol::LockGiveBack> give_back = {};  // of a new grant to a waiter
  std::unique_ptr<LeaderRequest> walk = {};                // it is not answered then, but begins
  std::string broken = {};                                 // see LockResult
  uint64_t client = 0;                                     // see LeaderRequest
};

class LockBatcher {
 public:
  // A batch takes no more requests when its entry has so many bytes.
  static constexpr size_t kEntryBytes = size_t{1} << 20;
  // The room for the unconfirmed answers to one sender, as DeduplicationTable::bytes_of() counts them. Two answers may
  // exceed it: the one that fills it, and that of the sender's oldest write.
  static constexpr size_t kUnconfirmedBytesMax = size_t{2} << 20;
  // The same while the answers to all senders fill half of the table, which would drop some if it became full.
  static constexpr size_t kUnconfirmedCrowdedBytesMax =
      DeduplicationTable::kAllAnswerBytesMax / 4 / DeduplicationTable::kSendersMax;

  explicit LockBatcher(const DeduplicationTable& logged) : logged_(logged) {}

  void set_time(Millis time) { unlogged_.advance(time); }
  // Whether another copy of the numbered write is in this batch.
  [[nodiscard]] bool has_copy_of(const RequestTag& tag) const { return numbers_.contains({tag.sender, tag.number}); }
  // Whether a request may be answered before the last entry is applied, and before lower numbers have run
  // [early-answers]. That entry must not know its number, and its answer must not push those numbers out of the table.
  [[nodiscard]] bool may_pass(const RequestTag& tag) const;
  static constexpr size_t kPassingReplyBytesMax = 64;  // of a numbered request
  // If the request has run before, it adds the answer of that time and returns true.
  [[nodiscard]] bool add_if_repeated(const LeaderRequest& request);
  // Whether the answer to a write that has not run yet could be kept until its sender confirms it [run-once]. There is
  // always room for a sender's oldest write, because the sender can confirm nothing until that one is answered.
  [[nodiscard]] bool has_room_for(const RequestTag& tag);
  // While the coordinators have little room for answers, each sender has that of a crowded table [growth-refused].
  void set_crowded(bool is_crowded) { is_crowded_ = is_crowded; }
  // Lowers the limits on entries and on answers to what the budget has for them [state-fits].
  void set_budget(const MemoryBudget& budget);
  [[nodiscard]] size_t room() const { return room_; }  // for one sender, unless the table is crowded
  // A result that ends in a conflict or in a line adds only its effect.
  void add(const LeaderRequest& request, LockResult result);
  void add(PendingAnswer answer);

  [[nodiscard]] bool empty() const { return answers_.empty(); }
  [[nodiscard]] protocol::ReplyStatus last_status() const { return answers_.back().status; }  // REQUIRES: !empty()
  [[nodiscard]] bool is_full() const { return entry_bytes_ >= entry_bytes_max_; }
  // A full batch gets an entry even without changes, so that the unlogged answers to a sender always fit into one.
  [[nodiscard]] bool needs_entry() const { return has_changes_ || is_full(); }
  [[nodiscard]] size_t reply_bytes() const { return reply_bytes_; }

  // It is allowed even if needs_entry() is false.
  [[nodiscard]] LockBatch entry(Millis time);
  // One of these three ends the batch: its entry was proposed, it needs none, or the log has refused the entry.
  [[nodiscard]] std::vector<PendingAnswer> end_logged();
  [[nodiscard]] std::vector<PendingAnswer> end_unlogged();
  [[nodiscard]] std::vector<PendingAnswer> abandon();

 private:
  // The size of the answers to one sender.
  struct AnswerBytes {
    size_t in_batch = 0;
    std::optional<size_t> unconfirmed;  // in both tables; it is counted only near the limit
  };

  void note_number(const RequestTag& tag);

  const DeduplicationTable& logged_;
  DeduplicationTable unlogged_;  // answers that no log entry has yet
  uint64_t unlogged_batches_ = 0;
  std::map<Incarnation, uint64_t> proposed_below_;  // by sender: the last entry knows no number from this one on
  // Of the batch.
  std::vector<LockBatch::Request> requests_;
  std::vector<PendingAnswer> answers_;
  boost::unordered_flat_set<std::pair<Incarnation, uint64_t>> numbers_;
  std::map<Incarnation, uint64_t> answered_below_;  // by sender
  std::map<Incarnation, AnswerBytes> answer_bytes_;
  size_t entry_bytes_ = 0;
  size_t reply_bytes_ = 0;
  size_t entry_bytes_max_ = kEntryBytes;
  size_t room_ = kUnconfirmedBytesMax;
  size_t crowded_from_ = DeduplicationTable::kAllAnswerBytesMax / 2;
  bool is_crowded_ = false;
  bool has_changes_ = false;
};

}  // namespace chainring::coordinator
