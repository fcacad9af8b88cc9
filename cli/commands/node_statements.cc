#include "cli/commands/node_statements.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <thread>

#include "base/host_port.h"
#include "base/settings/shown_value.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "client/redis_client.h"
#include "console/command_error.h"
#include "console/print.h"
#include "io/real_clock.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"

namespace chainring::cli {
namespace {

constexpr Millis kStatementTimeout = 5000;
constexpr std::chrono::milliseconds kAskAgainAfter{50};

// A node that has just started needs a moment to read its map.
Result<client::RedisReply> ask_for_statement(const client::RedisEndpoint& node) {
  const Micros until = io::read_mono() + kStatementTimeout * kMicrosPerMilli;
  for (;; std::this_thread::sleep_for(kAskAgainAfter)) {
    Result<client::RedisReply> answer = client::ask_once(node, {"RING", "TABLE"}, kStatementTimeout);
    if (answer || !answer.status().is(ErrorKind::loading) || io::read_mono() >= until) return answer;
  }
}

// Adds the other workers of the node that has given this statement. The workers of a node have consecutive ports.
void add_workers(Settings::NamedAddress at, std::string_view bytes, std::vector<Settings::NamedAddress>& nodes) {
  const auto statement = protocol::decode_statement(bytes);
  if (!statement || statement->workers < 2 || statement->workers > kWorkersMax) return;
  const std::optional<WorkerName> worker = parse_worker_name(statement->name);
  if (!worker) return;
  at.port = static_cast<uint16_t>(at.port - (worker->number - 1));
  for (uint32_t i = 0; i < statement->workers; ++i, ++at.port) {
    const auto is_same = [&](const Settings::NamedAddress& one) { return one.host == at.host && one.port == at.port; };
    if (std::ranges::none_of(nodes, is_same)) nodes.push_back(at);
  }
}

// Each statement may have a megabyte of users, and only the newest list counts.
std::string without_repeated_users(const std::string& bytes, uint64_t& newest_revision) {
  std::optional<protocol::TableStatement> statement = protocol::decode_statement(bytes);
  if (!statement || !statement->users.is_in_use()) return bytes;
  if (statement->users.revision > newest_revision) {
    newest_revision = statement->users.revision;
    return bytes;
  }
  statement->newest_users = statement->newest_users.merged_with(protocol::UsersNote::of(statement->users));
  statement->users = {};
  return protocol::encode_statement(*statement);
}

}  // namespace

// A node that refuses must not count as absent, because it may be the one that knows of users [users-recovered].
Result<NodeStatements> NodeStatements::ask(std::vector<Settings::NamedAddress> nodes,
                                           const client::RedisEndpoint& login) {
  NodeStatements all;
  for (size_t next = 0; next < nodes.size();) {
    const Settings::NamedAddress at = nodes[next++];  // a copy, because the list grows
    const std::string where = host_port(at.host, at.port);
    const auto answer = ask_for_statement(login.at(at.host, at.port));
    if (answer) {
      all.answers_.push_back({login.at(at.host, at.port), answer->text});
      all.note_clusters(answer->text);
      add_workers(at, answer->text, nodes);
    } else if (answer.status().is(ErrorKind::loading)) {
      return Status{ErrorCode::unavailable,
                    concat("node at ", where, " has not read its directory yet, and may have the newest map. Nothing ",
                           "was changed. Try again, or stop that node if its disk has failed")};
    } else if (answer.status().is(ErrorKind::no_permission)) {
      return Status{ErrorCode::permission_denied, concat("node at ", where, ": ", answer.status().message())};
    } else if (answer.status().is(ErrorKind::no_auth, ErrorKind::wrong_password)) {
      return Status{
          ErrorCode::permission_denied,
          concat("node at ", where, " refuses the login: ", answer.status().message(),
                 "\nNothing was changed. Give the directory of `chainring up` with --dir, or put the peer secret "
                 "into CHAINRING_PEER_SECRET. A cluster without users also accepts its password in REDISCLI_AUTH.")};
    } else {
      console::print_now(concat("node at ", where,
                                " does not answer: ", console::without_error_code(answer.status().message()), '\n'));
    }
  }
  if (!all.answers_.empty()) return all;
  return Status(ErrorCode::unavailable,
                "none of these nodes answers, so their data could not be checked. Keep their directories, check the "
                "addresses, and start the nodes that do not run");
}

void NodeStatements::note_clusters(std::string_view bytes) {
  const auto statement = protocol::decode_statement(bytes);
  if (!statement) return;
  for (const uint64_t id : statement->with_keys) with_keys_.insert(hex(id));
}

Result<std::string> NodeStatements::only_cluster(const std::set<std::string>& ids) const {
  if (ids.size() < 2) return ids.empty() ? std::string() : *ids.begin();
  std::string why =
      concat("the nodes have keys of several clusters: ", join_with(", ", ids), "; choose one with --cluster");
  if (const auto last = protocol::decode_statement(answers_.front().statement); last && last->table.cluster_id != 0)
    append_text(why, ". Node ", last->name, " has belonged to ", hex(last->table.cluster_id), " last");
  return Status(ErrorCode::invalid_argument, why);
}

Result<std::vector<std::string>> NodeStatements::about(const std::string& cluster) const {
  std::vector<std::string> statements;
  uint64_t users_revision = 0;
  bool is_found = cluster.empty();
  for (auto [node, bytes] : answers_) {
    auto statement = protocol::decode_statement(bytes);
    const uint64_t last = statement ? statement->table.cluster_id : 0;
    if (!cluster.empty() && last != 0 && hex(last) != cluster) {
      const auto other = client::ask_once(node, {"RING", "TABLE", cluster}, kStatementTimeout);
      if (!other)
        return Status(other.status().code(), concat("node ", statement->name, ": ", other.status().message()));
      bytes = other->text;
      statement = protocol::decode_statement(bytes);
    }
    is_found = is_found || !statement || hex(statement->table.cluster_id) == cluster;
    statements.push_back(without_repeated_users(bytes, users_revision));
  }
  if (is_found) return statements;
  return Status(ErrorCode::not_found, concat("none of these nodes has a map of cluster '", shown_value(cluster),
                                             "'; `chainring status` names the data that they have"));
}

std::vector<client::RedisEndpoint> NodeStatements::nodes() const {
  return answers_ | std::views::transform(&Answer::node) | std::ranges::to<std::vector>();
}

}  // namespace chainring::cli
