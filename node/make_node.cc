#include "node/make_node.h"

#include "node/node.h"
#include "session/settings/setting_overrides.h"

namespace chainring::node {
namespace {

session::RoleFacts node_facts(session::RoleFacts facts, Random& random) {
  facts.client_ids_from = session::draw_client_ids(random);
  facts.role = session::kNodeTraits;
  return facts;
}

}  // namespace

Node::Node(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts)
    : transport_(transport),
      random_(random),
      log_(log),
      view_(std::move(settings), random, facts.incarnation, transport.version()),
      disk_budget_(view_, store_, facts.disk.get()),
      append_log_(view_, store_, disk_budget_, log, facts.disk),
      recent_records_(view_, store_.chains().backlog(), append_log_, facts.disk.get()),
      disk_copies_(view_, store_, disk_budget_, append_log_, recent_records_, log, facts.disk.get()),
      saver_(view_, store_, append_log_, disk_copies_, disk_budget_, log, facts.disk.get()),
      map_file_(view_, view_.on_disk, log, facts.disk.get()),
      direct_clients_(view_, view_.settings, store_, requests_, channels_, info_, transport, random, log,
                      node_facts(std::move(facts), random)) {
  view_.machine = sessions_.facts().machine;
  store_.apply_settings(view_.settings, sessions_.overrides(), log);
  store_.committer.use_listeners(channels_, channels_, channels_.carrier());
  fill_agenda();
}

Node::~Node() {
  if (sessions_.facts().leaves_keys_to_exit && store_.database() != nullptr) store_.database()->leave_keys_to_exit();
}

std::unique_ptr<NodeProcess> make_node(Settings settings, Transport& transport, Random& random, Log& log,
                                       session::RoleFacts facts) {
  return std::make_unique<Node>(std::move(settings), transport, random, log, std::move(facts));
}

}  // namespace chainring::node
