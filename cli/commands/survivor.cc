#include "cli/commands/survivor.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/host_port.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "client/control_socket.h"
#include "client/coordinator_survey.h"
#include "client/find_cluster.h"
#include "client/host_control.h"
#include "client/own_services.h"
#include "console/command_error.h"
#include "io/real_clock.h"
#include "protocol/placement_rules.h"
#include "raft/quorum.h"
#include "server/config/environment.h"
#include "supervisor/host/survey.h"

namespace chainring::cli {
namespace {

constexpr Millis kSurvivorReplyTimeout = 15'000;  // it may have to wait for its coordinator to exit
constexpr Millis kOtherHostTimeout = 2000;
constexpr Micros kAskSurvivorEvery = 100 * kMicrosPerMilli;

Result<client::RedisReply> ask_survivor(const std::string& directory, const char* request) {
  Result<client::RedisClient> host =
      client::ControlSocket::connect(directory, kSurvivorReplyTimeout, client::kHostSocketName);
  if (!host) {
    return Status(ErrorCode::not_found,
                  concat("no `chainring host` answers in ", directory, " (", host.status().message(),
                         "). Start the service, and run this command as root. Give another directory with --dir. "
                         "Without `chainring host`, give --nodes and --coordinators"));
  }
  Result<client::RedisReply> reply = host->command({request});
  return reply ? reply
               : Status(reply.status().code(), std::string(console::without_error_code(reply.status().message())));
}

// A frozen process counts, because it may resume.
bool accepts_connection(const std::string& host, uint16_t port) {
  return client::RedisClient::connect({host, port, ""}, kOtherHostTimeout).ok();
}

}  // namespace

Result<Survivor> Survivor::reach(std::string directory) {
  if (const auto usual = server::setting_in_environment(Setting::dir); directory.empty() && usual) directory = *usual;
  if (directory.empty()) directory = client::read_installation().host.settings.text(Setting::dir);
  const Result<client::RedisReply> nodes = ask_survivor(directory, client::kHostNodesRequest);
  if (!nodes) return nodes.status();
  Survivor survivor;
  survivor.directory_ = std::move(directory);
  for (const client::RedisReply& one : nodes->elements) {
    if (const auto address = parse_address(one.text)) survivor.nodes_.push_back(*address);
  }
  if (survivor.nodes_.empty()) return Status(ErrorCode::corrupt, "this host names no node");
  return survivor;
}

Status Survivor::check_alone(const protocol::TableMessage& map) const {
  std::vector<Settings::NamedAddress> others(nodes_.begin() + 1, nodes_.end());
  for (const protocol::TableMember& member : map.members) {
    const bool is_known = std::ranges::contains(others, member.host, &Settings::NamedAddress::host);
    if (!is_known && member.name != own_node().name && member.host != own_node().host &&
        worker_number(member.name, own_node().name) == 0)
      others.push_back({member.name, member.host, member.port});
  }
  std::string hosts, nodes = host_port(own_node().host, own_node().port);
  supervisor::Survey<bool> survey;  // Lost hosts are silent, so their timeouts must not add up.
  for (const Settings::NamedAddress& one : others) survey.ask([one] { return accepts_connection(one.host, one.port); });
  for (const auto& [one, accepts] : std::views::zip(others, survey.await())) {
    if (!accepts) continue;
    append_listed(hosts, one.host);
    append_text(nodes, ',', host_port(one.host, one.port));
  }
  if (hosts.empty()) return {};
  return {ErrorCode::invalid_argument,
          concat("this host is not alone, because ", hosts,
                 " answered, so nothing was done. Look at `chainring status`. If most of the coordinators are lost "
                 "for good, recover with all hosts that are left:\n  chainring recover --nodes ",
                 nodes)};
}

Status Survivor::check_no_majority(const protocol::TableMessage& map, const client::RedisEndpoint& login) {
  std::string names;
  size_t count = 0;
  supervisor::Survey<client::SurveyedCoordinator> survey;
  for (const protocol::CoordinatorAddress& at : map.coordinators)
    survey.ask([endpoint = login.at(at.host, at.port)] { return client::ask_coordinator(endpoint); });
  for (const auto& [at, one] : std::views::zip(map.coordinators, survey.await())) {
    const bool votes = one.state == client::ReplicaState::follower || one.state == client::ReplicaState::leader;
    // A group whose directories were put back has lost its state too [newer-map-refused].
    if (!votes || one.table_version < map.version) continue;
    append_listed(names, at.name);
    ++count;
  }
  if (count < raft::majority_of(map.coordinators.size())) return {};
  return {ErrorCode::invalid_argument, concat("a majority of the coordinators is running (", names,
                                              "), so nothing was done; see `chainring status`")};
}

Result<Settings::NamedAddress> Survivor::start_new_group() const {
  const Result<client::RedisReply> reply = ask_survivor(directory_, client::kHostNewGroupRequest);
  if (!reply) return reply.status();
  if (const auto address = parse_address(reply->text)) return *address;
  return Status(ErrorCode::corrupt, "this host names no coordinator");
}

Status Survivor::await_generation(uint64_t generation, console::Interrupts& interrupts) const {
  const Micros end = io::read_mono() + kSurvivorReplyTimeout * kMicrosPerMilli;
  do {
    const Result<client::RedisReply> saved = ask_survivor(directory_, client::kHostGenerationRequest);
    if (!saved || std::cmp_greater_equal(saved->integer, generation)) return saved.status();
  } while (io::read_mono() < end && interrupts.wait(kAskSurvivorEvery));
  return {ErrorCode::unavailable, "this host has not saved that yet, so keep it running and the old hosts stopped"};
}

std::string risks_of_survivors(const client::RecoveryReport& plan, const protocol::TableMessage& map) {
  std::string text;
  if (plan.uncovered_slots == 0) {
    text = "The surviving nodes have a copy of every slot.\n";
  } else {
    const bool has_home = std::ranges::contains(map.rules, protocol::kHomeRule);
    const bool lacks_home = plan.uncovered.front().first == protocol::kHomeSlot;
    append_text(text, "MISSING: about ", (plan.uncovered_slots * 100 + kSlotCount - 1) / kSlotCount, " % of the ",
                has_home ? "spread keys" : "keys",
                !has_home    ? ""
                : lacks_home ? ", and ALL KEYS AT HOME"
                             : ", but none of the keys at home",
                ". Their slots are served from older copies or logs if a survivor has any, and otherwise EMPTY.\n");
  }
  if (std::ranges::any_of(plan.stated, [](const auto& node) { return node.from_disk.has_value(); })) {
    text.append(
        "MISSING: perhaps the last seconds of writes, because a node has restarted and has only what is on its "
        "disk.\n");
  }
  if (!plan.silent.empty()) {
    text.append(
        "STALE: any key that was changed after the survivors had lost contact with the other hosts, if those went on "
        "serving. No key is stale if they failed first.\n");
  }
  return text;
}

}  // namespace chainring::cli
