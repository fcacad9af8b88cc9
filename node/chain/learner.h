// The receiving side of joining [copy-stream]: the slots of which the table makes this member a learner, and their
// copies. That includes the copies that it keeps while it is to return to their chains [kept-copy].
//
// **[reports-in-batches]** Each `learned` makes the leader plan again. So a learner reports its complete copies when it
// has kSlotsPerReport new ones, when it has all, and with each regular heartbeat.
//
// Pure: messages come out. Thread-safety: none; one owner. All that the constructor takes outlives it.
#pragma once

#include <bitset>
#include <string_view>
#include <utility>
#include <vector>

#include "node/chain/applier.h"
#include "node/chain/outgoing.h"
#include "protocol/wire/messages.h"
#include "ring/table.h"

namespace chainring::node {

class Learner {
 public:
  Learner(std::vector<SlotState>& slots, DeduplicationTables& senders, Applier& applier)
      : slots_(slots), senders_(senders), applier_(applier) {}

  // The slots of which this member has a complete copy as a learner, for the coordinators.
  [[nodiscard]] protocol::Learned learned() const;
  // Whether learned() should be sent at once. Each report makes the leader plan, so complete copies wait until there
  // are kSlotsPerReport of them, or no others are left [reports-in-batches]. Send it with each heartbeat too.
  [[nodiscard]] bool take_learned_due();
  static constexpr size_t kSlotsPerReport = 128;
  [[nodiscard]] bool learns() const { return learning_slots_ > 0; }
  // Whether the newest table has slots that only leaving members hold, and this one is not among them.
  [[nodiscard]] bool rescues() const { return rescues_; }
  // Whether it learns the home, which may fill a node [whole-copy-fits].
  [[nodiscard]] bool learns_home() const { return has_home_ && slots_[protocol::kHomeSlot].learning; }
  // Whether it has the one slot with all keys, so that the slots which it lacks are empty [full-repairs].
  [[nodiscard]] bool lacks_only_empty_slots() const { return lacks_only_empty_slots_; }

  // Asks the sources for the slots that this member is to learn. Call it with every heartbeat, and on a new link.
  void ask() { asks_ = learns(); }

  // Sets whether there is memory for the slots that this member is to learn. While there is not enough, the sources are
  // told to wait and the partial copies are deleted, so that copies never bring a member near its limit. Slots in a
  // barrier keep what they have, since this member has stated it to the coordinators [stop-promise].
  enum class Room : uint8_t {
    enough,
    for_complete,  // copies that are complete stay, and can join their chains
    none,          // these are deleted, too
  };
  void set_room(Room room);
  [[nodiscard]] bool has_room() const { return room_ == Room::enough; }

  // The database has the slot from a file. It stays while the table has this sealed epoch.
  // `written_in` is the epoch of its last record, if the file tells it.
  void take_loaded(Slot slot, Epoch epoch, const protocol::SlotSummary& summary,
                   std::optional<Epoch> written_in = std::nullopt);
  // The slots that may still come from the log of an earlier process. This member does not ask for them, and leaves
  // their keys alone [own-disk-first]. REQUIRES: a slot is added only before the first cluster map names this member,
  // and is removed before a chain or an intended chain does.
  [[nodiscard]] std::bitset<kSlotCount>& on_disk() { return on_disk_; }
  // The database has such a slot now. It becomes a kept copy.
  void take_reloaded(Slot slot, const protocol::SlotSummary& summary, Epoch written_in);
  // Deletes what this node has of a sealed slot, so that it can be loaded from a file.
  void drop_loaded(Slot slot);

  // Whether this member is to return to some chains.
  [[nodiscard]] bool returns() const { return returning_slots_ > 0; }
  // The kept copies, for the coordinators. It leaves out those that are as a log had them, because that log tells their
  // age better. Looks at all slots while returns().
  [[nodiscard]] std::vector<protocol::LearnedRun> kept() const;
  // Whether some kept copy has not caught up.
  [[nodiscard]] bool has_outdated() const { return returns() && outdated_.any(); }
  // The one of them that is needed last. REQUIRES: has_outdated().
  [[nodiscard]] Slot last_outdated() const;
  // Deletes such a copy, to free its memory.
  void drop_outdated(Slot slot);
  // How many slots have caught up from a backlog, and how many were copied, since the start.
  [[nodiscard]] uint64_t slots_caught_up() const { return slots_caught_up_; }
  [[nodiscard]] uint64_t slots_copied() const { return slots_copied_; }

  // ---- for Chains

  // Applies the table `version`, which has these ranges; learn() and stop() follow for single slots.
  void follow(const ring::Table& table, MemberId self);
  // Begins to learn the slot from this source, or goes on.
  void learn(Slot slot, MemberId source, Epoch epoch);
  // This member has joined the chain, or is not going to.
  void stop(Slot slot);
  // The chain of `left_in` goes on without this member, which keeps its copy.
  void keep(Slot slot, Epoch left_in);
  // Stops learning the slot for now. Only a kept copy stays.
  void pause(Slot slot);
  // An operator has chosen the kept copy of a sealed slot, so it counts as loaded [serve-older].
  void take_kept(Slot slot, Epoch sealed);
  [[nodiscard]] Status on_catch_up(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_copy_part(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_copy_end(MemberId from, std::string_view payload);
  void send(Outgoing& out);

 private:
  template <class Visit>
  void for_each_slot(Visit&& visit) const;
  template <class Message>
  [[nodiscard]] SlotState* state_for(MemberId from, const Message& message);
  void reset(Slot slot);
  void stop_following(Slot slot);
  void restore(Slot slot, const protocol::SlotSummary& summary, Epoch written_in);
  void complete(Slot slot);

  std::vector<SlotState>& slots_;
  DeduplicationTables& senders_;
  Applier& applier_;
  std::vector<protocol::SlotRange> ranges_;  // that the newest table gives to this member as a learner
  TableVersion table_version_ = 0;
  size_t learning_slots_ = 0;
  size_t returning_slots_ = 0;
  std::bitset<kSlotCount> outdated_;
  std::bitset<kSlotCount> on_disk_;
  uint64_t slots_caught_up_ = 0;
  uint64_t slots_copied_ = 0;
  uint64_t learned_keys_ = 0;  // since the start
  uint64_t learned_bytes_ = 0;
  size_t unreported_slots_ = 0;  // that have become complete since a report was last due
  size_t awaited_slots_ = 0;     // that were incomplete then
  bool learned_due_ = false;
  bool asks_ = false;
  bool rescues_ = false;
  bool has_home_ = false;
  bool lacks_only_empty_slots_ = false;
  Room room_ = Room::enough;
};

}  // namespace chainring::node
