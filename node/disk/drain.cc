#include "node/disk/drain.h"

#include <algorithm>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::node {
namespace {

// How long a node that was asked to end waits for others who could take over its slots, such as one that is being
// started again. When the whole cluster is stopped, nobody comes.
constexpr Micros kWaitForOthers = 5 * kMicrosPerSecond;
// A node goes on beyond drain-timeout-ms until it has copied nothing for so long.
constexpr Micros kDrainGoesOn = 5 * kMicrosPerSecond;
// When all nodes are asked to end within this time, none has given its copies up, and all of them save.
constexpr Micros kWholeClusterWithin = 2 * kMicrosPerSecond;
// For each step of the coordinators, before the saving and after it.
constexpr Micros kWaitForSeal = 10 * kMicrosPerSecond;
// How long a stopping node waits for a lease, unless a lease is longer. That outlasts an election, and leaves most of a
// service manager's grace period for the final save.
constexpr Micros kWaitForLeader = 2 * kMicrosPerSecond;
constexpr Micros kLongSaveWarningEvery = 3600 * kMicrosPerSecond;

}  // namespace

void Drain::warn_of_long_save() {
  const int64_t grace = view_.settings.number(Setting::stop_within);
  if (grace == 0 || view_.now.mono < warn_at_ || !saver_.saves()) return;
  const Micros takes = time_to_save(view_.settings, saver_.bytes_to_save());
  if (fits_stop_within(view_.settings, takes)) return;
  warn_at_ = view_.now.mono + kLongSaveWarningEvery;
  log_.warning(concat("saving the data of this node may take ", duration_text(takes), ", which is too long for ",
                      "stop-within (", grace, " s). If all nodes are stopped together, they may be killed before they ",
                      "have saved their keys. Raise the grace period and stop-within, or add nodes"));
}

// Returns 0 if the node has nothing left to save.
Micros Drain::save_takes() const {
  if (!saver_.saves() || saver_.has_saved_all()) return 0;
  return time_to_save(view_.settings, saver_.bytes_to_save());
}

// Slots that are handed over leave more time for the others, and writes leave less.
void Drain::update_schedule() { schedule_ = schedule_stop(view_.settings, asked_at_, save_takes()); }

void Drain::begin() {
  const Micros now = view_.now.mono;
  asked_at_ = now;
  update_schedule();
  const Millis timeout = view_.settings.number(Setting::drain_timeout_ms);
  drained_by_ = now + timeout * kMicrosPerMilli;
  leaves_at_ = now + (saver_.saves() ? std::min(kWholeClusterWithin, timeout * kMicrosPerMilli / 4) : 0);
  leaves_at_ = std::min(leaves_at_, schedule_.leave_by);
  drain_sent_ = store_.chains().copies().bytes_sent();
  if (timeout != 0 && store_.chains().copies().any()) copying_until_ = now + kDrainGoesOn;
  if (is_in_a_chain() && !view_.table.message().stopped)
    log_.info("stopping: handing the slots over to other nodes first");
}

Micros Drain::handover_ends_at() const {
  return std::min({std::max(drained_by_, copying_until_), alone_until_, schedule_.seal_by});
}

// The files wake the node while they are being written.
Micros Drain::next_tick() const {
  if (saver_.is_saving() || saver_.is_final()) return kNever;
  return std::min({saving_until_ != 0 ? saving_until_ : handover_ends_at(), leader_due_by_, schedule_.save_by});
}

Drain::Step Drain::update() {
  if (saver_.is_final()) return saver_.is_saving() ? Step::go_on : Step::exit;
  if (!is_in_a_chain()) return saver_.may_retry() ? Step::final_save : Step::exit;
  update_schedule();
  if (saver_.saves() && has_no_leader() && !saver_.is_saving()) return Step::final_save;
  if (saving_until_ == 0 && !view_.table.message().saves) {
    if (is_handing_over()) return Step::go_on;
    if (!saver_.saves() || !view_.serving()) return give_up();
  }
  return awaits_seal() ? Step::go_on : give_up();
}

// Others in its chains do without this node at once. What is left in the end are slots of which it has the only copy.
bool Drain::is_handing_over() {
  const Micros now = view_.now.mono;
  const uint64_t sent = store_.chains().copies().bytes_sent();
  if (std::exchange(drain_sent_, sent) != sent) copying_until_ = now + kDrainGoesOn;
  alone_until_ = anyone_takes_over() ? kNever : std::min(alone_until_, now + kWaitForOthers);
  return now < handover_ends_at();
}

bool Drain::awaits_seal() {
  const bool gets_on = std::exchange(table_seen_, view_.table.version()) != view_.table.version();
  if (gets_on || saver_.is_saving()) saving_until_ = view_.now.mono + kWaitForSeal;
  // A save that has begun is never abandoned.
  return saver_.is_saving() || view_.now.mono < std::min(saving_until_, schedule_.save_by);
}

bool Drain::has_no_leader() {
  const Micros patience = std::max(kWaitForLeader, view_.lease_length());
  leader_due_by_ = view_.serving() ? kNever : std::min(leader_due_by_, view_.now.mono + patience);
  return view_.now.mono >= leader_due_by_;
}

// Chains still name this node, and waiting will not change that.
Drain::Step Drain::give_up() const {
  if (saver_.saves()) return Step::final_save;
  if (saving_until_ == 0 && view_.settings.number(Setting::drain_timeout_ms) != 0 && has_keys_alone()) {
    log_.warning(view_.now.mono < alone_until_
                     ? "the slots could not be handed over in time; keys without another copy are lost"
                     : "no other node can take over the slots; keys without another copy are lost");
  }
  return Step::exit;
}

// Whether this node is in a chain that is in force or intended, unless the table shows that it has saved that.
bool Drain::is_in_a_chain() const {
  const protocol::TableMessage& table = view_.table.message();
  if (view_.self == kNoMember || (table.stopped && !table.saves)) return false;
  return std::ranges::any_of(table.ranges, [&](const protocol::TableRange& range) {
    if (!ring::names(range, view_.self)) return false;
    const protocol::Seal* const seal = protocol::seal_of(table.seals, range);
    if (seal == nullptr || seal->outcome_of(view_.self) == nullptr) return true;
    return range.next_epoch != seal->held && ring::contains(range.next_chain, view_.self);
  });
}

// Whether this is another node, and the table shows it running and not about to end.
bool Drain::stays(MemberId id) const {
  const protocol::MemberState state = view_.table.member(id)->state;
  return id != view_.self && (state == protocol::MemberState::up || state == protocol::MemberState::joining);
}

// Whether another node stays, and there may be a leader who could give it the slots.
bool Drain::anyone_takes_over() const {
  if (!view_.serving() && coordinator_.none_runs()) return false;
  return std::ranges::any_of(view_.table.message().members,
                             [this](const protocol::TableMember& member) { return stays(member.id); });
}

// Whether this node has keys in a slot whose chain has no member that stays.
bool Drain::has_keys_alone() const {
  std::vector<protocol::SlotRange> slots;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    const bool others_stay = std::ranges::any_of(range.chain, [this](MemberId id) { return stays(id); });
    if (ring::contains(range.chain, view_.self) && !others_stay) slots.push_back({range.first, range.last});
  }
  return store_.count_keys(slots) > 0;
}

}  // namespace chainring::node
