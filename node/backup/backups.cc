#include "node/backup/backups.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/key_store.h"

namespace chainring::node {
namespace {

using BackupStep = protocol::BackupRequest::Step;

constexpr std::string_view kHeadsOtherSlots = "has stopped heading some of its slots";

}  // namespace

bool Backups::waits_for_cut(const protocol::BackupRequest& request) const {
  const auto at = attempts_.find(request.attempt);
  return request.step == BackupStep::cut && view_.serving() && at != attempts_.end() &&
         at->second.cut > view_.cut.number();
}

void Backups::on_request(ConnId via, const protocol::BackupRequest& request) {
  protocol::BackupReply reply{request.attempt};
  const auto at = attempts_.find(request.attempt);
  if (request.step == BackupStep::arm) {
    reply.error = arm(via, request);
    reply.is_complete = true;
  } else if (at == attempts_.end() || at->second.via != via) {
    reply.error = "has not heard from the router for too long";
  } else {
    if (request.step != BackupStep::end) reply.error = advance(at->second, request, reply);
    const bool is_read = request.step == BackupStep::read && reply.is_complete;
    if (is_read || request.step == BackupStep::end || !reply.error.empty()) attempts_.erase(at);
  }
  if (request.step != BackupStep::end) protocol::send_frame(transport_, via, protocol::FrameType::backup_reply, reply);
  std::exchange(piece_, {});
  limit_memory();
}

std::string_view Backups::arm(ConnId via, const protocol::BackupRequest& request) {
  if (attempts_.size() == kAttemptsMax) return "is serving too many backups";
  if (request.cut <= view_.cut.number()) return "had passed the cut when it was asked";
  const Micros abandoned_at = view_.now.mono + protocol::kBackupPatience * view_.request_timeout();
  attempts_.insert_or_assign(request.attempt, Attempt{via, request.cut, request.map, abandoned_at, request.is_followed,
                                                      request.tells_deadlines});
  return {};
}

std::string_view Backups::refusal_at_cut(const Attempt& attempt) const {
  if (!view_.serving() || !view_.table.has_ranges()) return "has no lease";
  if (view_.table.placement().is_moving() || store_.fallback_audit.has_open_slots()) return "is moving keys";
  return protocol::backup_map(view_.table.message()) == attempt.map ? "" : "has another cluster map than the router";
}

void Backups::on_cut() {
  engine::Database* const database = store_.database();
  for (auto& [id, attempt] : attempts_) {
    if (attempt.taken || !attempt.refusal.empty() || attempt.cut > view_.cut.number()) continue;
    attempt.refusal = refusal_at_cut(attempt);
    if (!attempt.refusal.empty()) continue;
    attempt.bytes_at_cut = store_.database()->memory_bytes();
    attempt.taken =
        std::make_unique<SlotsAtCut>(store_, attempt.cut, store_.chains().headed(view_.table.headed_by(view_.self)),
                                     view_.key_time(), attempt.tells_deadlines);
  }
  if (database != nullptr) database->store().set_cut(view_.cut.number());
  limit_memory();
}

protocol::Cut Backups::cut_of(const protocol::TransactionId& id) const {
  protocol::Cut cut = view_.cut.number();
  for (const auto& [number, attempt] : attempts_) {
    if (attempt.taken && attempt.taken->was_decided(id)) cut = std::min(cut, attempt.cut - 1);
  }
  return cut;
}

std::string_view Backups::advance(Attempt& attempt, const protocol::BackupRequest& request,
                                  protocol::BackupReply& reply) {
  attempt.abandoned_at = view_.now.mono + protocol::kBackupPatience * view_.request_timeout();
  if (!attempt.taken) return attempt.refusal.empty() ? refusal_at_cut(attempt) : attempt.refusal;
  SlotsAtCut& taken = *attempt.taken;
  engine::Snapshot& snapshot = taken.snapshot();
  if (snapshot.fault() == engine::Snapshot::Fault::too_large)
    return "has no memory for the old values of the keys that were changed meanwhile";
  if (snapshot.fault() == engine::Snapshot::Fault::early_change) return "got a change from before the cut too late";
  if (!taken.settle()) return kHeadsOtherSlots;
  if (request.step == BackupStep::read) read(snapshot, request, reply);
  reply.is_urgent = snapshot.held_bytes() > share() / 4;
  reply.requests_us = store_.statistics.cpu_ns() / 1000;
  if (request.step == BackupStep::cut) {
    reply.slots = taken.slots();
    reply.is_complete = true;
  } else if (request.step == BackupStep::confirm) {
    if (!view_.serving() || !taken.is_still_headed()) return kHeadsOtherSlots;
    reply.is_complete = true;
    if (attempt.is_followed) return confirm_stream(attempt, reply);
  } else {
    reply.is_complete = taken.is_settled() && snapshot.is_done();
  }
  return {};
}

// A later head must not make a record that belongs to the snapshot, so the earlier cuts have to be closed.
std::string_view Backups::confirm_stream(const Attempt& attempt, protocol::BackupReply& reply) const {
  const StreamBacklog& stream = store_.chains().stream();
  for (const auto& [first, last] : attempt.taken->slots()) {
    for (Slot slot = first; slot <= last; ++slot) {
      if (!stream.keeps(slot, attempt.cut)) return "has not kept the changes since the cut; see stream-backlog";
      reply.is_complete &= stream.closed_below(slot) >= attempt.cut;
    }
  }
  return {};
}

void Backups::read(engine::Snapshot& snapshot, const protocol::BackupRequest& request, protocol::BackupReply& reply) {
  const auto limited = [](uint32_t bytes) -> size_t { return std::min(bytes, protocol::BackupRequest::kBytesMax); };
  store_.statistics.note_other_work();
  if (request.saved_bytes > 0) snapshot.take_saved(limited(request.saved_bytes), piece_);
  if (const size_t wanted = limited(request.read_bytes); piece_.records.size() < wanted)
    snapshot.read(wanted - piece_.records.size(), piece_);
  for (const size_t wanted = limited(request.long_bytes); piece_.long_part.size() < wanted && snapshot.has_long();) {
    snapshot.read_long(wanted - piece_.long_part.size(), piece_);
    // A reply that ends within a key keeps the other heads waiting, so a further key needs enough room.
    if (snapshot.is_within_long() || piece_.long_part.size() > wanted / 2) break;
  }
  reply.has_long = snapshot.has_long();
  reply.is_within_long = snapshot.is_within_long();
  reply.keys = piece_.keys;
  reply.hashes_with_deadlines = piece_.hashes_with_deadlines;
  reply.records = piece_.records;
  reply.long_part = piece_.long_part;
  reply.deadline_ops = piece_.deadline_ops;
}

// What each snapshot may hold even in a full node. REQUIRES: there is an attempt.
uint64_t Backups::share() const { return store_.memory.queue_bytes_max() / attempts_.size(); }

// [backup-yields]. A node without a maxmemory lets snapshots add a quarter to its data.
void Backups::limit_memory() {
  uint64_t held = 0;
  for (const auto& [id, attempt] : attempts_) held += attempt.taken ? attempt.taken->snapshot().held_bytes() : 0;
  for (const auto& [id, attempt] : attempts_) {
    if (!attempt.taken) continue;
    engine::Snapshot& snapshot = attempt.taken->snapshot();
    const uint64_t data = std::max(attempt.bytes_at_cut, store_.database()->memory_bytes());
    const uint64_t total = (store_.memory.max() != 0 ? store_.memory.max() : data + data / 4) + share();
    snapshot.set_limit(total - std::min(total, held - snapshot.held_bytes()), share());
  }
}

void Backups::link_closed(ConnId link) {
  std::erase_if(attempts_, [link](const auto& one) { return one.second.via == link; });
}

void Backups::drop_abandoned() {
  std::erase_if(attempts_, [this](const auto& one) { return one.second.abandoned_at <= view_.now.mono; });
}

Micros Backups::next_tick() const {
  Micros next = kNever;
  for (const auto& [id, attempt] : attempts_) next = std::min(next, attempt.abandoned_at);
  return next;
}

}  // namespace chainring::node
