// The replicated state of the ring: members, operators' requests, the target that follows from them, the table in
// force, intended changes, epochs and versions [new-incarnation, intention-first, one-barrier, last-copy,
// orderly-stop].
//
// Pure and deterministic: the same entries in the same order give the same state on every coordinator.
// Thread-safety: none; one owner. Lifetime: references into it are valid until the next apply() or assignment.
#pragma once

#include <string>
#include <vector>

#include "coordinator/state/entries/cluster_entries.h"
#include "coordinator/state/reshard.h"
#include "coordinator/state/roster.h"
#include "coordinator/state/stop_note.h"
#include "protocol/placement_rules.h"

namespace chainring::coordinator {

// The change of the placement rules that is under way.
struct RulesChange {
  TableVersion since = 0;  // the version at which it began; 0: there is none
  std::vector<std::string> next;
  void fields(auto& a) { a(since, next); }
};

// The last time that slots which had been served started again without their keys [backup-kept].
struct LastLoss {
  TableVersion version = 0;  // 0: no loss is known
  // Losses between which no node registered count as one. 0 after a recovery, which loses only the locks.
  uint32_t slots = 0;
  MemberId last_member = kNoMember;  // the members up to this one had registered by then
  void fields(auto& a) { a(version, slots, last_member); }
};

// What the next leader has to know about losses [loss-recorded]. No outcome of an entry depends on it. The times are
// those of keys. They are 0 if the event has never happened, or only before the cluster version kGroupsVersion.
struct LossRecord {
  Millis emptied_at = 0;  // when slots last restarted empty without an operator
  uint32_t emptied_slots = 0;
  Millis went_back_at = 0;  // when append-only logs were last chosen for a start
  // The newest member of any chain when no chain had a running member. It is reset when one of them returns.
  MemberId last_before_outage = kNoMember;
  void fields(auto& a) { a(emptied_at, emptied_slots, went_back_at, last_before_outage); }
};

// The versions at which slots last started from disks, and last did so without all acknowledged writes [standby-kept].
struct LastStart {
  TableVersion version = 0;
  TableVersion setback = 0;
  void fields(auto& a) { a(version, setback); }
};

class RingState {
 public:
  // Each call increases the version when it changes anything in the table.
  void apply(const FoundEntry& entry);
  void apply(const FoundWithRulesEntry& entry);
  void apply(const RecoverEntry& entry);
  void apply(const SettingsEntry& entry);
  void apply(const LongestLeaseEntry& entry) { longest_lease_ = entry.length; }
  void apply(const RegisterEntry& entry);
  void apply(const MemberStatesEntry& entry);
  void apply(const IntentionEntry& entry);
  void apply(const ActivationEntry& entry);
  void apply(const ShutdownEntry& entry);
  void apply(const StopEntry& entry);
  void apply(const SealEntry& entry);
  void apply(const SavedEntry& entry);
  void apply(const LogsFoundEntry& entry);
  void apply(const CrashSealEntry& entry);
  void apply(const LogStateEntry& entry);
  void apply(const LogLengthsEntry& entry) { stop_.append_logs.apply(entry); }
  void apply(const LogStartEntry& entry);
  void apply(const ServeOlderEntry& entry);
  void apply(const CoordinatorsEntry& entry);
  void apply(const StopLapsedEntry& entry);
  void apply(const ReshardEntry& entry);
  void apply(const ScaleEntry& entry);
  void apply(const TargetEntry& entry);
  void apply(const GoalsEntry& entry);
  void apply(const ProgressEntry& entry) {
    if (entry.placement_revision == placement_revision_ && slots_left() > 0) reshard_.record(entry.progress);
  }
  void apply(const ServeEmptyEntry& entry);
  void apply(const ServeKeptEntry& entry);
  void apply(const RulesEntry& entry);
  void apply(const RulesOutcomeEntry& entry);

  // Call it before each entry of a release that remembers removals. Earlier snapshots do not tell whom an operator has
  // removed, so the first call holds out all nodes that have no place. That happens at the same entry at every
  // coordinator, whichever snapshot it has started from [removal-stands].
  void begin_holdouts() {
    if (!reshard_.holdouts().has_begun()) reshard_.holdouts().begin_with_outsiders(members_);
  }

  // Call it when the cluster version reaches kGroupsVersion. Earlier snapshots have no record of losses, so it begins
  // at the same entry at every coordinator.
  void begin_loss_record() {
    losses_.last_before_outage = kNoMember;
    follow_outage();
  }

  // Whether the request is allowed; the error says why not, and what to do.
  [[nodiscard]] Status check(const ReshardEntry& entry) const { return reshard_.check(entry, members_); }
  [[nodiscard]] Status check(const ServeEmptyEntry& entry) const;
  [[nodiscard]] Status check(const ServeOlderEntry& entry) const;
  [[nodiscard]] Status check(const RulesEntry& entry) const;
  // The rules after this request.
  [[nodiscard]] std::vector<std::string> rules_after(const RulesEntry& entry) const;

  [[nodiscard]] bool founded() const { return cluster_id_ != 0; }
  [[nodiscard]] uint64_t cluster_id() const { return cluster_id_; }
  [[nodiscard]] uint64_t generation() const { return generation_; }
  [[nodiscard]] uint64_t hash_seed() const { return hash_seed_; }
  [[nodiscard]] uint32_t copies() const { return copies_; }
  [[nodiscard]] const std::vector<std::string>& lock_prefixes() const { return lock_prefixes_; }
  [[nodiscard]] const SettingsEntry& settings() const { return settings_; }
  // No lease is valid for longer than this, the drift margin included [longest-lease]. It is 0 until a leader has set
  // it, and the table does not show it.
  [[nodiscard]] Micros longest_lease() const { return longest_lease_; }
  [[nodiscard]] const Roster& coordinators() const { return coordinators_; }

  [[nodiscard]] TableVersion version() const { return version_; }
  void renumber() { ++version_; }  // makes a new cluster map with the same contents
  // The version at which chains or intentions last changed, or at which the cluster was stopped: afterwards an entry
  // that begins slots empty has another meaning.
  [[nodiscard]] TableVersion ranges_version() const { return ranges_version_; }
  [[nodiscard]] const Ranges& ranges() const { return ranges_; }
  // REQUIRES: there are ranges.
  [[nodiscard]] const protocol::TableRange& range_of(Slot slot) const;
  [[nodiscard]] const Members& members() const { return members_; }
  [[nodiscard]] const Member* member(MemberId id) const { return members_.by_id(id); }
  [[nodiscard]] bool in_any_chain(MemberId id) const;  // in force or intended
  // Whether every member that held the slots of a range is gone, and no file may have them [last-copy].
  [[nodiscard]] bool lost(const protocol::TableRange& range) const;
  [[nodiscard]] bool has_lost_slots() const;
  // Whether every member of the range's chain is gone, and one has left a log [memory-before-disk].
  [[nodiscard]] bool needs_crash_seal(const protocol::TableRange& range) const;
  // If the members of all chains were down together and are all gone now, the newest of them; otherwise kNoMember.
  [[nodiscard]] MemberId last_restarted() const;
  [[nodiscard]] Epoch last_epoch() const { return epochs_; }  // the greatest epoch so far

  // Whether the cluster was stopped in order and has no new table yet [orderly-stop]. Members up to stopped_before()
  // registered before the stop.
  [[nodiscard]] bool stopped() const { return stopped_; }
  [[nodiscard]] MemberId stopped_before() const { return stopped_before_; }

  // Counts changes that affect the target: operators' requests, and members that joined or are gone for good.
  [[nodiscard]] uint64_t placement_revision() const { return placement_revision_; }
  // The placement_revision() that the target was computed for.
  [[nodiscard]] uint64_t target_revision() const { return target_revision_; }
  // The target chain of every slot; empty before the first one is computed.
  [[nodiscard]] const std::vector<IntendedRun>& target() const { return target_; }
  [[nodiscard]] uint16_t home_permille() const { return home_permille_; }  // see TargetEntry
  [[nodiscard]] const Reshard& reshard() const { return reshard_; }

  // The placement rules in force, in the order in which they were added [agreed-slot].
  [[nodiscard]] const std::vector<std::string>& rules() const { return rules_; }
  [[nodiscard]] bool has_home() const { return protocol::has_home_rule(rules_); }  // [home-stays]
  [[nodiscard]] bool is_unsharded() const;                                         // [one-slot]
  [[nodiscard]] bool heads_home(MemberId id) const;
  [[nodiscard]] const RulesChange& rules_change() const { return rules_change_; }
  // Call it before each entry from kDeliveryVersion on. Earlier releases count neither setbacks nor done slots.
  void count_setbacks() { counts_setbacks_ = true; }
  // Call it before each entry from kGrowthVersion on. Earlier snapshots have no LastStart.
  void record_starts() { records_starts_ = true; }
  [[nodiscard]] const protocol::KeyMove& key_move() const { return key_move_; }
  [[nodiscard]] bool is_moving_keys() const { return key_move_.phase == protocol::RulesPhase::move; }
  [[nodiscard]] bool holds_keys_back() const {
    return rules_change_.since != 0 && key_move_.phase == protocol::RulesPhase::check;
  }

  // The number of slots whose chain differs from the target, now and when the target was computed.
  [[nodiscard]] uint32_t slots_left() const;
  [[nodiscard]] uint32_t slots_total() const { return slots_total_; }

  // The table as it is sent to nodes and routers.
  [[nodiscard]] protocol::TableMessage table() const;

  void fields(auto& a) {
    a(cluster_id_, generation_, hash_seed_, copies_, lock_prefixes_, settings_, coordinators_, version_,
      ranges_version_, epochs_, next_member_, stopped_, stopped_before_, members_, ranges_, placement_revision_,
      target_revision_, target_, slots_total_, reshard_, rules_, rules_change_);
    if (a.version() >= kGroupsVersion) a(key_move_);
    if (a.version() >= kGrowthVersion) a(home_permille_, last_start_);
  }
  // Beside fields(), for snapshots of earlier formats do not have them.
  void read_later_fields(ByteReader& reader, bool with_stop) {
    reader(place_sizes_);
    if (with_stop) reader(stop_);
  }
  // The fields that snapshots have from format 10 on.
  void write_newest_fields(ByteWriter& writer) const { writer(longest_lease_, last_loss_, stop_.final_saves); }
  void read_newest_fields(ByteReader& reader) { reader(longest_lease_, last_loss_, stop_.final_saves); }
  void read_append_logs(ByteReader& reader) { reader(stop_.append_logs); }  // from format 13 on
  void read_holdouts(ByteReader& reader) { reader(reshard_.holdouts()); }   // from format 15 on
  void read_losses(ByteReader& reader) { reader(losses_); }                 // from format 16 on
  [[nodiscard]] const LossRecord& losses() const { return losses_; }
  [[nodiscard]] const LastLoss& last_loss() const { return last_loss_; }
  [[nodiscard]] const StopNote& stop() const { return stop_; }
  [[nodiscard]] const PlaceSizes& place_sizes() const { return place_sizes_; }

 private:
  void intend(const std::vector<IntendedRun>& runs, bool from_empty, bool planned);
  void seal_after_crash(const std::vector<IntendedRun>& runs, uint32_t random, Millis time);
  void note_loss(uint32_t slots);
  void note_start(bool goes_back);  // in the present version
  void follow_outage();
  void declare_gone(const std::vector<MemberId>& members);
  void give_place(MemberId beginner);
  void restart_after_stop();
  void refresh_states();
  void end_change_when_done();
  void begin_key_move(std::vector<std::string> rules, uint64_t keys);
  void recover_key_move(const protocol::TableMessage& table);
  void note_setback(const std::vector<IntendedRun>& emptied);

  uint64_t cluster_id_ = 0;
  uint64_t generation_ = 0;
  uint64_t hash_seed_ = 0;
  uint32_t copies_ = 0;
  std::vector<std::string> lock_prefixes_;
  SettingsEntry settings_;
  Micros longest_lease_ = 0;
  Roster coordinators_;

  TableVersion version_ = 0;
  TableVersion ranges_version_ = 0;
  Epoch epochs_ = 0;  // the last one given
  MemberId next_member_ = 1;
  bool stopped_ = false;
  MemberId stopped_before_ = kNoMember;
  Members members_;
  Ranges ranges_;

  uint64_t placement_revision_ = 0;
  uint64_t target_revision_ = 0;
  std::vector<IntendedRun> target_;
  uint16_t home_permille_ = 0;
  uint32_t slots_total_ = 0;
  Reshard reshard_;

  std::vector<std::string> rules_;
  RulesChange rules_change_;
  protocol::KeyMove key_move_;
  bool counts_setbacks_ = false;  // it is in no snapshot
  bool records_starts_ = false;   // nor is this
  LastStart last_start_;
  PlaceSizes place_sizes_;
  StopNote stop_;
  LastLoss last_loss_;
  LossRecord losses_;
};

}  // namespace chainring::coordinator
