#include "coordinator/group_change_service.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "protocol/reply.h"

namespace chainring::coordinator {
namespace {

std::string hint_of(const GroupLinks::Other& candidate) {
  if (!candidate.trouble.empty()) return candidate.trouble;
  if (!candidate.link->up()) {
    const std::string_view trouble = candidate.link->trouble();
    return trouble.empty() ? "no connection" : std::string(trouble);
  }
  return candidate.server == raft::kNobody ? "it does not answer" : "it has not joined this cluster";
}

// The roster entry of a coordinator that has answered.
ListedCoordinator listed_of(const GroupLinks::Other& candidate) {
  const Address& place = candidate.link->address();
  return {candidate.name, candidate.server, place.host, place.port, Standing::joining};
}

}  // namespace

void GroupChangeService::answer(const Waiting& waiting, std::string_view error) {
  std::string body;
  protocol::ReplyWriter writer(body, waiting.resp);
  if (error.empty()) {
    writer.simple("OK");
  } else {
    writer.error(error);
  }
  sink_.answer(waiting.origin, protocol::ReplyStatus::done, body);
}

void GroupChangeService::wait(Waiting waiting) {
  if (waiting_.size() >= kWaitingMax) {
    return answer(waiting, "ERR too many wait for a change of the coordinators; see RING STATUS");
  }
  waiting_.push_back(std::move(waiting));
}

// Answers the requests that wait for the disk id of `name`.
void GroupChangeService::answer_all(std::string_view name, std::string_view error) {
  std::erase_if(waiting_, [&](const Waiting& waiting) {
    if (!waiting.adds || waiting.disk_id != 0 || waiting.name != name) return false;
    answer(waiting, error);
    return true;
  });
}

void GroupChangeService::add(const Origin& origin, protocol::RespVersion resp, const Settings::NamedAddress& whom,
                             const GroupView& view, Micros now) {
  Waiting waiting{.origin = origin, .resp = resp, .name = whom.name, .adds = true, .give_up_at = now + kReplyTimeout};
  const GroupLinks::Other* candidate = links_.candidate();
  if (candidate != nullptr && candidate->name != whom.name) {
    return answer(waiting, concat("ERR coordinator ", candidate->name, " is being added; wait until that is done"));
  }
  // Checked again when its disk is known. A request that is impossible for any disk is refused at once.
  const bool known = find_name(view.roster, whom.name) != nullptr;
  if (Status possible = check_add(view, whom.name); !known && !possible.ok()) {
    return answer(waiting, possible.message());
  }
  if (candidate == nullptr || candidate->places.front() != Address{whom.host, whom.port}) {
    links_.start_lookup(whom, now);
    lookup_until_ = now + kLookupTimeout;
  }
  wait(std::move(waiting));
}

void GroupChangeService::remove(const Origin& origin, protocol::RespVersion resp, std::string_view name,
                                const GroupView& view, Micros now) {
  Waiting waiting{.origin = origin, .resp = resp, .name = std::string(name), .give_up_at = now + kReplyTimeout};
  const std::vector<std::string>& removed = view.roster.removed;
  const bool done =
      find_name(view.roster, name) == nullptr && std::find(removed.begin(), removed.end(), name) != removed.end();
  if (done) return answer(waiting, {});
  if (const auto possible = remove_from(view, name); !possible.ok()) {
    return answer(waiting, possible.status().message());
  }
  wait(std::move(waiting));
}

void GroupChangeService::stop_lookup() {
  links_.stop_lookup();
  lookup_until_ = kNever;
}

void GroupChangeService::resign() {
  stop_lookup();
  for (const Waiting& waiting : std::exchange(waiting_, {})) {
    sink_.answer(waiting.origin, protocol::ReplyStatus::unsettled, {});  // the next leader may go on with it
  }
}

Micros GroupChangeService::next_tick() const {
  Micros next = lookup_until_;
  for (const Waiting& waiting : waiting_) next = std::min({next, waiting.give_up_at, tell_at_});
  return next;
}

// Puts the new coordinator on the roster once it has told its disk id and follows this cluster.
GroupStep GroupChangeService::add_to_roster(const GroupView& view, Micros now) {
  const GroupLinks::Other* candidate = links_.candidate();
  if (candidate == nullptr) {
    lookup_until_ = kNever;  // it is on the roster now
    return {};
  }
  const std::string name = candidate->name;
  if (!candidate->founded || candidate->server == raft::kNobody) {
    if (now < lookup_until_) return {};
    const Address& place = candidate->places.front();
    answer_all(name, concat("ERR no coordinator ", name, " to add at ", place.host, ":", place.port, ": ",
                            hint_of(*candidate), "; start it there with an empty directory, then try again"));
    stop_lookup();
    return {};
  }
  const ListedCoordinator wanted = listed_of(*candidate);
  Result<Roster> roster = add_to(view, wanted);
  if (!roster.ok()) answer_all(name, roster.status().message());
  for (Waiting& waiting : waiting_) {
    if (waiting.adds && waiting.name == name) waiting.disk_id = wanted.disk_id;
  }
  if (roster.ok() && *roster != view.roster) return {GroupStep::Kind::record, wanted.disk_id, {}, *std::move(roster)};
  stop_lookup();
  return {};
}

GroupStep GroupChangeService::record_removal(const GroupView& view) {
  for (size_t i = 0; i < waiting_.size();) {
    Waiting& waiting = waiting_[i];
    const ListedCoordinator* listed = waiting.adds ? nullptr : find_name(view.roster, waiting.name);
    if (listed != nullptr && listed->standing == Standing::leaving) waiting.recorded = true;
    if (listed == nullptr || waiting.recorded) {
      ++i;
      continue;
    }
    Result<Roster> roster = remove_from(view, waiting.name);
    if (roster.ok()) return {GroupStep::Kind::record, listed->disk_id, {}, *std::move(roster)};
    answer(waiting, roster.status().message());
    waiting_.erase(waiting_.begin() + static_cast<ptrdiff_t>(i));
  }
  return {};
}

void GroupChangeService::answer_settled(const GroupView& view, Micros now) {
  std::erase_if(waiting_, [&](const Waiting& waiting) {
    std::optional<std::string> error;
    if (waiting.adds && waiting.disk_id != 0) {
      const ListedCoordinator* listed = find_disk(view.roster, waiting.disk_id);
      if (listed == nullptr || listed->standing == Standing::leaving) {
        error = concat("ERR coordinator ", waiting.name, " was removed meanwhile");
      } else if (listed->standing == Standing::member && at_rest(view)) {
        error = std::string();
      }
    } else if (!waiting.adds) {
      const ListedCoordinator* listed = find_name(view.roster, waiting.name);
      if (listed == nullptr) error = std::string();
      if (listed != nullptr && waiting.recorded && listed->standing != Standing::leaving) {
        error = concat("ERR coordinator ", waiting.name, " was added again meanwhile");
      }
    }
    if (!error && now >= waiting.give_up_at) {
      error = concat("ERR coordinator ", waiting.name, waiting.adds ? " has not caught up yet: " : " is still needed: ",
                     "the change goes on by itself, RING STATUS shows how far it is; RING COORDINATOR ",
                     waiting.adds ? "REMOVE" : "ADD", " undoes it");
    }
    if (error) answer(waiting, *error);
    return error.has_value();
  });
}

// Routers and nodes give a request up after request-timeout-ms without a word.
void GroupChangeService::tell_who_waits(Micros now) {
  if (now < tell_at_) return;
  tell_at_ = now + kTellInterval;
  for (const Waiting& waiting : waiting_) {
    if (waiting.origin.link != kNoConn) sink_.answer(waiting.origin, protocol::ReplyStatus::in_line, {});
  }
}

GroupStep GroupChangeService::advance(const GroupView& view, Micros now) {
  if (GroupStep step = add_to_roster(view, now); step.kind != GroupStep::Kind::none) return step;
  if (GroupStep step = record_removal(view); step.kind != GroupStep::Kind::none) return step;
  answer_settled(view, now);
  return next_step(view);
}

}  // namespace chainring::coordinator
