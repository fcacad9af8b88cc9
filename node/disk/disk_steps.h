// Decides what a node does next with the copies in its directory (docs/design/persistence.md). DiskCopies does it.
//
// **[reload-stops-early]** A load for catching up [own-disk-first] leaves out the last 100 ms of a log that was not
// closed. After a crash of all nodes, it also stops 100 ms before the chosen log ends. A head that dies under load has
// records that nobody else got, and a copy with one of them would have to be replaced. The node fetches the committed
// ones again.
//
// The node copies a slot instead of loading it if the slot does not fit into maxmemory [whole-copy-fits], if the
// placement rules have changed, or if the disk does not answer for 5 s. It also does so if the last process died while
// it was loading the slot or catching up. So a record that crashes a node does so only once.
//
// Thread-safety: plain values and pure functions.
#pragma once

#include <variant>

#include "node/disk/inventory.h"

namespace chainring::node {

using SealedSlots = std::map<Slot, Epoch>;

namespace disk_step {

struct Idle {};
struct List {};
struct ReviseKeptList {};
struct Survey {
  std::vector<CopyName> logs;
};
struct Load {
  enum class Purpose : uint8_t {
    search,    // the copy is complete, so it needs no choice of the leader [complete-copy]
    start,     // the leader has chosen the log
    catch_up,  // the chains go on without this node [own-disk-first]
  };
  Purpose purpose = Purpose::search;
  CopyName source;
  SealedSlots slots = {};  // the epochs are 0 for a catch-up
  protocol::Cut cut = protocol::kAllRecords;
  Millis until = INT64_MAX;  // later records are left out
};
struct EndSearch {};  // for all seals
struct EndStart {};   // for the leader's latest choice of logs
// These slots do not come from this disk, so the node may ask for them.
struct Skip {
  std::bitset<kSlotCount> slots;
};
struct Remove {
  CopyName copy;
};

}  // namespace disk_step

using DiskStep =
    std::variant<disk_step::Idle, disk_step::List, disk_step::ReviseKeptList, disk_step::Survey, disk_step::Load,
                 disk_step::EndSearch, disk_step::EndStart, disk_step::Skip, disk_step::Remove>;

[[nodiscard]] DiskStep next_step(const Inventory& inventory, const DiskSituation& situation);
// Whether next_step() still asks for what is left of a running load. Otherwise that load has to be cancelled.
[[nodiscard]] bool goes_on(const disk_step::Load& load, const Inventory& inventory, const DiskSituation& situation);

// The slots for which the node has yet to end its search for complete copies.
[[nodiscard]] SealedSlots sought_slots(const Inventory& inventory, const DiskSituation& situation);
// The names of the files of saves that have some of them.
[[nodiscard]] std::set<std::string> sought_files(const Inventory& inventory, const DiskSituation& situation);
// Whether the slot still lacks this node, so that a copy from its disk may be of use.
[[nodiscard]] bool may_catch_up(Slot slot, const DiskSituation& situation);

}  // namespace chainring::node
