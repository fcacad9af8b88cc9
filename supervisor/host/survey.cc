#include "supervisor/host/survey.h"

#include <algorithm>

#include "client/coordinator_survey.h"
#include "io/entropy.h"
#include "io/loop.h"
#include "server/host/tls_settings.h"
#include "supervisor/host/host_plan.h"

namespace chainring::supervisor {
namespace {

// A coordinator without a cluster map may be bootstrapping, so its list proves nothing.
HostAnswer ask_host(const client::RedisEndpoint& router, int coordinator_port) {
  client::SurveyedCoordinator asked = client::ask_coordinator(router.at(router.host, coordinator_port));
  if (!asked.has_cluster || asked.state == client::ReplicaState::removed) asked = client::ask_coordinator(router);
  return {router.host, asked.group, asked.has_cluster, asked.trouble.substr(0, asked.trouble.find('\n'))};
}

}  // namespace

Result<std::string> listen_for_claim(const Settings& host, const HostList& list, uint16_t node_port, Micros duration,
                                     Log& log) {
  io::TlsCredentials tls(log);
  server::follow_peer_settings(tls, host);
  io::NetworkOptions options;
  options.tls = &tls;
  options.ring = false;
  options.local_sockets = false;
  io::Loop loop(log, options);
  SeededRandom random(io::read_entropy());
  const Address coordinator{list.bind, static_cast<uint16_t>(host_coordinator_port(host))}, node{list.bind, node_port};
  peer::CallListener listener({coordinator, node}, duration, host, loop.transport(), random);
  if (Status ran = loop.run(listener); !ran.ok()) return ran;
  return listener.caller() ? claim_of(*listener.caller(), list) : std::string();
}

// If the system has no thread to spare, the question is deferred to take().
void HostSurvey::ask(const client::RedisEndpoint& router, int coordinator_port) {
  answers_.push_back(std::async(std::launch::async | std::launch::deferred, ask_host, router, coordinator_port));
}

std::optional<std::vector<HostAnswer>> HostSurvey::take() {
  const auto is_awaited = [](const std::future<HostAnswer>& answer) {
    return answer.wait_for(std::chrono::seconds(0)) == std::future_status::timeout;
  };
  if (answers_.empty() || std::ranges::any_of(answers_, is_awaited)) return std::nullopt;
  std::vector<HostAnswer> answers;
  answers.reserve(answers_.size());
  for (std::future<HostAnswer>& answer : answers_) answers.push_back(answer.get());
  answers_.clear();
  return answers;
}

}  // namespace chainring::supervisor
