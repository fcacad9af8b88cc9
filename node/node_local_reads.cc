// The part of Node that answers the router inside its process, between its own turns [local-read].
#include "node/node.h"

namespace chainring::node {

bool Node::begin_reads(const Reader& reader) {
  const bool has_same_map =
      reader.table_version == view_.table.version() && reader.generation == view_.table.message().generation;
  if (finished_ || !has_same_map) return false;                            // [agreed-slot]
  if (reader.cut < view_.cut.number()) return false;                       // [one-cut]
  if (sessions_.users().is_outdated(reader.users_revision)) return false;  // [requests-state-revision]
  return router_requests_.joint_reader().begin_reads(reader.incarnation);
}

void Node::add_router_traffic(uint64_t bytes) { coordinator_.add_router_traffic(bytes); }

void Node::look_ahead(std::span<session::ReadKey> keys) { router_requests_.joint_reader().look_ahead(keys); }

Node::Outcome Node::read(const session::LocalRead& read, std::string& out) {
  const Outcome outcome = router_requests_.joint_reader().read(read, out);
  if (outcome != Outcome::declined) router_requests_.count_answered_at_once(command_of(read));
  return outcome;
}

// A read can learn of a commit or ask for one, publish a key miss, and leave a hint for other members [always-woken].
void Node::end_reads() {
  router_requests_.joint_reader().end_reads();
  const bool is_hurried = store_.read_hints.is_hurried();
  if (is_hurried) store_.read_hints.work();
  if (is_hurried || store_.chains().has_messages()) member_links_.send_messages();
  wake_parts_with_work();
  agenda_.wake_by(kAcks, store_.chains().next_message_at());
  agenda_.end_turn();
}

}  // namespace chainring::node
