// Which of the copies in a node's directory are removed, and when [old-logs-stay, superseded-logs-go].
#include "base/text.h"
#include "node/disk/append_log.h"
#include "node/disk/disk_copies.h"

namespace chainring::node {
namespace {

// After a crash, a cluster map may list dead members as running. But it then names this node's predecessor, unless the
// chains had gone on without that one before.
bool all_slots_are_served(const NodeView& view) {
  const protocol::TableMessage& table = view.table.message();
  const auto serves = [&](MemberId id) {
    const protocol::TableMember& member = *view.table.member(id);
    return member.state == protocol::MemberState::up && (id == view.self || member.name != view.identity.id);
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

}  // namespace

// Whether some slots may come back from this copy without an operator, now or when they are sealed.
bool DiskCopies::may_count(const CopyName& name) const {
  const auto is_writer = [&](MemberId id) { return view_.table.member(id)->incarnation == name.id; };
  return std::ranges::any_of(view_.table.message().ranges, [&](const protocol::TableRange& range) {
    return is_of_chain(name, range) || std::ranges::any_of(range.next_chain, is_writer);
  });
}

// Whether the slots of the copy are safe without it.
bool DiskCopies::is_spare(const CopyName& name, const Copy& copy) const {
  if (!is_own(name) || may_count(name)) return false;
  const protocol::TableMessage& table = view_.table.message();
  // After a loss, an operator may want to import the keys. A save stays for that until a later start has succeeded.
  const bool is_log = name.kind == CopyName::Kind::log;
  if (last_loss_at_start_ != table.last_loss && (name.kind != CopyName::Kind::sealed || !copy.is_used)) return false;
  if (!is_log) return all_slots_are_served(view_) && (copy.is_used || has_loaded_ || table.last_loss == 0);

  const auto is_on = [](const protocol::LogStatus& log) { return log.state != protocol::LogState::off; };
  const bool wants_logs = view_.settings.flag(Setting::appendonly) || std::ranges::any_of(table.logs, is_on);
  if (all_slots_are_served(view_))
    return !wants_logs || all_chains_have_logs(view_.table) || budget_.needs_room_of_old_logs();
  // A start that is cut short again and again must not leave a log each time.
  if (!copy.survey || !copy.survey->report().trouble.empty() || table.log_start.is_older || table.log_start.is_doubtful)
    return false;
  return std::ranges::all_of(copy.survey->report().slots, [&](const protocol::CopyRun& run) {
    return std::distance(loaded_.lower_bound(run.first), loaded_.upper_bound(run.last)) == run.last - run.first + 1;
  });
}

// Until the chains are whole, a spare copy may be all that an operator has after one more failure. So the one with the
// most slots stays while there is room.
std::vector<CopyName> DiskCopies::needless() const {
  std::vector<CopyName> spare;
  for (const auto& [name, copy] : copies_) {
    if (is_spare(name, copy)) spare.push_back(name);
  }
  if (spare.empty() || budget_.is_tight() || all_chains_are_whole(view_.table.message())) return spare;
  spare.erase(std::ranges::max_element(spare, {}, [&](const CopyName& name) {
    const Copy& copy = copies_.at(name);
    if (!copy.survey) return std::pair(copy.files.size() * CopyName::kSlotsPerFile, copy.is_used ? INT64_MAX : 0);
    size_t slots = 0;
    for (const protocol::CopyRun& run : copy.survey->report().slots) slots += run.last - run.first + 1u;
    return std::pair(slots, copy.survey->report().ends_at);
  }));
  return spare;
}

// The oldest file of a log goes first, so what is left never looks like an earlier state of that log.
void DiskCopies::remove_needless() {
  if (!budget_.is_tight() && !all_chains_are_whole(view_.table.message())) survey();
  for (std::vector<CopyName> names = needless(); !names.empty(); names = needless()) {
    const auto copy = copies_.extract(names.front());
    if (copy.key().kind == CopyName::Kind::log && view_.lease.length() != 0 &&
        !view_.settings.flag(Setting::appendonly))
      log_.warning(
          "appendonly is off, so the append-only logs of earlier processes are removed, and no new one is written");
    for (const uint64_t number : copy.mapped().files) {
      const Status removed = fiber_.run([file = copy.key().file(number)](Disk& disk) { return disk.remove(file); });
      if (!removed.ok() && removed.code() != ErrorCode::not_found)
        log_.warning(concat("an old file could not be removed: ", removed.message()));
    }
  }
}

}  // namespace chainring::node
