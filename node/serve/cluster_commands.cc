#include "node/serve/cluster_commands.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "node/usage/usage.h"
#include "peer/statement_proof.h"
#include "protocol/usage/usage_replies.h"
#include "ring/explain.h"
#include "session/client/logins.h"

namespace chainring::node {
namespace {

using protocol::CommandId;

// What one CLUSTER GETKEYSINSLOT lists at most.
constexpr size_t kListedKeysMax = 100'000;

bool is_slot(int64_t number) { return number >= 0 && number < int64_t{kSlotCount}; }

// Returns nullptr if the directory had no map file of that cluster. An empty id stands for the last cluster.
const protocol::TableStatement* map_on_disk(const NodeView& view, std::string_view id) {
  const auto found = std::ranges::find_if(
      view.on_disk.maps, [&](const auto& map) { return id.empty() || hex(map.table.cluster_id) == id; });
  return found == view.on_disk.maps.end() ? nullptr : &*found;
}

protocol::KeptScripts scripts_of_cluster(const NodeView& view, uint64_t cluster_id) {
  if (cluster_id == view.identity.cluster_id && view.kept_scripts.version.revision != 0) return view.kept_scripts;
  const protocol::TableStatement* const on_disk = map_on_disk(view, hex(cluster_id));
  return on_disk != nullptr ? on_disk->scripts : protocol::KeptScripts();
}

}  // namespace

// The map in the node's directory and the users in its memory may be of different clusters [users-recovered].
protocol::TableStatement table_statement(const NodeView& view, const protocol::UserList& users, std::string_view wanted,
                                         bool may_have_keys) {
  const uint64_t joined = view.table.message().cluster_id;
  protocol::TableStatement statement{view.version.current(), view.identity.id, view.identity.incarnation, 0, 0, {}};
  if (view.table.version() != 0 && (wanted.empty() || wanted == hex(joined))) {
    statement.lease_us = view.lease.length();
    statement.lease_left_us = view.lease.left(view.now.mono);
    statement.table = view.table.message();
    statement.token_generation = view.token_generation;
    if (const protocol::TableStatement* const on_disk = map_on_disk(view, hex(joined))) {
      statement.newest_users = on_disk->newest_users;
      statement.settings = on_disk->settings;
    }
  } else {
    if (const protocol::TableStatement* const on_disk = map_on_disk(view, wanted)) statement = *on_disk;
    statement.runs_in = joined;
  }
  const uint64_t cluster_id = statement.table.cluster_id;
  if (statement.table.version != 0 && cluster_id == view.identity.cluster_id) {
    statement.newest_users = statement.newest_users.merged_with(protocol::UsersNote::of(users));
    if (users.revision >= statement.users.revision) statement.users = users;
    if (view.kept_settings.revision != 0) statement.settings = view.kept_settings;
  }
  statement.workers = static_cast<uint32_t>(view.settings.number(Setting::workers));
  statement.scripts = {};
  for (const protocol::ClusterFiles& files : view.on_disk.files) {
    if (files.has_keys && files.has_map) statement.with_keys.push_back(files.cluster_id);
  }
  if (may_have_keys) statement.with_keys.push_back(view.identity.cluster_id);
  return statement;
}

void ClusterCommands::follow_table() {
  protocol::TableMember self;
  self.id = view_.self;
  self.name = view_.identity.id;
  self.incarnation = view_.identity.incarnation;
  self.host = view_.settings.announced_host();
  self.port = view_.settings.announced_port(view_.port);
  topology_.follow(view_.table, self, view_.now.mono);
}

// A node that has heard nothing yet does not know whether there are users. It has no map then, and gives nothing away.
void ClusterCommands::answer_ring_table(const session::ClientRequest& request) {
  if (request.args.size() > 3)
    return clients_.complete(request.ticket, protocol::error_reply(protocol::errors::kSyntax));
  if (view_.table.version() == 0 && view_.on_disk.is_unread) {
    return clients_.complete(request.ticket,
                             protocol::error_reply("LOADING this node is still reading its directory; try again"));
  }
  protocol::TableStatement statement =
      table_statement(view_, clients_.users().list(), request.args.size() == 3 ? request.args[2] : std::string_view(),
                      store_.has_keys());
  const bool has_users = statement.newest_users.is_in_use || clients_.users().is_in_use();
  if (has_users && !clients_.logins().is_built_in(request.ticket.client)) {
    return clients_.complete(request.ticket, protocol::error_reply(peer::kOnlyBuiltInRecovers));
  }
  if (statement.table.version != 0) statement.scripts = scripts_of_cluster(view_, statement.table.cluster_id);
  // A proof allows guesses of the secret, so only a statement that needs one gets it.
  if (!has_users && statement.table.version != 0 && !view_.settings.text(Setting::peer_secret).empty()) {
    peer::sign_statement(statement, peer::PeerSecrets(view_.settings), view_.now.wall);
  }
  std::string reply;
  protocol::ReplyWriter(reply, request.resp).bulk(protocol::encode_statement(statement));
  clients_.complete(request.ticket, reply);
}

void ClusterCommands::answer(const session::ClientRequest& request) {
  std::string out;
  protocol::ReplyWriter reply(out, request.resp);
  follow_table();
  switch (request.command->id) {
    case CommandId::explain:
      if (!view_.table.has_ranges()) {
        reply.error(protocol::errors::kClusterDown);
        break;
      }
      {
        const protocol::TableRange& range = view_.table.range(view_.table.placement().slot_of(request.args[1]));
        const MemberId head = range.chain.empty() ? kNoMember : range.chain.front();
        ring::explain_key(view_.table, request.args[1], "this node, if it is in the chain, and else the node",
                          ring::contains(range.chain, view_.self) ? view_.self : head, reply);
      }
      break;
    case CommandId::cluster_slots:
      store_.direct_use |= protocol::kWasAskedForSlots;
      return clients_.complete(request.ticket, topology_.slots(request.resp));
    case CommandId::cluster_shards:
      store_.direct_use |= protocol::kWasAskedForSlots;
      return clients_.complete(request.ticket, topology_.shards(request.resp));
    case CommandId::cluster_nodes:
      store_.direct_use |= protocol::kWasAskedForSlots;
      reply.verbatim(topology_.nodes());
      break;
    case CommandId::cluster_info:
      reply.verbatim(topology_.info(view_.serving()));
      break;
    case CommandId::cluster_myid:
      reply.bulk(cluster_node_id(view_.identity.id, view_.identity.incarnation));
      break;
    case CommandId::cluster_myshardid:
      reply.bulk(cluster_shard_id(view_.identity.id, view_.identity.incarnation));
      break;
    case CommandId::cluster_keyslot:
      reply.integer(view_.table.placement().slot_of(request.args[2]));
      break;
    case CommandId::cluster_countkeysinslot:
      count_keys_in_slot(request, reply);
      break;
    case CommandId::cluster_getkeysinslot:
      list_keys_in_slot(request, reply);
      break;
    case CommandId::cluster_slot_stats:
      protocol::answer_slot_stats(request.args, store_.slot_figures(Store::Shown::headed), reply);
      break;
    case CommandId::hotkeys_get:
    case CommandId::hotkeys_reset:
    case CommandId::hotkeys_start:
    case CommandId::hotkeys_stop:
      answer_hot_keys(request, reply);
      break;
    case CommandId::cluster_links:
      reply.array(0);
      break;
    case CommandId::cluster_replicas:
    case CommandId::cluster_slaves:
    case CommandId::cluster_count_failure_reports:
      if (!topology_.knows(request.args[2])) {
        reply.error(concat("ERR Unknown node ", request.args[2]));
      } else if (request.command->id == CommandId::cluster_count_failure_reports) {
        reply.integer(0);
      } else {
        reply.array(0);
      }
      break;
    default:
      reply.error(protocol::errors::unknown_command(request.args[0], request.args.data() + 1, request.args.size() - 1));
  }
  clients_.complete(request.ticket, out);
}

void ClusterCommands::answer_hot_keys(const session::ClientRequest& request, protocol::ReplyWriter& reply) {
  const protocol::CommandId id = request.command->id;
  std::vector<protocol::HotKeysReport> own;
  if (store_.usage) own.push_back(store_.usage->hot_keys(id, request.args, {view_.now.mono, view_.key_time()}));
  protocol::answer_hot_keys(id, request.args, own, reply);
}

void ClusterCommands::count_keys_in_slot(const session::ClientRequest& request, protocol::ReplyWriter& reply) const {
  const std::optional<int64_t> slot = parse_int(request.args[2]);
  if (!slot) return reply.error(protocol::errors::kNotInteger);
  if (!is_slot(*slot)) return reply.error("ERR Invalid slot");
  const engine::Database* database = store_.database();
  const std::array range = {protocol::SlotRange{static_cast<Slot>(*slot), static_cast<Slot>(*slot)}};
  reply.integer(database == nullptr ? 0 : static_cast<int64_t>(database->counts(range, request.db).keys));
}

void ClusterCommands::list_keys_in_slot(const session::ClientRequest& request, protocol::ReplyWriter& reply) const {
  const std::optional<int64_t> slot = parse_int(request.args[2]);
  const std::optional<int64_t> count = parse_int(request.args[3]);
  if (!slot || !count) return reply.error(protocol::errors::kNotInteger);
  if (!is_slot(*slot) || *count < 0) return reply.error("ERR Invalid slot or number of keys");
  const engine::Database* database = store_.database();
  std::vector<std::string_view> keys;
  if (database != nullptr) {
    const size_t keys_max = std::min(static_cast<size_t>(*count), kListedKeysMax);
    keys = database->keys_in(static_cast<Slot>(*slot), request.db, keys_max);
  }
  reply.array(keys.size());
  for (const std::string_view key : keys) reply.bulk(key);
}

}  // namespace chainring::node
