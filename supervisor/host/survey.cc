#include "supervisor/host/survey.h"

#include "client/coordinator_survey.h"
#include "client/ring_connection.h"
#include "io/entropy.h"
#include "io/loop.h"
#include "server/config/host_settings.h"
#include "server/host/tls_settings.h"
#include "supervisor/host/host_plan.h"

namespace chainring::supervisor {

// A coordinator without a cluster map may be bootstrapping, so its list proves nothing.
HostAnswer ask_host(const client::RedisEndpoint& router, int coordinator_port) {
  client::SurveyedCoordinator asked = client::ask_coordinator(router.at(router.host, coordinator_port));
  if (!asked.has_cluster() || asked.state == client::ReplicaState::removed) asked = client::ask_coordinator(router);
  HostAnswer answer{router.host, asked.group, asked.has_cluster(), asked.trouble.substr(0, asked.trouble.find('\n'))};
  if (!answer.has_map || (asked.state && asked.leader.empty())) return answer;
  if (const Result<client::StatusReport> status = client::RingConnection(asked.endpoint).status()) {
    for (const client::StatusReport::Member& one : status->members) {
      if (one.state != client::NodeState::gone) answer.nodes.push_back({one.worker_of.value_or(one.name), one.host, 0});
    }
  }
  return answer;
}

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
  const Address coordinator{list.bind, static_cast<uint16_t>(server::port_under_host(host, kCoordinatorRole))},
      node{list.bind, node_port};
  peer::CallListener listener({coordinator, node}, duration, host, loop.transport(), random);
  if (Status ran = loop.run(listener); !ran.ok()) return ran;
  return listener.caller() ? claim_of(*listener.caller(), list) : std::string();
}

}  // namespace chainring::supervisor
