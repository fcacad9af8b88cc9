#include "coordinator/state/append_logs.h"

namespace chainring::coordinator {
namespace {

MemberId member_of_note(const AppendLogNote& note) { return note.status.member; }

}  // namespace

const AppendLogNote* AppendLogs::of(MemberId member) const {
  const auto at = std::ranges::lower_bound(notes_, member, {}, member_of_note);
  return at == notes_.end() || at->status.member != member ? nullptr : &*at;
}

protocol::LogState AppendLogs::state_of(MemberId member) const {
  const AppendLogNote* const note = of(member);
  return note == nullptr ? protocol::LogState::off : note->status.state;
}

bool AppendLogs::any_of(const std::vector<MemberId>& chain) const {
  return std::ranges::any_of(chain, [this](MemberId id) { return state_of(id) != protocol::LogState::off; });
}

bool AppendLogs::all_behind(const std::vector<MemberId>& chain) const {
  return std::ranges::all_of(chain, [this](MemberId id) { return state_of(id) == protocol::LogState::behind; });
}

bool AppendLogs::may_be_older(const std::vector<MemberId>& chain) const {
  const auto is_allowed = [this](MemberId id) { return of(id) == nullptr || of(id)->may_be_older; };
  return any_of(chain) && std::ranges::all_of(chain, is_allowed);
}

// A log that begins to count must not be mistaken for its own state before that, so its whole length is demanded.
bool AppendLogs::apply(const LogStateEntry& entry, const Members& members, const Ranges& ranges) {
  std::erase_if(notes_, [&](const AppendLogNote& note) {
    const Member* const member = members.by_id(note.status.member);
    return member == nullptr || (member->gone() && !is_named(ranges, note.status.member));
  });
  const MemberId id = entry.status.member;
  AppendLogNote* note = find(id);
  if (members.by_id(id) == nullptr || (note != nullptr && note->status.change >= entry.status.change)) return false;
  if (note == nullptr) note = &*notes_.emplace(std::ranges::lower_bound(notes_, id, {}, member_of_note));
  note->status = entry.status;
  note->length_demanded = note->length_expected = entry.synced;
  return true;
}

void AppendLogs::apply(const LogLengthsEntry& entry) {
  for (const LogLength& length : entry.lengths) {
    AppendLogNote* const note = find(length.member);
    if (note == nullptr || length.synced <= note->length_expected) continue;
    note->length_demanded = std::exchange(note->length_expected, length.synced);
  }
}

void AppendLogs::give_up(MemberId member) {
  if (AppendLogNote* const note = find(member)) note->is_given_up = true;
}

void AppendLogs::allow_older(MemberId member) {
  if (AppendLogNote* const note = find(member)) note->may_be_older = true;
}

}  // namespace chainring::coordinator
