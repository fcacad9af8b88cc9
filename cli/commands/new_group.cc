#include "cli/commands/new_group.h"

#include <algorithm>

#include "base/host_port.h"
#include "base/text.h"
#include "client/coordinator_survey.h"
#include "console/print.h"
#include "io/real_clock.h"
#include "supervisor/up/cluster_plan.h"

namespace chainring::cli {
namespace {

constexpr Millis kRecoverReplyTimeout = 5000;
constexpr Micros kRecoverPollInterval = kMicrosPerSecond / 4;
constexpr Micros kLeaderTimeout = 20 * kMicrosPerSecond;   // until the new coordinators have a leader
constexpr Micros kFoundedTimeout = 30 * kMicrosPerSecond;  // in addition to one lease

std::vector<std::string> recover_words(std::string_view verb, const std::vector<std::string>& statements) {
  std::vector<std::string> words{"RECOVER", std::string(verb)};
  words.insert(words.end(), statements.begin(), statements.end());
  return words;
}

}  // namespace

NewGroup::NewGroup(std::vector<Settings::NamedAddress> coordinators, client::RedisEndpoint login,
                   console::Interrupts& interrupts)
    : coordinators_(std::move(coordinators)), login_(std::move(login)), interrupts_(interrupts) {
  for (const Settings::NamedAddress& at : coordinators_) rings_.emplace_back(login_.at(at.host, at.port));
}

void NewGroup::leave_out_own_cluster(std::set<std::string>& ids) {
  for (client::RingConnection& ring : rings_) {
    if (ids.size() < 2) break;
    if (const Result<client::StatusReport> present = ring.status()) ids.erase(present->cluster_id);
  }
}

Result<std::string> NewGroup::plan(const std::vector<std::string>& statements) {
  return ask_leader(recover_words("PLAN", statements));
}

// A process of an earlier release refuses this, and finds the coordinators only at their old addresses.
void NewGroup::tell_coordinators(const client::RedisEndpoint& process) const {
  std::vector<std::string> items;
  for (const Settings::NamedAddress& at : coordinators_)
    items.push_back(at.name.empty() ? host_port(at.host, at.port)
                                    : supervisor::coordinator_item(at.name, at.host, at.port));
  static_cast<void>(
      client::ask_once(process, {"CONFIG", "SET", "coordinators", join_with(",", items)}, kRecoverReplyTimeout));
}

// Asks all coordinators, again and again, because they may still be electing a leader.
Result<std::string> NewGroup::ask_leader(const std::vector<std::string>& words) {
  const Micros end = io::read_mono() + kLeaderTimeout;
  Status last;
  std::string awaited;
  do {
    for (client::RingConnection& ring : rings_) {
      Result<std::string> answer = ring.ask(words);
      if (answer || answer.status().code() == ErrorCode::invalid_argument) return answer;
      last = answer.status();
    }
    if (std::string waits = form_group(); waits != awaited) console::print_now(awaited = std::move(waits));
  } while (io::read_mono() < end && interrupts_.wait(kRecoverPollInterval));
  if (!awaited.empty()) return Status(last.code(), "the new coordinators have not formed their Raft group yet");
  return Status(last.code(), concat("the new coordinators have no leader; have they all been started, with empty ",
                                    "directories and --founding recover? ", last.message()));
}

// Lets the new coordinators do without those that the command does not name. Returns whom they wait for, as text.
std::string NewGroup::form_group() const {
  std::vector<client::SurveyedCoordinator> asked;
  for (const Settings::NamedAddress& at : coordinators_)
    asked.push_back({at.name, login_.at(at.host, at.port), {}, {}});
  client::ask_coordinators(asked);
  const auto is_waiting = [](const client::SurveyedCoordinator& one) {
    return !one.awaits.empty() && one.own_name == one.name;
  };
  const auto is_unnamed = [&](const client::SurveyedCoordinator& one) {
    return !std::ranges::contains(coordinators_, one.name, &Settings::NamedAddress::name);
  };
  bool changes = false;
  for (const client::SurveyedCoordinator& one : asked) {
    if (!is_waiting(one)) continue;
    for (const client::SurveyedCoordinator& other : client::parse_coordinators(one.group, login_))
      changes |= is_unnamed(other) && !client::ask_coordinator(other.endpoint).state;
  }
  for (const client::SurveyedCoordinator& one : asked) {
    if (changes && is_waiting(one)) tell_coordinators(one.endpoint);
  }
  return changes ? std::string() : client::awaited_text(asked);
}

Status NewGroup::found(const client::RecoveryReport& plan, const std::vector<std::string>& statements,
                       bool accepts_loss, std::span<const client::RedisEndpoint> nodes) {
  const Result<std::string> answer = ask_leader(recover_words(accepts_loss ? "FOUND-ANYWAY" : "FOUND", statements));
  const bool open = !answer && answer.status().code() == ErrorCode::outcome_unknown;
  if (!answer && !open && !is_founded(plan)) return answer.status();
  for (const client::RedisEndpoint& node : nodes) tell_coordinators(node);
  const Micros end = io::read_mono() + plan.lease_ms * kMicrosPerMilli + kFoundedTimeout;
  while (!is_founded(plan)) {
    if (io::read_mono() > end || !interrupts_.wait(kRecoverPollInterval))
      return {ErrorCode::outcome_unknown, "it is not known whether the recovery succeeded; see `chainring status`"};
  }
  return {};
}

bool NewGroup::is_founded(const client::RecoveryReport& plan) {
  for (client::RingConnection& ring : rings_) {
    const Result<client::StatusReport> report = ring.status();
    if (report && report->generation == plan.generation && report->cluster_id == plan.cluster_id) return true;
  }
  return false;
}

}  // namespace chainring::cli
