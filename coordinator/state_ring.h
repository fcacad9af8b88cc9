// The replicated state of the ring: members, operators' requests, the target that follows from them, the table in
// force, intended changes, epochs and versions [new-incarnation, intention-first, one-barrier, last-copy,
// orderly-stop].
//
// Pure and deterministic: the same entries in the same order give the same state on every coordinator.
// Thread-safety: none; one owner. Lifetime: references into it are valid until the next apply() or assignment.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "coordinator/entries.h"
#include "coordinator/ranges.h"
#include "coordinator/roster.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

inline constexpr size_t kMembersMax = 4096;  // members that are not gone; further nodes are not registered
// Kept although no chain names them, so that they are refused when they return.
inline constexpr size_t kGoneMembersMax = 64;
inline constexpr size_t kChangeTextBytesMax = 4096;  // of the description of a change; the oldest parts are dropped

// Table versions and epochs of a recovered generation begin at generation << this, above all earlier generations. Those
// of the first generation begin at 1 [next-generation].
inline constexpr int kGenerationShift = 40;

struct Member {
  protocol::TableMember listed;
  // The version of the last intention that named it; it gets no lease before it has obeyed that [lease-grant].
  TableVersion must_obey = 0;
  bool placed = false;  // it is to have slots; other members are registered and idle
  // Removed from the target because it is absent for too long; it gets its place back when it returns.
  bool dropped_from_target = false;
  bool draining = false;           // it was asked to end; others take over its slots as soon as they can
  bool evacuated = false;          // the target was computed without it, because slots would be lost with it
  bool weight_overridden = false;  // its weight was set by an operator, not by its node
  bool missed_stop = false;        // it was absent when the orderly stop was recorded, so its end is not waited for
  std::optional<Millis> absent_since = {};  // in lock time; not known at first in a recovered generation
  template <class A>
  void fields(A& a) {
    a(listed, must_obey, placed, dropped_from_target, draining, evacuated, weight_overridden, missed_stop,
      absent_since);
  }
  [[nodiscard]] bool gone() const { return listed.state == protocol::MemberState::gone; }
  // Whether it is to have slots and is neither absent for too long, nor about to end, nor gone.
  [[nodiscard]] bool in_target() const { return placed && !dropped_from_target && !draining && !gone(); }
};

// How many slots a node had in its place, by its name. A later incarnation may take as many again into the last of its
// memory (protocol::CopyRoom). More than the target gives to a node that is up do not count, nor do slots that it has
// not had yet.
struct PlaceSize {
  std::string name;
  uint32_t slots = 0;
  template <class A>
  void fields(A& a) {
    a(name, slots);
  }
};

// The unfinished change of the ring that operators asked for.
struct RingChange {
  struct Undo {
    std::string name;
    bool placed = false;
    bool weight_overridden = false;
    uint32_t weight = 0;
    template <class A>
    void fields(A& a) {
      a(name, placed, weight_overridden, weight);
    }
  };
  std::string text;          // "add n4, weight n1 200"; the latest parts when there are very many; empty: no change
  std::vector<Undo> undo;    // the earlier state of the nodes that it names
  uint32_t undo_copies = 0;  // the earlier copies; 0: the change itself undoes another one
  template <class A>
  void fields(A& a) {
    a(text, undo, undo_copies);
  }
};

// The change of the placement rules that is under way.
struct RulesChange {
  TableVersion since = 0;  // the version at which it began; 0: there is none
  std::vector<std::string> next;
  template <class A>
  void fields(A& a) {
    a(since, next);
  }
};

class RingState {
 public:
  // Each call increases the version when it changes anything in the table.
  void apply(const FoundEntry& entry);
  void apply(const RecoverEntry& entry);  // state_recover.cc
  void apply(const SettingsEntry& entry);
  void apply(const RegisterEntry& entry);
  void apply(const MemberStatesEntry& entry);
  void apply(const IntentionEntry& entry);
  void apply(const ActivationEntry& entry);
  void apply(const ShutdownEntry& entry);
  void apply(const CoordinatorsEntry& entry);
  void apply(const StopLapsedEntry& entry);
  void apply(const ReshardEntry& entry);  // state_reshard.cc, as the next two
  void apply(const TargetEntry& entry);
  void apply(const GoalsEntry& entry);
  void apply(const ServeEmptyEntry& entry);  // state_lost.cc
  void apply(const RulesEntry& entry);       // state_rules.cc, as the next one
  void apply(const RulesOutcomeEntry& entry);

  // Whether the request is allowed; the error says why not, and what to do.
  [[nodiscard]] Status check(const ReshardEntry& entry) const;
  [[nodiscard]] Status check(const ServeEmptyEntry& entry) const;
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
  [[nodiscard]] const Roster& coordinators() const { return coordinators_; }

  [[nodiscard]] TableVersion version() const { return version_; }
  // The version at which chains or intentions last changed, or at which the cluster was stopped: afterwards an entry
  // that begins slots empty has another meaning.
  [[nodiscard]] TableVersion ranges_version() const { return ranges_version_; }
  [[nodiscard]] const Ranges& ranges() const { return ranges_; }
  // REQUIRES: there are ranges.
  [[nodiscard]] const protocol::TableRange& range_of(Slot slot) const;
  [[nodiscard]] const std::vector<Member>& members() const { return members_; }  // by ascending id
  [[nodiscard]] const Member* member(MemberId id) const;                         // nullptr when not listed
  [[nodiscard]] const Member* find(Incarnation incarnation) const;
  // Whether a later incarnation of the same name has registered.
  [[nodiscard]] bool superseded(const Member& member) const;
  [[nodiscard]] bool in_any_chain(MemberId id) const;  // in force or intended
  // Whether every member that held the slots of a range is gone [last-copy].
  [[nodiscard]] bool lost(const protocol::TableRange& range) const;
  [[nodiscard]] Epoch last_epoch() const { return epochs_; }  // the greatest epoch so far
  // The newest incarnation of the name that is not gone; nullptr: none.
  [[nodiscard]] const Member* newest(std::string_view name) const;
  [[nodiscard]] bool full() const;  // no further member can register

  // Whether the cluster was stopped in order and has no new table yet [orderly-stop]. Members up to stopped_before()
  // registered before the stop.
  [[nodiscard]] bool stopped() const { return stopped_; }
  [[nodiscard]] MemberId stopped_before() const { return stopped_before_; }
  [[nodiscard]] uint32_t place_size(std::string_view name) const;  // PlaceSize::slots
  // The number of nodes that are to have slots, without those that are struck from the target.
  [[nodiscard]] size_t placed_count() const;

  // Counts changes that affect the target: operators' requests, and members that joined or are gone for good.
  [[nodiscard]] uint64_t placement_revision() const { return placement_revision_; }
  // The placement_revision() that the target was computed for.
  [[nodiscard]] uint64_t target_revision() const { return target_revision_; }
  // The target chain of every slot; empty before the first one is computed.
  [[nodiscard]] const std::vector<IntendedRun>& target() const { return target_; }
  [[nodiscard]] bool paused() const { return paused_; }
  [[nodiscard]] const RingChange& change() const { return change_; }

  // The placement rules in force, in the order in which they were added [agreed-slot].
  [[nodiscard]] const std::vector<std::string>& rules() const { return rules_; }
  [[nodiscard]] const RulesChange& rules_change() const { return rules_change_; }

  // The number of slots whose chain differs from the target, now and when the target was computed.
  [[nodiscard]] uint32_t slots_left() const;
  [[nodiscard]] uint32_t slots_total() const { return slots_total_; }

  // The table as it is sent to nodes and routers.
  [[nodiscard]] protocol::TableMessage table() const;

  template <class A>
  void fields(A& a) {
    a(cluster_id_, generation_, hash_seed_, copies_, lock_prefixes_, settings_, coordinators_, version_,
      ranges_version_, epochs_, next_member_, stopped_, stopped_before_, members_, ranges_, placement_revision_,
      target_revision_, target_, slots_total_, paused_, change_, rules_, rules_change_);
  }
  // Beside fields(), for snapshots of earlier formats do not have them.
  [[nodiscard]] std::vector<PlaceSize>& place_sizes() { return place_sizes_; }
  [[nodiscard]] const std::vector<PlaceSize>& place_sizes() const { return place_sizes_; }

 private:
  Member* mutable_member(MemberId id);
  Member* mutable_newest(std::string_view name);
  [[nodiscard]] bool well_formed(const std::vector<IntendedRun>& runs, bool may_be_empty) const;
  void intend(const std::vector<IntendedRun>& runs, bool from_empty, bool planned);
  void give_place(MemberId beginner);
  void restart_after_stop();
  void forget_gone();
  bool refresh_states();
  void measure_places(const std::map<MemberId, uint32_t>& held);
  void inherit_place(Member& member);
  [[nodiscard]] bool is_named(MemberId id) const;  // in any range, including goals
  [[nodiscard]] bool holds_alone(const Member& leaving) const;
  void evacuate_leaving();
  void begin_change(const ReshardEntry& entry);
  void undo_change();
  void end_change_when_done();

  uint64_t cluster_id_ = 0;
  uint64_t generation_ = 0;
  uint64_t hash_seed_ = 0;
  uint32_t copies_ = 0;
  std::vector<std::string> lock_prefixes_;
  SettingsEntry settings_;
  Roster coordinators_;

  TableVersion version_ = 0;
  TableVersion ranges_version_ = 0;
  Epoch epochs_ = 0;  // the last one given
  MemberId next_member_ = 1;
  bool stopped_ = false;
  MemberId stopped_before_ = kNoMember;
  std::vector<Member> members_;
  Ranges ranges_;

  uint64_t placement_revision_ = 0;
  uint64_t target_revision_ = 0;
  std::vector<IntendedRun> target_;
  uint32_t slots_total_ = 0;
  bool paused_ = false;
  RingChange change_;

  std::vector<std::string> rules_;
  RulesChange rules_change_;
  std::vector<PlaceSize> place_sizes_;  // by ascending name
};

}  // namespace chainring::coordinator
