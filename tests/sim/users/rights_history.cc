#include "tests/sim/users/rights_history.h"

#include <algorithm>
#include <map>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Revocation = RightsHistory::Revocation;

// The revocation that forbade something during all the time in which it may have begun; nullptr if there is none.
const Revocation* in_force(const RightsHistory& history, std::string_view user, RightSet rights, Micros from,
                           Micros until) {
  const auto found = std::ranges::find_if(history.revocations, [&](const Revocation& one) {
    return one.user == user && rights.has(one.right) && one.acknowledged < from && until < one.given_back;
  });
  return found == history.revocations.end() ? nullptr : &*found;
}

// A process may hear of a grant at any later time, so a revocation explains every later refusal.
bool may_have_lost(const RightsHistory& history, std::string_view user, RightSet rights, Micros at) {
  return std::ranges::any_of(history.revocations, [&](const Revocation& one) {
    return one.user == user && rights.has(one.right) && one.asked <= at;
  });
}

std::string although(const Revocation& revocation) {
  return concat(", although ", revocation.user, " had lost the ", kRightNames[static_cast<size_t>(revocation.right)],
                " by the OK at ", revocation.acknowledged);
}

// For each token, a time before which it cannot have been granted: tokens grow, and no grant precedes its call.
std::map<int64_t, Micros> earliest_grants(const std::vector<RightsHistory::Call>& calls) {
  std::map<int64_t, Micros> earliest;
  for (const RightsHistory::Call& call : calls) earliest[call.token] = call.token == 0 ? 0 : call.called;
  Micros latest = 0;
  for (auto& [token, at] : earliest) at = latest = std::max(latest, at);
  return earliest;
}

}  // namespace

std::string RightsHistory::judge() const {
  const std::map<int64_t, Micros> granted_from = earliest_grants(calls);
  for (const Call& call : calls) {
    const auto name = [&] { return concat(call.user, " sent ", call.what, " at ", call.called); };
    const bool is_exact = call.writes_at_once && call.seen != kNever;
    const Micros from = is_exact ? call.seen : std::max({call.called, call.caused, granted_from.at(call.token)});
    const Micros until = std::min(call.done, call.seen);
    if (const Revocation* const revocation = in_force(*this, call.user, call.needs, from, until))
      return concat(name(), ", and it began between ", from, " and ", until, although(*revocation));
    if (call.refused == kNever) continue;
    if ((is_exact && !call.failed_in_script) || call.is_kept)
      return concat(name(), " and got NOPERM, but its effect was seen at ", call.seen);
    if (!may_have_lost(*this, call.user, call.needs, call.refused))
      return concat(name(), " and got NOPERM, but has never lost that right");
  }
  for (const Hearing& heard : hearings) {
    const Micros published = calls[heard.publish].called;
    if (const Revocation* const revocation = in_force(*this, heard.user, {Right::channels}, published, heard.at)) {
      return concat(heard.user, " heard at ", heard.at, " what was sent at ", published, " by ",
                    calls[heard.publish].what, although(*revocation));
    }
  }
  return {};
}

std::string RightsHistory::judge_closings() const {
  for (const Closing& closing : closings) {
    const auto ended_it = [&](const Death& death) {
      return death.port == closing.port && closing.dialled <= death.at && death.at <= closing.at;
    };
    if (closing.is_due_to_fault) continue;
    const RightSet rights = closing.listened ? RightSet{Right::channels} : RightSet();
    if (std::ranges::any_of(deaths, ended_it) || may_have_lost(*this, closing.user, rights, closing.at)) continue;
    return concat("the process at port ", closing.port, " closed a connection of ", closing.user, " at ", closing.at,
                  ", who had lost neither the login nor a channel");
  }
  return {};
}

}  // namespace chainring::sim
