// A member's places in the chains, as tables change them: promises, activations, slots that it leaves, and the members
// that it needs links to [intention-first, stop-promise].
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "node/chain/acknowledgements.h"
#include "node/chain/learner.h"
#include "node/chain/levelling.h"

namespace chainring::node {

class Membership {
 public:
  Membership(ChainObserver& observer, std::vector<SlotState>& slots, DeduplicationTables& senders, Applier& applier,
             Acknowledgements& acknowledgements, CopySource& copies, Learner& learner, Outgoing& out)
      : observer_(observer),
        slots_(slots),
        senders_(senders),
        applier_(applier),
        acknowledgements_(acknowledgements),
        copies_(copies),
        learner_(learner),
        out_(out) {}

  // Applies a table: makes every promise that the table asks for, and activates every epoch that it puts in force. A
  // table that is not newer than the last one is ignored. `self` is the member id of this incarnation, kNoMember when
  // the table does not list it. `lease_number` is NodeLease::number(): it changes when there was a gap between two
  // leases, and is 0 without a lease. While it stays the same, the coordinators have waited for this member's
  // statements [stop-promise]. Returns an error when the table contradicts a promise of this member, which must then
  // end.
  [[nodiscard]] Status apply_table(const ring::Table& table, MemberId self, uint64_t lease_number);
  // Promises, in every slot, an epoch that no table will ever have. From then on this member makes, applies and commits
  // no record, and takes no part of a copy [final-save]. REQUIRES: no table is applied and no statement is sent later.
  void stop_for_good();
  [[nodiscard]] TableVersion table_version() const { return table_version_; }
  [[nodiscard]] const std::vector<protocol::TableRange>& ranges() const { return ranges_; }
  [[nodiscard]] MemberId self() const { return self_; }

  // The statements for the coordinators: one for each promised epoch that is not active yet [stop-promise].
  [[nodiscard]] std::vector<protocol::Stopped> stopped() const;
  // Whether a statement has changed since the last call. It should then be sent at once.
  [[nodiscard]] bool take_stopped_due() { return std::exchange(stopped_due_, false); }
  // A stopped slot has applied another record, or the log holds fewer slots back.
  void repeat_statements() { stopped_due_ = true; }
  // From the coordinator.
  void on_level(const protocol::Level& level);
  [[nodiscard]] const Levelling& levelling() const { return levelling_; }

  // The members to dial: successors, learners and targets of levelling. Sorted.
  [[nodiscard]] const std::vector<MemberId>& wanted_links() const { return wanted_links_; }
  // Whether an acknowledgement, a levelling or a copy waits for `member`. Looks at all slots.
  [[nodiscard]] bool waits_for(MemberId member) const;

 private:
  [[nodiscard]] static Status check_promise(const SlotState& state, const protocol::TableRange& range);
  void follow_keeping(const ring::Table& table);
  void apply_to_slot(Slot slot, const protocol::TableRange& range, MemberId self, bool is_sealed);
  void activate(Slot slot, const protocol::TableRange& range, MemberId self);
  void leave(Slot slot, Epoch in_force, bool keeps);
  void answer_pending(Slot slot, bool committed);
  void add_statement(Slot slot, std::vector<protocol::Stopped>& statements) const;
  void set_learners(Slot slot, const protocol::TableRange& range);
  void refresh_wanted_links();

  ChainObserver& observer_;
  std::vector<SlotState>& slots_;
  DeduplicationTables& senders_;
  Applier& applier_;
  Acknowledgements& acknowledgements_;
  CopySource& copies_;
  Learner& learner_;
  Outgoing& out_;
  TableVersion table_version_ = 0;
  std::vector<protocol::TableRange> ranges_;  // of that table, as `self_` applied it
  MemberId self_ = kNoMember;
  uint64_t lease_number_ = 0;       // when the newest table came
  uint32_t keeps_below_ = 0;        // this member keeps its copy when a chain goes on with fewer members [kept-copy]
  std::vector<std::string> rules_;  // of that table, like the next one
  bool is_leaving_ = false;
  Levelling levelling_{slots_, copies_};
  std::vector<MemberId> wanted_links_;
  bool stopped_due_ = false;
};

}  // namespace chainring::node
