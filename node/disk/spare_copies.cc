#include "node/disk/spare_copies.h"

namespace chainring::node {
namespace {

// After a crash, a cluster map may list dead members as running. But it then names this node's predecessor, unless the
// chains had gone on without that one before.
bool all_slots_are_served(const DiskSituation& situation) {
  const protocol::TableMessage& table = situation.table.message();
  const auto serves = [&](MemberId id) {
    const protocol::TableMember& member = *situation.table.member(id);
    return member.state == protocol::MemberState::up && (id == situation.self || member.name != situation.node);
  };
  const auto is_served = [&](const protocol::TableRange& range) { return std::ranges::all_of(range.chain, serves); };
  return !table.ranges.empty() && !table.stopped && table.seals.empty() && std::ranges::all_of(table.ranges, is_served);
}

// Whether no chain is changing, and each has as many members as it can have.
bool all_chains_are_whole(const protocol::TableMessage& table) {
  const auto stays = [](const protocol::TableMember& one) { return one.state != protocol::MemberState::gone; };
  const size_t whole = std::min<size_t>(table.copies, std::ranges::count_if(table.members, stays));
  return std::ranges::none_of(table.ranges,
                              [&](const auto& one) { return one.next_epoch != 0 || one.chain.size() < whole; });
}

// A recovery counts as a loss, but empties no slot. It takes the first versions of its generation.
bool is_last_loss_a_recovery(const protocol::TableMessage& table) {
  constexpr TableVersion kVersionsPerGeneration = TableVersion{1} << kGenerationShift;
  constexpr TableVersion kVersionsOfRecovery = 2;
  return table.generation > 1 && table.last_loss % kVersionsPerGeneration <= kVersionsOfRecovery;
}

// Only the map of the loss itself shows which slots restart empty. A node that has skipped a map has to be cautious.
bool may_have_lost_slots(const CopyName& name, const Inventory::Copy& copy, const DiskSituation& situation,
                         bool has_skipped) {
  if (name.kind == CopyName::Kind::sealed && copy.is_used) return false;
  if (copy.is_damaged || (copy.log && !copy.log->report.trouble.empty())) return true;
  if (!copy.log && !copy.is_used) return !situation.may_count(name);
  return std::ranges::any_of(situation.table.message().ranges, [&](const protocol::TableRange& range) {
    if (has_skipped ? ring::contains(range.chain, situation.self) || situation.is_of_chain(name, range)
                    : !range.chain.empty())
      return false;
    const auto overlaps = [&](const protocol::CopyRun& run) {
      return run.first <= range.last && run.last >= range.first;
    };
    if (copy.log) return std::ranges::any_of(copy.log->report.slots, overlaps);
    const auto file = copy.files.lower_bound(range.first - range.first % CopyName::kSlotsPerFile);
    return file != copy.files.end() && *file <= range.last;
  });
}

// Whether the slots of the copy are safe without it.
bool is_spare(const CopyName& name, const Inventory& inventory, const DiskSituation& situation) {
  if (!situation.is_own(name) || situation.may_count(name)) return false;
  const Inventory::Copy& copy = inventory.copies.at(name);
  const protocol::TableMessage& table = situation.table.message();
  if (copy.kept != Inventory::Kept::no && !situation.is_tight) return false;
  if (name.kind != CopyName::Kind::log) return all_slots_are_served(situation);

  const auto is_on = [](const protocol::LogStatus& log) { return log.state != protocol::LogState::off; };
  const bool wants_logs = situation.appendonly || std::ranges::any_of(table.logs, is_on);
  if (all_slots_are_served(situation))
    return !wants_logs || all_chains_have_logs(situation.table) || situation.needs_room_of_old_logs;
  // A start that is cut short again and again must not leave a log each time.
  if (!copy.log || !copy.log->report.trouble.empty() || table.log_start.is_older || table.log_start.is_doubtful)
    return false;
  return std::ranges::all_of(copy.log->report.slots, [&](const protocol::CopyRun& run) {
    return std::distance(inventory.loaded.lower_bound(run.first), inventory.loaded.upper_bound(run.last)) ==
           run.last - run.first + 1;
  });
}

// Until the chains are whole, a spare copy may be all that an operator has after one more failure. So one stays while
// there is room.
bool keeps_one_back(const DiskSituation& situation) {
  return !situation.is_tight && !all_chains_are_whole(situation.table.message());
}

// The one with the most slots is kept back.
std::vector<CopyName> not_kept_back(const Inventory& inventory, const DiskSituation& situation) {
  std::vector<CopyName> spare;
  for (const auto& [name, copy] : inventory.copies) {
    if (is_spare(name, inventory, situation)) spare.push_back(name);
  }
  if (spare.empty() || !keeps_one_back(situation)) return spare;
  spare.erase(std::ranges::max_element(spare, {}, [&](const CopyName& name) {
    const Inventory::Copy& copy = inventory.copies.at(name);
    if (!copy.log) return std::pair(copy.files.size() * CopyName::kSlotsPerFile, copy.is_used ? INT64_MAX : 0);
    size_t slots = 0;
    for (const protocol::CopyRun& run : copy.log->report.slots) slots += run.last - run.first + 1u;
    return std::pair(slots, copy.log->report.ends_at);
  }));
  return spare;
}

}  // namespace

bool chain_has_log(const ring::Table& table, const protocol::TableRange& range, MemberId except) {
  return std::ranges::any_of(range.chain, [&](MemberId id) {
    return id != except && table.member(id)->state == protocol::MemberState::up &&
           log_counts(log_status_of(table.message().logs, id).state);
  });
}

bool all_chains_have_logs(const ring::Table& table) {
  return std::ranges::all_of(table.message().ranges, [&](const auto& range) { return chain_has_log(table, range); });
}

bool has_passing_copies(const Inventory& inventory, const DiskSituation& situation) {
  return std::ranges::any_of(inventory.copies, [&](const auto& one) {
    return situation.is_own(one.first) && (situation.may_count(one.first) || is_spare(one.first, inventory, situation));
  });
}

// A log that stays for its own sake needs the logs that it refers to [log-inherits].
std::vector<CopyName> needless_copies(const Inventory& inventory, const DiskSituation& situation) {
  std::vector<CopyName> names = not_kept_back(inventory, situation);
  std::set<Incarnation> ancestors = situation.ancestors;
  for (const auto& [name, copy] : inventory.copies) {
    if (!copy.log || std::ranges::count(names, name) != 0) continue;
    for (const Incarnation writer : copy.log->ancestors) ancestors.insert(writer);
  }
  std::erase_if(names,
                [&](const CopyName& name) { return name.kind == CopyName::Kind::log && ancestors.contains(name.id); });
  return names;
}

bool removal_needs_survey(const Inventory& inventory, const DiskSituation& situation) {
  return keeps_one_back(situation) || std::ranges::any_of(inventory.copies, [&](const auto& one) {
           return situation.is_own_log(one.first) && !is_spare(one.first, inventory, situation);
         });
}

// All copies were written before a loss that is news to this node.
std::vector<CopyName> keep_after_loss(Inventory& inventory, const DiskSituation& situation, bool has_skipped) {
  using enum Inventory::Kept;
  const protocol::TableMessage& table = situation.table.message();
  if (std::exchange(inventory.known_loss, table.last_loss) >= table.last_loss || is_last_loss_a_recovery(table))
    return {};
  bool keeps_more = false;
  for (auto& [name, copy] : inventory.copies) {
    if (copy.kept != no || !situation.is_own(name) || !may_have_lost_slots(name, copy, situation, has_skipped))
      continue;
    copy.kept = by_this_process;
    keeps_more = true;
  }
  if (!keeps_more) return {};
  inventory.revise_kept_at = 0;
  std::vector<CopyName> given_up;
  for (auto& [name, copy] : inventory.copies) {
    if (copy.kept != by_predecessor) continue;
    copy.kept = no;
    given_up.push_back(name);
  }
  return given_up;
}

}  // namespace chainring::node
