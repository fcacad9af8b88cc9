#include "coordinator/ring/barrier.h"

#include <algorithm>

#include "ring/table.h"

namespace chainring::coordinator {
namespace {

// Requested from one donor at once; the rest follows when these have arrived.
constexpr size_t kLevelItemsMax = 4 * kSlotCount;

}  // namespace

Barrier::OpenRange Barrier::opened(const protocol::TableRange& range) {
  OpenRange open;
  open.range = range;
  open.participants = range.chain;
  for (const MemberId member : range.next_chain) {
    if (!ring::contains(range.chain, member)) open.participants.push_back(member);
  }
  open.slot_progress.resize(open.participants.size() * slot_count(range));
  return open;
}

void Barrier::keep_numbers(const OpenRange& from, OpenRange& to) const {
  const Slot first = std::max(from.range.first, to.range.first);
  const Slot last = std::min(from.range.last, to.range.last);
  for (size_t p = 0; p < to.participants.size(); ++p) {
    const auto known = std::find(from.participants.begin(), from.participants.end(), to.participants[p]);
    if (known == from.participants.end()) continue;
    const SlotProgress* source = from.of(static_cast<size_t>(known - from.participants.begin()));
    std::copy(source + (first - from.range.first), source + (last - from.range.first) + 1,
              to.of(p) + (first - to.range.first));
  }
}

std::vector<Barrier::OpenRange>::iterator Barrier::first_reaching(Slot slot) {
  return std::lower_bound(ranges_.begin(), ranges_.end(), slot,
                          [](const OpenRange& open, Slot wanted) { return open.range.last < wanted; });
}

void Barrier::follow(const Ranges& table) {
  std::vector<OpenRange> now_open;
  for (const protocol::TableRange& range : table) {
    if (range.next_epoch == 0) continue;
    OpenRange open = opened(range);
    for (auto before = first_reaching(range.first); before != ranges_.end() && before->range.first <= range.last;
         ++before) {
      if (before->range.next_epoch == range.next_epoch) keep_numbers(*before, open);
    }
    now_open.push_back(std::move(open));
  }
  ranges_ = std::move(now_open);
  const auto is_over = [&](Epoch epoch) {
    return std::none_of(ranges_.begin(), ranges_.end(),
                        [&](const OpenRange& open) { return open.range.next_epoch == epoch; });
  };
  std::erase_if(asked_, [&](const auto& entry) { return is_over(entry.first); });
  std::erase_if(settled_, is_over);
}

Barrier::Barrier(Micros repeat_us, const Ranges& inherited) : repeat_us_(repeat_us) {
  follow(inherited);
  for (const OpenRange& open : ranges_) {
    asked_[open.range.next_epoch].donors.insert(open.participants.begin(), open.participants.end());
  }
}

void Barrier::on_stopped(const protocol::Stopped& statement) {
  for (const protocol::StoppedRun& run : statement.runs) {
    if (run.applied.empty() || run.first + run.applied.size() > kSlotCount) continue;
    const Slot run_last = static_cast<Slot>(run.first + run.applied.size() - 1);
    for (auto open = first_reaching(run.first); open != ranges_.end() && open->range.first <= run_last; ++open) {
      if (open->range.next_epoch != statement.epoch) continue;
      const auto at = std::find(open->participants.begin(), open->participants.end(), statement.member);
      if (at == open->participants.end()) continue;
      const Slot first = std::max(run.first, open->range.first);
      const Slot last = std::min(run_last, open->range.last);
      SlotProgress* standing =
          open->of(static_cast<size_t>(at - open->participants.begin())) + (first - open->range.first);
      for (uint32_t slot = first; slot <= last; ++slot) (standing++)->number = run.applied[slot - run.first];
    }
  }
}

// Whether every member of the old chain has stated a number for every slot or has lapsed. At least one of them must
// have stated, unless there is no old chain.
bool Barrier::old_chain_has_stopped(const OpenRange& open, const std::vector<bool>& has_lapsed) {
  const size_t slots = slot_count(open.range);
  const size_t old_members = open.range.chain.size();
  bool somebody = old_members == 0;
  for (size_t p = 0; p < old_members; ++p) {
    const bool stated =
        std::all_of(open.of(p), open.of(p) + slots, [](const SlotProgress& one) { return one.stated(); });
    if (!stated && !has_lapsed[p]) return false;
    somebody = somebody || stated;
  }
  return somebody;
}

// The number to reach is the highest one stated by a live participant. That is sufficient: every member of the old
// chain has applied all committed records, so any member that stated has them. Only when no member of the old chain is
// left must the number be as high as the highest that any of them ever stated. Returns whether the new chain has
// reached it.
bool Barrier::has_reached_level(OpenRange& open, const std::vector<bool>& has_lapsed, Progress& progress) {
  const size_t slots = slot_count(open.range);
  const size_t old_members = open.range.chain.size();
  std::vector<size_t> next(open.range.next_chain.size());
  for (size_t i = 0; i < next.size(); ++i) {
    const auto at = std::find(open.participants.begin(), open.participants.end(), open.range.next_chain[i]);
    next[i] = static_cast<size_t>(at - open.participants.begin());
  }
  bool ready = true;
  for (size_t s = 0; s < slots; ++s) {
    Sequence reach = 0, committed_at_most = 0;
    size_t highest = open.participants.size();
    bool old_one_left = old_members == 0;
    for (size_t p = 0; p < open.participants.size(); ++p) {
      if (!open.of(p)[s].stated()) continue;
      const Sequence number = open.of(p)[s].number;
      if (p < old_members) committed_at_most = std::max(committed_at_most, number);
      if (has_lapsed[p]) continue;
      old_one_left = old_one_left || p < old_members;
      if (highest == open.participants.size() || number > reach) {
        reach = number;
        highest = p;
      }
    }
    if (highest == open.participants.size() || (!old_one_left && reach < committed_at_most)) {
      ready = false;
      continue;
    }
    for (const size_t p : next) {
      const Sequence number = open.of(p)[s].number;
      if (number == reach) continue;
      ready = false;
      if (!open.of(p)[s].stated() || number > reach) continue;
      const size_t donor = p < old_members ? highest : donor_to_new(open, has_lapsed, s, number, highest);
      request_records(open, s, p, donor, progress);
    }
  }
  return ready;
}

// The donor of records above `number` to a member that is new in the chain. A member of the old chain lacks only
// uncommitted records, and the participant with the highest number still keeps those. A new member may lack records
// that are committed at the head already, and then only the tail keeps them.
size_t Barrier::donor_to_new(const OpenRange& open, const std::vector<bool>& has_lapsed, size_t s, Sequence number,
                             size_t highest) {
  for (size_t p = open.range.chain.size(); p-- > 0;) {
    const SlotProgress& standing = open.of(p)[s];
    if (standing.stated() && !has_lapsed[p] && standing.number > number) return p;
  }
  return highest;
}

// Each record is requested once: a donor that has the request delivers, and sends again when its link breaks. Only the
// request itself can be lost.
void Barrier::request_records(OpenRange& open, size_t s, size_t target, size_t donor, Progress& progress) {
  progress.waits = true;
  SlotProgress& standing = open.of(target)[s];
  const Sequence through = open.of(donor)[s].number;
  const MemberId member = open.participants[donor];
  const bool asked = standing.donor == member && !progress.again;
  if (asked && standing.through >= through) return;
  protocol::Level& level = progress.levels[member];
  if (level.items.size() == kLevelItemsMax) return;
  const Sequence after = asked ? std::max(standing.number, standing.through) : standing.number;
  level.items.push_back({static_cast<Slot>(open.range.first + s), open.participants[target], after, through});
  standing.donor = member;
  standing.through = through;
}

// The progress of each open epoch. Epochs in settled_ are not looked at.
std::map<Epoch, Barrier::Progress> Barrier::check_epochs(Micros now, const Lapsed& lapsed) {
  std::map<Epoch, Progress> epochs;
  for (OpenRange& open : ranges_) {
    const Epoch epoch = open.range.next_epoch;
    Progress& progress = epochs[epoch];
    open.stands_still = false;
    if (settled_.contains(epoch)) continue;
    const auto asked = asked_.find(epoch);
    progress.again = asked != asked_.end() && asked->second.at && now - *asked->second.at >= repeat_us_;
    std::vector<bool> has_lapsed;
    for (const MemberId member : open.participants) {
      has_lapsed.push_back(lapsed(member));
      if (has_lapsed.back() && asked != asked_.end() && asked->second.donors.contains(member)) {
        progress.has_lost_donor = true;
      }
    }
    const bool ready = old_chain_has_stopped(open, has_lapsed) && has_reached_level(open, has_lapsed, progress);
    const auto holders_end = has_lapsed.begin() + static_cast<ptrdiff_t>(basis(open.range).size());
    const bool deserted = std::all_of(has_lapsed.begin(), holders_end, [](bool quiet) { return quiet; });
    open.stands_still = deserted && !ready;
    progress.ready = progress.ready && ready;
    (open.stands_still ? progress.some_stand_still : progress.some_can_go_on) = true;
  }
  return epochs;
}

void Barrier::request_levels(Micros now, Epoch epoch, Progress& progress, Advice& advice) {
  if (!progress.waits) return;
  Asked& asked = asked_[epoch];
  if (!asked.at || progress.again) asked.at = now;
  repeat_at_ = std::min(repeat_at_, *asked.at + repeat_us_);
  for (auto& [donor, level] : progress.levels) {
    level.epoch = epoch;
    asked.donors.insert(donor);
    advice.levels.emplace_back(donor, std::move(level));
  }
}

Barrier::Advice Barrier::advance(Micros now, const Lapsed& lapsed) {
  std::map<Epoch, Progress> epochs = check_epochs(now, lapsed);
  Advice advice;
  repeat_at_ = kNever;
  for (auto& [epoch, progress] : epochs) {
    if (progress.must_be_renewed()) continue;
    if (progress.ready) {
      advice.activate.push_back(epoch);
      settled_.insert(epoch);
    }
    request_levels(now, epoch, progress, advice);
  }
  for (const OpenRange& open : ranges_) {
    const Progress& progress = epochs.at(open.range.next_epoch);
    if (!progress.must_be_renewed() || (open.stands_still && !progress.has_lost_donor)) continue;
    append_run(advice.renew, open.range.first, open.range.last, open.range.next_chain);
  }
  return advice;
}

}  // namespace chainring::coordinator
