// Tells the other members of this node's chains which keys it has read, and marks the keys that they have read. So each
// member knows how its keys are used, for eviction, for OBJECT IDLETIME and for the time after a failover. See
// docs/design/eviction.md.
//
// **[read-hints]** A member tells the other members of the chain of a key's first read in each second, and of each read
// that raises its LFU counter. Under the LRU and LFU policies, the head also hears of further reads in the same second,
// up to 1,024 in each report. Reports leave every 5 ms under these policies, and every 100 ms otherwise. So the crash
// of a member loses its reads of that last interval. A write command that changes only a deadline, or nothing, counts
// as a read. Before cluster version 36, hints go only to the head, and nobody asks for them.
//
// **[idle-time]** Before a member answers OBJECT IDLETIME or OBJECT FREQ, also in a script or a transaction, it asks
// the others for their hints. The slot waits for the answers, but at most 100 ms. The others then send each hint at
// once for a second, so further such commands do not wait.
//
// **[unheard-is-used]** A member that joins a chain marks all keys of the slot as used, because it has missed their
// reads. That happens after a restart, a copy or an absence. It does the same if another member could not reach it, and
// has dropped hints. So an idle time may be too short, but a key in use does not look idle.
//
// Pure: messages come in and go out. Thread-safety: none; one owner. What the constructor takes is not owned and
// outlives it. Limits: kWaitingBytesMax of hints for each member that cannot be reached.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "engine/keyspace/hinted_reads.h"
#include "engine/keyspace/key_uses.h"
#include "node/chain/chain.h"
#include "node/execution/execution.h"
#include "node/execution/slot_set.h"
#include "protocol/wire/eviction_messages.h"
#include "protocol/wire/frame.h"
#include "ring/table.h"

namespace chainring::node {

class Usage;  // node/usage/usage.h

class ReadHints final : private engine::OtherReaders {
 public:
  static constexpr size_t kWaitingBytesMax = size_t{1} << 20;
  // Hints leave so often. Those of a member that crashes in between are lost.
  static constexpr Micros kReportInterval = 100 * kMicrosPerMilli;

  ReadHints(DatabaseRef database, const Chains& chains, const std::unique_ptr<Usage>& usage)
      : database_(database), chains_(chains), usage_(usage) {}

  void begin_turn(Micros now) { now_ = now; }
  // REQUIRES: there is a database, and the chains have applied the table.
  void follow(const ring::Table& table, MemberId self);
  // Malformed frames are ignored. REQUIRES: it is a keys_read.
  void on_frame(MemberId from, const protocol::Frame& frame);

  // Whether next_work() may have come closer since the last call. It is cheap.
  [[nodiscard]] bool take_news() {
    if (!is_urgent_ && (hints_ == nullptr || hints_->size() < news_from_)) return false;
    news_from_ = is_hurried() ? 1 : kHintsPerFrameMax;
    return true;
  }
  // Whether a head wants hints before the replies to their reads can lead to further requests [idle-time].
  [[nodiscard]] bool is_hurried() const { return now_ < hurried_until_; }
  void work();
  [[nodiscard]] Micros next_work() const;

  [[nodiscard]] bool has_messages() const { return has_messages_; }
  // Appends frames to the outputs of links. Without an output, the hints for that member wait for the next try.
  void send(const std::function<std::string*(MemberId)>& output_for);

 private:
  static constexpr size_t kHintsPerFrameMax = 4096;  // they take the receiver less than a millisecond

  struct Peer {
    std::string hints;  // that have not left yet
    std::vector<protocol::FollowedUse> followed;
    bool has_gap = false;
    Micros question = 0;  // these two have not left yet; see protocol::KeysRead
    Micros answer = 0;
    Micros asked_at = -kNever;
    Micros is_prompt_until = 0;  // it sends each hint at once until then, or has not answered in time
    bool is_awaited = false;     // its answer is outstanding

    [[nodiscard]] bool has_news() const {
      return !hints.empty() || !followed.empty() || has_gap || question != 0 || answer != 0;
    }
  };
  // The other members of one chain, the head first.
  struct Readers {
    std::vector<Peer*> peers;
    bool has_head = false;
  };

  void ask(Slot slot) override;
  [[nodiscard]] bool have_answered(Slot slot) const override;
  [[nodiscard]] bool may_have_read(Slot slot) const override { return unheard_.contains(slot); }

  [[nodiscard]] const Readers& readers_of(Slot slot) const { return readers_[readers_at_[slot]]; }
  void note_unheard(Slot slot);
  [[nodiscard]] bool can_mark() const;
  void mark_unheard_keys();
  static void end_wait(Peer& peer);
  [[nodiscard]] Micros report_at() const;
  void distribute();
  void append_frames(Peer& peer, std::string& out) const;

  DatabaseRef database_;
  const Chains& chains_;
  const std::unique_ptr<Usage>& usage_;               // set together with the database
  std::vector<protocol::ReadHint>* hints_ = nullptr;  // the database's
  size_t news_from_ = 1;                              // so many of them change next_work()
  std::map<MemberId, Peer> peers_;
  std::vector<Readers> readers_;      // the first is for the slots of which this node is no member
  std::vector<uint16_t> readers_at_;  // by slot
  SlotSet unheard_;                   // their keys have yet to be marked as used [unheard-is-used]
  std::vector<Slot> marking_;         // those of them that are served; the cursor is in the last one
  engine::MarkingCursor cursor_;
  Micros now_ = 0;
  Micros reported_at_ = -kReportInterval;
  Micros hurried_until_ = 0;
  bool is_urgent_ = false;  // a question or an answer is new
  bool has_messages_ = false;
};

}  // namespace chainring::node
