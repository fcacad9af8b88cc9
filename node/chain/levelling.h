// Records that the coordinators ask this member to send to another one, which has applied fewer, under an epoch that is
// intended [stop-promise].
//
// Pure. Thread-safety: none; one owner. Slots and copies are not owned and outlive it.
#pragma once

#include <map>
#include <vector>

#include "node/chain/copy_source.h"
#include "node/chain/slot_state.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class Levelling {
 public:
  Levelling(const std::vector<SlotState>& slots, const CopySource& copies) : slots_(slots), copies_(copies) {}

  // From the coordinator. Returns whether there is a new member to link to.
  [[nodiscard]] bool on_level(const protocol::Level& level, Outgoing& out);
  // The link to the member is new: sends all again.
  void link_up(MemberId member, Outgoing& out) const;
  // Forgets what was asked for under epochs that the table does not intend any more.
  void follow(const std::vector<protocol::TableRange>& ranges);

  [[nodiscard]] bool sends_to(MemberId member) const;
  template <class Visit>
  void for_each_target(Visit&& visit) const {
    for (const Task& task : tasks_) visit(task.to);
  }

 private:
  struct Span {
    Sequence after = 0, through = 0;  // all records that were asked for
    Sequence sent = 0;                // the last one sent on the present link
  };
  struct Task {
    MemberId to = kNoMember;
    Epoch epoch = 0;
    std::map<Slot, Span> slots;
  };

  void send(const Task& task, Slot slot, Sequence after, Sequence through, Outgoing& out) const;

  const std::vector<SlotState>& slots_;
  const CopySource& copies_;
  std::vector<Task> tasks_;
};

}  // namespace chainring::node
