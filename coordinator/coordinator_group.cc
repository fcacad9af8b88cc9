// Membership of the coordinators' group: the roster that this coordinator knows, changes of the group, and this
// coordinator's own role in it [cluster-identity].

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "protocol/reply.h"
#include "raft/configuration.h"
#include "raft/raft.h"

namespace chainring::coordinator {
namespace {

std::string step_text(const GroupStep& step, std::string_view name) {
  const bool votes = raft::is_voter(step.configuration, step.server);
  const bool follows = raft::is_learner(step.configuration, step.server);
  return concat("changing the group: coordinator ", name,
                votes     ? " gets a vote"
                : follows ? " follows as a learner"
                          : " is taken out");
}

}  // namespace

// Other processes reach this coordinator at the configured address of its name, unless it announces another host.
Address Coordinator::own_address() const {
  const std::string_view announced = settings_.text(Setting::announce_host);
  for (const Settings::NamedAddress& address : configured_) {
    if (address.name == self_.id && (announced.empty() || announced == address.host)) {
      return {address.host, address.port};
    }
  }
  return {std::string(settings_.announced_host()), port_};
}

std::string Coordinator::name_of(raft::ServerId server) const {
  const ListedCoordinator* listed = find_disk(identity_.roster, server);
  return listed == nullptr ? "a coordinator that is not listed" : listed->name;
}

Coordinator::GroupRole Coordinator::group_role() const {
  const raft::Configuration& configuration = replica_->configuration();
  if (configuration.voters.empty()) return GroupRole::waiting;
  if (raft::is_learner(configuration, identity_.disk_id)) return GroupRole::learner;
  // A coordinator that was down when it was removed learns of its removal from the others' roster.
  const bool listed = identity_.roster.version == 0 || find_disk(identity_.roster, identity_.disk_id) != nullptr;
  return listed && raft::is_voter(configuration, identity_.disk_id) ? GroupRole::voter : GroupRole::removed;
}

std::string_view Coordinator::state_text() const {
  if (!replica_->founded()) return "not founded";
  switch (group_role()) {
    case GroupRole::waiting:
      return "waiting";
    case GroupRole::learner:
      return "learner";
    case GroupRole::removed:
      return "removed";
    case GroupRole::voter:
      break;
  }
  return leading_ ? "leader" : "follower";
}

GroupView Coordinator::group_view() const {
  const raft::Core& core = *replica_->core();
  return {state_.ring().coordinators(), core.configuration(), core.log().configuration_index() <= core.committed(),
          identity_.disk_id, [&core](raft::ServerId server) { return core.has_caught_up(server); }};
}

// Saved before it is used, so that a restart with an old configuration still finds the group.
Status Coordinator::adopt_roster(const Roster& roster) {
  identity_.roster = roster;
  if (Status saved = save_identity(disk_, identity_); !saved.ok()) return saved;
  links_.follow(roster, identity_.disk_id, now_.mono);
  return {};
}

// Called after Raft has applied entries. A log that is replayed after a start contains old rosters, which are ignored.
void Coordinator::sync_roster() {
  if (finished_ || !replica_->founded()) return;
  const Roster& agreed = state_.ring().coordinators();
  const bool newer = agreed.version > identity_.roster.version;
  const bool other = agreed.version == identity_.roster.version && agreed != identity_.roster;
  if (newer || other) {
    if (Status learned = adopt_roster(agreed); !learned.ok()) return end(std::move(learned));
    if (leading_ && newer && agreed.coordinators.size() % 2 == 0 && at_rest(group_view())) {
      log_.warning(concat("there are ", agreed.coordinators.size(),
                          " coordinators: an even number survives the loss of ",
                          "no more of them than one less would"));
    }
    again_ = again_ || leading_;
  }
  log_group_role();
  check_configured_list();
}

// After the loss of all disks the settings are all that is left to find the group by, and a coordinator that does not
// run any more would be waited for.
void Coordinator::check_configured_list() {
  const Roster& roster = identity_.roster;
  const bool changes = std::any_of(roster.coordinators.begin(), roster.coordinators.end(),
                                   [](const auto& one) { return one.standing != Standing::member; });
  if (changes || group_role() != GroupRole::voter ||
      std::exchange(compared_roster_, roster.version) == roster.version) {
    return;
  }
  std::string differences;
  const auto add = [&](std::string_view what, const std::string& name) {
    append_text(differences, differences.empty() ? "" : ", ", what, name);
  };
  for (const Settings::NamedAddress& one : configured_) {
    if (find_name(roster, one.name) == nullptr) add("it names ", concat(one.name, ", which is no member"));
  }
  for (const ListedCoordinator& one : roster.coordinators) {
    const auto same = std::find_if(configured_.begin(), configured_.end(),
                                   [&](const Settings::NamedAddress& known) { return known.name == one.name; });
    const std::string where = concat(one.name, " at ", one.host, ":", one.port);
    if (same == configured_.end()) add("it lacks ", where);
    if (same != configured_.end() && same->port != one.port) add("it has another port for ", where);
  }
  if (differences.empty()) return;
  log_.warning(concat("the setting `coordinators` is not the list of the group: ", differences,
                      ". Correct it at every process: new coordinators would wait for whom it names"));
}

// The configured coordinators that an unfounded group waits for: "c3 at 10.0.0.3:7301, ..."; else empty.
std::string Coordinator::awaited_founders() const {
  std::string awaited;
  if (!founding_) return awaited;
  for (const std::string& name : founding_->missing()) {
    const auto at = std::find_if(configured_.begin(), configured_.end(),
                                 [&](const Settings::NamedAddress& one) { return one.name == name; });
    append_text(awaited, awaited.empty() ? "" : ", ", name);
    if (at != configured_.end()) append_text(awaited, " at ", at->host, ":", at->port);
  }
  return awaited;
}

void Coordinator::log_group_role() {
  const GroupRole now = group_role();
  if (logged_role_ == now) return;
  const std::optional<GroupRole> before = std::exchange(logged_role_, now);
  if (now == GroupRole::waiting) {
    log_.warning(
        concat("this directory is empty and the group was founded without it: it waits for RING COORDINATOR ADD ",
               self_.id, " ", own_address().host, ":", own_address().port));
  } else if (now == GroupRole::removed) {
    log_.warning("this coordinator was taken out of the group and takes no part any more: stop it");
  } else if (now == GroupRole::learner) {
    log_.info("this coordinator follows the group as a learner: it gets a vote when it has caught up");
  } else if (now == GroupRole::voter && before) {
    log_.info("this coordinator has a vote in the group");
  }
}

// A coordinator announces its own address. When it has moved, the roster is changed accordingly.
std::optional<Roster> Coordinator::roster_as_announced() const {
  const Roster& roster = state_.ring().coordinators();
  for (const ListedCoordinator& listed : roster.coordinators) {
    Address announced = own_address();
    if (listed.disk_id != identity_.disk_id) {
      const GroupLinks::Other* other = links_.find(listed.disk_id);
      if (other == nullptr || other->announced.host.empty()) continue;
      announced = other->announced;
    }
    if (announced != Address{listed.host, listed.port}) return with_address(roster, listed.disk_id, announced);
  }
  return std::nullopt;
}

void Coordinator::advance_group_change() {
  group_at_ = kNever;
  group_change_service_.tell_who_waits(now_.mono);
  if (roster_index_ > replica_->applied()) return;  // checked again when it has been applied
  const GroupView view = group_view();
  if (std::optional<Roster> roster = roster_as_announced()) {
    take_step({GroupStep::Kind::record, raft::kNobody, {}, *std::move(roster)});
  } else {
    take_step(group_change_service_.advance(view, now_.mono));
  }
  if (!at_rest(view)) group_at_ = now_.mono + settings_.number(Setting::raft_heartbeat_ms) * kMicrosPerMilli;
}

// A step that is refused (Raft is too busy, a server does not answer) is tried again.
void Coordinator::take_step(const GroupStep& step) {
  switch (step.kind) {
    case GroupStep::Kind::none:
      return;
    case GroupStep::Kind::hand_over:
      if (replica_->transfer_leadership(step.server).ok()) {
        log_.info(concat("handing over to ", name_of(step.server), ", to be taken out of the group"));
      }
      return;
    case GroupStep::Kind::configure:
      if (replica_->propose_configuration(step.configuration).ok()) log_.info(step_text(step, name_of(step.server)));
      return;
    case GroupStep::Kind::record:
      if (const auto index = propose_entry(encode_entry(CoordinatorsEntry{step.roster}))) roster_index_ = *index;
      return;
  }
}

void Coordinator::change_group(const LockRequest& request) {
  const LockCommand command = request.command();
  const auto refuse = [&](std::string_view why) {
    std::string body;
    protocol::ReplyWriter(body, request.resp).error(why);
    answer(request.origin, protocol::ReplyStatus::done, body);
  };
  const std::string_view name = command.args[3];
  if (equals_ignoring_case(command.args[2], "remove") && command.args.size() == 4) {
    again_ = true;
    return group_change_service_.remove(request.origin, request.resp, name, group_view(), now_.mono);
  }
  if (!equals_ignoring_case(command.args[2], "add") || command.args.size() != 5) {
    return refuse(protocol::errors::kSyntax);
  }
  const auto whom = parse_address(concat(name, "=", command.args[4]));
  if (!whom) return refuse("ERR ADD takes a name of A-Z a-z 0-9 _ . - and an address as in 10.0.0.4:7301");
  again_ = true;
  group_change_service_.add(request.origin, request.resp, *whom, group_view(), now_.mono);
}

std::optional<Millis> Coordinator::clock_ahead(raft::ServerId server) const {
  return server == identity_.disk_id ? clock_.own_ahead(now_) : clock_.ahead(server, now_.mono);
}

CoordinatorStatus Coordinator::status_of(const ListedCoordinator& listed) const {
  CoordinatorStatus status{listed.name,
                           listed.host,
                           listed.port,
                           "leader",
                           replica_->applied(),
                           0,
                           raft::is_voter(replica_->configuration(), listed.disk_id)};
  if (listed.disk_id != identity_.disk_id) {
    const GroupLinks::Other* other = links_.find(listed.disk_id);
    const Micros heard_at = other == nullptr ? -1 : other->heard_at;
    const bool caught_up = replica_->core()->has_caught_up(listed.disk_id);
    status.state = !is_heard(listed) ? "unreachable"
                   : status.voter    ? "follower"
                   : caught_up       ? "learner"
                                     : "catching up";
    status.applied = other == nullptr ? 0 : other->matched;
    status.last_heard_ms = heard_at < 0 ? -1 : (now_.mono - heard_at) / kMicrosPerMilli;
  }
  status.clock_ahead_ms = clock_ahead(listed.disk_id);
  if (listed.standing == Standing::leaving && status.state != "unreachable") status.state = "leaving";
  for (const auto& [conn, peer] : peers_) {
    const bool has_its_name = peer.who.role == session::PeerRole::coordinator && peer.who.id == listed.name;
    if (has_its_name && peer.holds_name && peer.disk_id != 0 && peer.disk_id != listed.disk_id) {
      status.empty_at = {peer.host, peer.port};
    }
  }
  return status;
}

}  // namespace chainring::coordinator
