#include "router/local_reads.h"

#include "router/transaction/split_commands.h"
#include "session/client/reply_room.h"
#include "session/diagnostics/slow_log.h"
#include "session/sender/joint_reads.h"

namespace chainring::router {

bool LocalReads::is_open() {
  if (!is_open_.has_value()) {
    is_open_ = node_->begin_reads(
        {incarnation_, table_.message().generation, table_.version(), clients_.users().list().revision, links_.cut()});
  }
  return *is_open_;
}

// The keys are loaded together, so a crash is blamed on the last of these reads. Any quarantine ends this loading, so
// the other reads cannot repeat the crash [router-crash-once]. EXEC loads the keys of a transaction.
[[gnu::noinline]] void LocalReads::look_ahead(std::span<session::ParsedRequest> requests) {
  std::array<session::ParsedRequest*, session::RequestBatch::kRequestsMax> reads;
  size_t count = 0;
  const auto is = [](protocol::CommandId id) {
    return [id](const session::ParsedRequest& one) { return one.command != nullptr && one.command->id == id; };
  };
  keys_.clear();
  for (auto at = requests.begin(); at != requests.end(); ++at) {
    if (!at->is_placed) {
      if (is(protocol::CommandId::multi)(*at)) at = std::find_if(at, requests.end() - 1, is(protocol::CommandId::exec));
    } else if (at->command->has(protocol::kReadonly) && is_slot(at->slot)) {
      reads[count++] = &*at;
      dispatcher_.load_gate(at->slot);
      keys_.push_back({at->args[1], {at->slot}, at->db});
    }
  }
  if (count == 0) return;
  clients_.blame(*reads[count - 1]);
  if (!is_open()) return;
  node_->look_ahead(keys_);
  for (size_t i = 0; i < count; ++i) reads[i]->key_hash = keys_[i].hash;
}

// Outside the home, few reads have the slot of a write, and the client would wait for its other slots too.
bool LocalReads::is_worth_waiting(session::ClientId client, Slot slot) {
  if (slot != protocol::kHomeSlot || !table_.placement().has_home() || !dispatcher_.reads_anywhere() ||
      !dispatcher_.ends_with_sent_write(slot, client))
    return false;
  return std::ranges::any_of(table_.range(slot).chain, [this](MemberId member) {
    return table_.member(member)->incarnation == node_->incarnation();
  });
}

// Only heads tell a client that tracks keys of their changes.
bool LocalReads::admits(const auto& request, size_t bytes) {
  if (request.names_client || bytes > protocol::kJointReadBytesMax || !dispatcher_.allows_bypass()) return false;
  if (dispatcher_.has_no_touch(request.ticket.client)) return false;
  if (!request.alone && dispatcher_.joint_reads().has_reads(request.ticket.client)) return false;  // [local-order]
  return is_open();
}

// It also adds what the router knows about the slots.
bool LocalReads::keeps_order(std::span<session::ReadKey> keys, session::ClientId client, bool alone) {
  for (session::ReadKey& key : keys) {
    if (!dispatcher_.may_bypass(key.of.slot, client, alone)) return false;  // [local-order]
    key.of = dispatcher_.knowledge_of(key.of.slot);
  }
  return true;
}

bool LocalReads::answer(const auto& request, session::LocalRead read, Args logged) {
  using Outcome = session::LocalNode::Outcome;
  read.flags |= protocol::request_flags(request.resp, false);
  if (dispatcher_.reads_anywhere()) read.flags |= protocol::kRequestAnyMember;
  std::string* const output = clients_.reply_output(request.ticket);
  read.lent = &lent_;
  read.room = clients_.reply_room().room_now(request.ticket);
  std::string& out = output != nullptr ? *output : reply_;
  const size_t begin = out.size();
  const Outcome outcome = node_->read(read, out);
  if (outcome == Outcome::declined) return false;
  dispatcher_.count_local_read(outcome == Outcome::read_at_head);
  output != nullptr&& lent_.empty() ? clients_.complete_in_output(request.ticket, out, begin)
                                    : complete_apart(request.ticket, out, begin);
  clients_.slow_log().note_answered_at_once(request.ticket.client, logged);
  return true;
}

// For a reply that is not, or not wholly, in the client's output.
[[gnu::noinline]] void LocalReads::complete_apart(session::Ticket ticket, std::string& out, size_t begin) {
  lent_.empty() ? clients_.complete(ticket, out) : clients_.complete_split(ticket, lent_.take(out, begin));
  reply_.clear();
  if (reply_.capacity() > kOutputLowWater) reply_.shrink_to_fit();
}

[[gnu::noinline, gnu::flatten]] bool LocalReads::try_read(const session::ClientRequest& request) {
  if (!protocol::reads_jointly(*request.command) || !admits(request, request.bytes.size())) return false;
  if (!request.key_hash) return try_several_keys(request);
  const session::ReadCommand command{request.command, request.args, 1};
  session::ReadKey key{request.args[1], {request.slot}, request.db, *request.key_hash};
  return keeps_order({&key, 1}, request.ticket.client, request.alone) &&
         answer(request, {{&command, 1}, {&key, 1}, protocol::kRequestSingle, request.bytes.size()}, request.args);
}

// A command that cannot be split follows all earlier requests of its client [transaction-order].
[[gnu::noinline]] bool LocalReads::try_several_keys(const session::ClientRequest& request) {
  const protocol::CommandSpec& command = *request.command;
  if (!request.alone && !can_be_split(command)) return false;
  commands_.clear();
  keys_.clear();
  if (!add_command(command, request.args, request.db)) return false;
  node_->look_ahead(keys_);
  return keeps_order(keys_, request.ticket.client, request.alone) &&
         answer(request, {commands_, keys_, protocol::kRequestSingle, request.bytes.size()}, request.args);
}

[[gnu::noinline]] bool LocalReads::try_read(const session::ClientTransaction& transaction) {
  constexpr std::array<std::string_view, 1> kExec = {"EXEC"};
  if (transaction.writes || !transaction.alone || !admits(transaction, transaction.payload.size())) return false;
  const Result<protocol::Transaction>& parsed = transaction.lazy->parsed();
  if (!parsed.ok() || !parsed->marks.empty() || parsed->commands.empty()) return false;
  commands_.clear();
  keys_.clear();
  for (const protocol::QueuedCommand& queued : parsed->commands) {
    if (!protocol::reads_jointly(*queued.spec) || !add_command(*queued.spec, queued.args, queued.db)) return false;
  }
  node_->look_ahead(keys_);
  return keeps_order(keys_, transaction.ticket.client, true) &&
         answer(transaction, {commands_, keys_, 0, transaction.payload.size()}, kExec);
}

// Returns false if the command names a Raft lock or no key, or if there are too many keys.
bool LocalReads::add_command(const protocol::CommandSpec& command, Args args, uint8_t db) {
  positions_.clear();
  protocol::key_positions(command, args, positions_);
  if (positions_.empty() || keys_.size() + positions_.size() > protocol::kJointReadSlotsMax) return false;
  for (const size_t position : positions_) {
    const Place place = placing_.place_of(args[position]);
    if (!is_slot(place)) return false;
    dispatcher_.load_gate(place);
    keys_.push_back({args[position], {place}, db});
  }
  commands_.push_back({&command, args, positions_.size()});
  return true;
}

}  // namespace chainring::router
