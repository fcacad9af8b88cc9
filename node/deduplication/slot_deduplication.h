// What a slot remembers of the writes that routers and other numbered senders have sent, so that a write that is sent
// twice runs once [run-once].
//
// The table is part of the slot's replicated state. Every member of the chain records the writes that changed
// something; the head also notes those that changed nothing. Each member forgets senders by its own clock, so two
// members may remember different ones. A member that has forgotten a sender either refuses the sender's repeated
// writes, or the sender has been silent for so long that it does not repeat a write any more. So nothing runs twice,
// whichever member is the head. Times are of the member's monotonic clock and never go back from call to call.
// Thread-safety: none; one owner. Ownership: owns the replies.
#pragma once

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "base/load_ahead.h"
#include "base/time.h"
#include "node/deduplication/answer_queue.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class SlotDeduplication {
 public:
  // A sender that has written nothing to the slot for so long is dropped, as if it had never written: routers come and
  // go, and nobody reports their end. By then its writes are answered or given up (request-timeout-ms), and a write
  // that was on its way for so long is refused (AcceptedLinks::is_stale). So none of them comes again.
  // docs/guarantees.md names the assumption.
  static constexpr Micros kSenderSilence = 600 * kMicrosPerSecond;
  // Senders of one slot. The sender that has been silent for the longest time is forgotten first. Each takes some 110
  // bytes, which is 1.8 MB if it writes to every slot. The coordinators have the same limit.
  static constexpr size_t kSendersMax = 1024;
  // While the answers to a sender take more memory than this, its next writes wait for a receipt [replies-kept].
  static constexpr size_t kRoomBytes = size_t{4} << 20;
  // Answers to one sender in one slot. The head never has so many. Another member may, if it gets no receipts.
  static constexpr size_t kAnswersMax = 2 * kRoomBytes / sizeof(Answer);
  // All replies in one frame. They fit, because no write begins while a tenth of this is in use.
  static constexpr size_t kFrameRepliesBytesMax = size_t{900} << 20;

  using Sent = protocol::Sent;
  enum class Verdict {
    fresh,    // not known: run it
    known,    // it has run, and its answer is there
    expired,  // its sender said that it was answered, or it may have run and the answer is not kept: refuse it
  };
  struct Found {
    Verdict verdict;
    const Answer* answer;  // for `known`; valid until the next change
  };

  [[nodiscard]] Found find(Incarnation sender, uint64_t number, Sent sent, Micros now) const;

  // What the table keeps for one sender.
  struct Unconfirmed {
    size_t bytes = 0;
    uint64_t first_number = 0;
    uint64_t last_number = 0;
  };
  [[nodiscard]] Unconfirmed unconfirmed(Incarnation sender) const;
  // Calls visit(sender, bytes, unrecorded part of them) for each sender whose replies have at least kCountedBytesMin.
  static constexpr size_t kCountedBytesMin = 1024;
  void for_each_long(auto&& visit) const {
    for (const Sender& sender : senders_) {
      if (sender.reply_bytes >= kCountedBytesMin) visit(sender.id, sender.reply_bytes, sender.unrecorded_bytes);
    }
  }

  // Remembers the answer to a write that is part of a record. Forgets the sender's answers below `answered_below`. With
  // an empty reply the write is refused when it is sent again. REQUIRES: sender != 0, number != 0.
  void record(Incarnation sender, uint64_t number, uint64_t answered_below, Sequence sequence, std::string_view reply,
              Micros now);

  // As a rule, a sender has received the only answer that the slot keeps for it, and the next one is as short. This
  // records it in place then, so that bytes() does not change. Otherwise it returns false, and does nothing.
  [[nodiscard]] bool repeat_answer(const protocol::RecordHead& head, uint64_t number, std::string_view reply,
                                   Micros now);

  // Remembers the answer to a write that ran here and changed nothing, so that it has no record of its own. The answer
  // depends on the record `sequence`. It is sent with the sender's next record (take_unrecorded). Otherwise the next
  // head could know a later write of a client, and run this earlier one after it. REQUIRES: as for record().
  void note(Incarnation sender, uint64_t number, uint64_t answered_below, Sequence sequence, std::string_view reply,
            Micros now);
  [[nodiscard]] bool has_unrecorded(Incarnation sender) const {
    return std::ranges::any_of(senders_, [=](const Sender& one) { return one.id == sender && one.unrecorded != 0; });
  }
  // Returns the noted answers to the sender from `answered_below` on. From now on they count as recorded. Lifetime:
  // until the next change.
  [[nodiscard]] std::vector<protocol::EarlierAnswer> take_unrecorded(Incarnation sender, uint64_t answered_below,
                                                                     Micros now);

  // Forgets the sender's answers below that number, as its next write would [replies-forgotten].
  void forget_answered(Incarnation sender, uint64_t answered_below);
  // Calls may_retry(sender, time of its last write) for each sender that has more than one short answer. If that
  // returns false, the sender's replies are forgotten except the short ones, and their retries are refused. Returns
  // whether any call has returned true.
  bool review(const std::function<bool(Incarnation, Micros)>& may_retry);

  // Frees the memory of senders that have been silent for kSenderSilence. The other calls ignore them already.
  void drop_silent(Micros now);
  [[nodiscard]] Micros first_silent_at() const;  // kNever without a sender

  // The recorded answers, to be sent with a copy of the slot, and the table made from them. Answers that were only
  // noted are not copied. The clocks of two members have nothing in common, so times are sent as durations.
  // Replies beyond `room` bytes are left out.
  [[nodiscard]] std::vector<protocol::SenderRecord> records(Micros now, size_t room = kFrameRepliesBytesMax) const;
  void restore(const std::vector<protocol::SenderRecord>& records, Micros forgotten_for, Micros now);
  // For how much longer a repeated write that is not known may have run. It is 0 unless the table had to forget a
  // sender that had written within kSenderSilence.
  [[nodiscard]] Micros forgotten_for(Micros now) const { return now < forgotten_until_ ? forgotten_until_ - now : 0; }

  // For checkers: whether this table, at `now`, settles every write to which `other` has a recorded answer at
  // `others_now` of its own clock. Senders that have been silent at `other` for half of kSenderSilence do not count:
  // members read their clocks when they apply a record, so one member may drop such a sender before the other.
  [[nodiscard]] bool covers(const SlotDeduplication& other, Micros now, Micros others_now) const;

  // Loads the first sender, and the ids of the others.
  void load_senders() const {
    if (!senders_.empty()) load_whole(senders_.front());
    for (size_t place = 1; place < senders_.size(); ++place) load_ahead(&senders_[place].id);
  }

  void clear() { *this = SlotDeduplication(); }
  [[nodiscard]] size_t senders() const { return senders_.size(); }
  // The memory that it has allocated; 0 when it is empty.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // The part of it that replies and their queues take.
  [[nodiscard]] size_t answer_bytes() const { return bytes_ - senders_.size() * sizeof(Sender); }

 private:
  // An Answer whose reply is not copied yet.
  struct Remembered {
    uint64_t number = 0;
    Sequence sequence = 0;
    bool recorded = true;
    std::string_view reply;
  };
  struct Sender {
    Incarnation id = 0;
    uint64_t answered_below = 0;
    Micros wrote_at = 0;     // last
    Micros recorded_at = 0;  // when its last record was applied; at least kSenderSilence ago when there was none
    AnswerQueue answers;
    uint32_t unrecorded = 0;        // answers
    uint32_t unrecorded_bytes = 0;  // of their replies
    uint32_t reply_bytes = 0;       // of all answers
    // The table cannot have forgotten an earlier entry of this sender. The numbers would say nothing about such an
    // entry, because the writes of a sender may pass each other. A copy of the table does not have this flag.
    bool is_complete = false;
    [[nodiscard]] size_t place_of(uint64_t number) const;  // the index of the first answer whose number is not below
    [[nodiscard]] size_t bytes() const { return sizeof(Sender) + answers.allocated_bytes() + reply_bytes; }
    void count(const Answer& answer);
    void discount(const Answer& answer);
    void insert(const Remembered& answer);
    void forget_oldest();
    void drop_reply(size_t place);
  };
  [[nodiscard]] static bool is_silent(const Sender& sender, Micros now) {
    return now - sender.wrote_at >= kSenderSilence;
  }
  void add(Incarnation sender, uint64_t answered_below, const Remembered& answer, Micros now);
  Sender& sender_for_writing(Incarnation sender, Micros now);
  void forget_oldest_sender(Micros now);
  void drop(std::vector<Sender>::iterator sender);

  std::vector<Sender> senders_;
  size_t bytes_ = 0;
  // kSenderSilence after the last write of any sender that was forgotten for lack of room.
  Micros forgotten_until_ = -kNever;
};

}  // namespace chainring::node
