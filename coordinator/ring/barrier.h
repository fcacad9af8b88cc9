// The leader's side of the barrier: which members have stated which sequence numbers for the intended epochs, which
// member has to send records to which other one, and when an epoch may be activated ([intention-first, stop-promise];
// docs/design/ring-changes.md).
//
// Within one epoch the number that a chain has to reach never decreases. When a donor lapses, records that it was asked
// for may still be under way; a member that applied them after the activation would be ahead of its head. Therefore the
// same chains are then intended again under the next epoch, which excludes everything that the lost donor may have
// sent.
//
// An epoch is activated for all of its slots at once. Slots without any live member would hold up the others, so the
// others are intended again under an epoch of their own.
//
// Volatile: a new leader asks the members again. Pure: reads the replicated ring, takes statements, returns advice.
// Thread-safety: none; one owner.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/state/ranges.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

class Barrier {
 public:
  // `repeat_us`: a request to a donor that has had no effect for so long is sent again.
  // Earlier leaders may have asked any member for records under the epochs that `inherited` intends.
  Barrier(Micros repeat_us, const Ranges& inherited);

  // Takes over the intentions of the table. Statements for epochs that are still intended are kept.
  void follow(const Ranges& table);
  // A member's statement. A statement that fits no open intention is ignored: it is late, or it is early and will be
  // repeated.
  void on_stopped(const protocol::Stopped& statement);

  struct Advice {
    std::vector<std::pair<MemberId, protocol::Level>> levels;  // the donor, and what it has to send
    std::vector<Epoch> activate;                               // ascending
    std::vector<IntendedRun> renew;                            // slots whose chains have to be intended again
  };
  using Lapsed = std::function<bool(MemberId)>;
  // `lapsed` says whether a member's lease has run out by `now`. The advice to activate or renew an epoch is repeated
  // at every call until the table shows that it was done.
  [[nodiscard]] Advice advance(Micros now, const Lapsed& lapsed);
  // When advance() has to be called even without a new statement: a level message may have been lost.
  [[nodiscard]] Micros next_repeat() const { return repeat_at_; }

  [[nodiscard]] bool open() const { return !ranges_.empty(); }

 private:
  // What is known of one participant in one slot.
  struct SlotProgress {
    Sequence number = kUnstated;
    MemberId donor = kNoMember;  // the member that was asked to send it records up to `through`
    Sequence through = 0;
    static constexpr Sequence kUnstated = UINT64_MAX;
    [[nodiscard]] bool stated() const { return number != kUnstated; }
  };
  // A range of slots in transition. Its participants are the old chain's members, followed by the new ones.
  struct OpenRange {
    protocol::TableRange range;
    std::vector<MemberId> participants;
    std::vector<SlotProgress> slot_progress;  // of participant p and slot s at p * slots + (s - first)
    // At the last call of advance() it was not ready, and all members that hold it had lapsed.
    bool stands_still = false;
    [[nodiscard]] SlotProgress* of(size_t participant) { return &slot_progress[participant * slot_count(range)]; }
    [[nodiscard]] const SlotProgress* of(size_t participant) const {
      return &slot_progress[participant * slot_count(range)];
    }
  };
  // The donors that were asked for records under an epoch, and when the last repetition began.
  struct Asked {
    std::optional<Micros> at;
    std::set<MemberId> donors;
  };
  // The state of one epoch, collected over its ranges.
  struct Progress {
    bool again = false;  // requests to donors are repeated
    bool ready = true;
    bool waits = false;  // for records that a donor has been asked to send
    bool has_lost_donor = false;
    bool some_stand_still = false;
    bool some_can_go_on = false;
    std::map<MemberId, protocol::Level> levels;
    // Whether slots have to be intended again: all of them after the loss of a donor, else those that can go on.
    [[nodiscard]] bool must_be_renewed() const { return has_lost_donor || (some_stand_still && some_can_go_on); }
  };

  [[nodiscard]] std::vector<OpenRange>::iterator first_reaching(Slot slot);
  static OpenRange opened(const protocol::TableRange& range);
  void keep_numbers(const OpenRange& from, OpenRange& to) const;
  static bool old_chain_has_stopped(const OpenRange& open, const std::vector<bool>& has_lapsed);
  [[nodiscard]] static bool has_reached_level(OpenRange& open, const std::vector<bool>& has_lapsed, Progress& progress);
  [[nodiscard]] static size_t donor_to_new(const OpenRange& open, const std::vector<bool>& has_lapsed, size_t s,
                                           Sequence number, size_t highest);
  static void request_records(OpenRange& open, size_t s, size_t target, size_t donor, Progress& progress);
  [[nodiscard]] std::map<Epoch, Progress> check_epochs(Micros now, const Lapsed& lapsed);
  void request_levels(Micros now, Epoch epoch, Progress& progress, Advice& advice);

  Micros repeat_us_;
  std::vector<OpenRange> ranges_;  // ascending
  std::map<Epoch, Asked> asked_;
  // Epochs that advance() has advised to activate; the entry may be under way. A member that returns with a higher
  // number must not raise the number of some members now.
  std::set<Epoch> settled_;
  Micros repeat_at_ = kNever;
};

}  // namespace chainring::coordinator
