#include "cli/cluster/coordinator_survey.h"

#include <algorithm>

#include "base/settings/settings.h"
#include "base/text.h"
#include "base/text_table.h"

namespace chainring::cli {
namespace {

constexpr Millis kSurveyTimeout = 1000;       // for each round trip; INFO waits for no disk
constexpr Millis kFirstSurveyTimeout = 3000;  // a router may wait for a node that is silent

Result<std::string> info_of(const RedisEndpoint& endpoint, Millis timeout) {
  Result<RedisClient> client = RedisClient::connect(endpoint, timeout);
  if (!client) return client.status();
  Result<RedisReply> reply = client->command({"INFO", "chainring"});
  return reply ? Result<std::string>(std::move(reply->text)) : Result<std::string>(reply.status());
}

}  // namespace

std::string info_field(std::string_view info, std::string_view field) {
  while (!info.empty()) {
    const std::string_view line = info.substr(0, info.find('\n'));
    info.remove_prefix(std::min(line.size() + 1, info.size()));
    if (!line.starts_with(field) || line.substr(field.size(), 1) != ":") continue;
    const std::string_view value = line.substr(field.size() + 1);
    return std::string(value.substr(0, value.find('\r')));
  }
  return {};
}

std::vector<SurveyedCoordinator> parse_coordinators(std::string_view list, const RedisEndpoint& login) {
  std::vector<SurveyedCoordinator> found;
  while (!list.empty()) {
    const std::string_view part = list.substr(0, list.find(','));
    list.remove_prefix(std::min(part.size() + 1, list.size()));
    const auto address = parse_address(part);
    if (address) found.push_back({address->name, login.at(address->host, address->port), {}, {}});
  }
  return found;
}

std::string awaited_text(const std::vector<SurveyedCoordinator>& coordinators) {
  std::string out;
  for (const SurveyedCoordinator& one : coordinators) {
    if (!one.awaits.empty()) append_text(out, one.name, " waits for ", one.awaits, ".\n");
  }
  if (out.empty()) return out;
  return concat(
      out,
      "The group is bootstrapped once all coordinators in the setting `coordinators` have answered. Start the missing "
      "ones. If one was replaced, correct the setting at every process and restart the coordinators.\n");
}

std::string survey_text(const std::vector<SurveyedCoordinator>& coordinators) {
  if (coordinators.empty()) return {};
  TextTable table({"COORDINATOR", "ADDRESS", "STATE"});
  size_t running = 0;
  std::string missing;
  for (const SurveyedCoordinator& one : coordinators) {
    const bool runs = !one.state.empty();
    if (runs) ++running;
    if (!runs) append_text(missing, missing.empty() ? "" : ", ", one.name);
    table.add({one.name, concat(one.endpoint.host, ':', one.endpoint.port), runs ? one.state : one.trouble});
  }
  const size_t majority = coordinators.size() / 2 + 1;
  std::string out = concat(running, " of ", coordinators.size(), " coordinators are running, and a majority is ",
                           majority, ":\n", table.text());
  if (const std::string awaited = awaited_text(coordinators); !awaited.empty()) return concat(out, awaited);
  if (running < majority) {
    return concat(out, "Start ", missing, " again, each with its own directory. Nothing is served until ", majority,
                  " run.\n");
  }
  if (std::ranges::count(coordinators, "leader", &SurveyedCoordinator::state) > 0) {
    return concat(out,
                  "They have a leader. If they were started with `founding = \"recover\"`, they are waiting for "
                  "`chainring recover`. Otherwise try again, and check the network between the leader and the process "
                  "that was asked.\n");
  }
  return concat(out,
                "A majority is running. If no leader is elected within a few seconds, they cannot reach each other: "
                "check the network between them, and their logs.\n");
}

void ask_coordinators(std::vector<SurveyedCoordinator>& coordinators) {
  for (SurveyedCoordinator& one : coordinators) {
    const Result<std::string> answer = info_of(one.endpoint, kSurveyTimeout);
    one.state = answer ? info_field(*answer, "chainring_coordinator_state") : std::string();
    one.awaits = answer ? info_field(*answer, "chainring_awaited_coordinators") : std::string();
    if (!answer) one.trouble = std::string(without_error_code(answer.status().message()));
    if (answer && one.state.empty()) one.trouble = "something else answers there";
  }
}

std::string survey_coordinators(const RedisEndpoint& asked) {
  const Result<std::string> info = info_of(asked, kFirstSurveyTimeout);
  if (!info) return {};
  std::vector<SurveyedCoordinator> found = parse_coordinators(info_field(*info, "chainring_coordinators"), asked);
  ask_coordinators(found);
  return survey_text(found);
}

}  // namespace chainring::cli
