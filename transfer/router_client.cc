#include "transfer/router_client.h"

#include <cstdio>
#include <cstdlib>

#include "base/text.h"
#include "client/coordinator_survey.h"
#include "client/ring_connection.h"

namespace chainring::transfer {
namespace {

constexpr Millis kRouterCommandTimeout = 15'000;

}  // namespace

Status router_is_silent() {
  return {ErrorCode::outcome_unknown,
          concat("the router has not responded for ", kRouterSilenceMax / kMillisPerSecond, " s")};
}

Result<client::RedisClient> connect_to_router(const client::ClusterOptions& options) {
  if (!options.tls.key.empty() && options.tls.cert.empty())
    return Status(ErrorCode::invalid_argument, "--key needs --cert");
  const Result<client::FoundCluster> found = client::find_cluster(options);
  if (!found) return found.status();
  client::RingConnection ring(found->endpoint, found->origin);
  Result<client::RedisClient> client = client::RedisClient::connect(found->endpoint, kRouterCommandTimeout);
  if (!client) return ring.explained(client.status());
  if (client->was_password_needless() && !options.password.empty()) {
    std::fputs("chainring: the password had no effect, because the cluster has none\n", stderr);
  }
  const Result<client::RedisReply> info = client->command({"INFO", "server"});
  if (!info) return ring.explained(info.status());
  const std::string role = client::info_field(info->text, "chainring_role");
  if (role == "router") return client;
  if (role.empty()) return Status(ErrorCode::invalid_argument, concat(ring.where(), " is not a Chainring process"));
  const Result<client::StatusReport> status = ring.status();
  if (!status) return ring.explained(status.status());
  for (const client::StatusReport::Router& router : status->routers) {
    client = client::RedisClient::connect(found->endpoint.at(router.host, router.port), kRouterCommandTimeout);
    if (client) return client;
  }
  return Status(ErrorCode::unavailable, concat("no router of the cluster at ", ring.where(), " answers; start one"));
}

SpareRouters::SpareRouters(const client::ClusterOptions& options) {
  if (!options.user.empty()) return;
  const Result<client::FoundCluster> found = client::find_cluster(options);
  if (!found) return;
  const Result<client::StatusReport> status = client::RingConnection(found->endpoint).status();
  if (!status) return;
  cluster_id_ = status->cluster_id;
  for (const client::StatusReport::Router& router : status->routers)
    endpoints_.push_back(found->endpoint.at(router.host, router.port));
}

Result<client::RedisClient> SpareRouters::connect() const {
  for (const client::RedisEndpoint& endpoint : endpoints_) {
    const Result<client::StatusReport> status = client::RingConnection(endpoint).status();
    if (status && status->cluster_id == cluster_id_)
      return client::RedisClient::connect(endpoint, kRouterCommandTimeout);
  }
  return Status(ErrorCode::unavailable, "no other router answers");
}

Result<uint64_t> info_sum(client::RedisClient& router, const std::string& section, std::string_view label) {
  const Result<client::RedisReply> info = router.command({"INFO", section});
  if (!info) return info.status();
  uint64_t sum = 0;
  for (size_t at = info->text.find(label); at != std::string::npos; at = info->text.find(label, at + 1)) {
    sum += std::strtoull(info->text.c_str() + at + label.size(), nullptr, 10);
  }
  return sum;
}

}  // namespace chainring::transfer
