#include "transfer/open_transactions.h"

#include <algorithm>

#include "engine/keyspace/key_store.h"
#include "engine/rdb/slot_file.h"
#include "node/keys/slot_notes.h"
#include "transfer/input/saved_slots.h"

namespace chainring::transfer {
namespace {

// As a head does it [begun-is-finished].
Status carry_out_vote(engine::Database& database, Slot slot, const protocol::TransactionId& id) {
  const std::vector<std::string> pieces = node::piece_note_names(database, slot, id);
  if (std::ranges::contains(pieces, node::piece_note_name(id, node::kIncompletePiece))) return {};
  for (const std::string& piece : pieces) {
    if (Status applied = database.apply(slot, node::read_note(database, slot, piece)); !applied.ok()) return applied;
  }
  const std::string text = node::read_note(database, slot, node::lock_note_name(id));
  node::LockNote note;
  ByteReader reader(text);
  reader(note);
  if (reader.failed()) return {ErrorCode::corrupt, "the intent record of a transaction is malformed"};
  return database.apply(slot, note.ops);
}

}  // namespace

void OpenTransactions::add_note(Slot slot, std::string_view name) {
  protocol::TransactionId id;
  ByteReader reader(name.substr(std::min<size_t>(1, name.size())));
  reader(id);
  if (reader.failed()) return;
  if (name == node::lock_note_name(id)) votes_[slot].push_back(id);
  if (name == node::decision_note_name(id) || name == node::piece_note_name(id, node::kBegunPiece))
    committed_.insert(id);
}

void OpenTransactions::merge(OpenTransactions other) {
  committed_.merge(other.committed_);
  votes_.merge(other.votes_);
}

ImportSlots OpenTransactions::unfinished() const {
  ImportSlots slots;
  for (const auto& [slot, ids] : votes_)
    slots[slot] = std::ranges::any_of(ids, [this](const auto& id) { return committed_.contains(id); });
  return slots;
}

Result<InputFile> OpenTransactions::finish(const InputFile& from, const ImportSlots& slots) const {
  const Result<io::FilePieces> pieces = read_input(from);
  if (!pieces) return pieces.status();
  engine::Database database({});
  NoPauses pacer;
  std::vector<Slot> loaded;
  const auto wants = [&](Slot slot, std::string_view /*state*/) {
    if (slots[slot]) loaded.push_back(slot);
    return slots[slot];
  };
  Status status = engine::load_slot_file(database, pacer, *pieces, [](const auto&) { return Status(); }, wants);
  for (const Slot slot : loaded) {
    for (const protocol::TransactionId& id : votes_.at(slot)) {
      if (status.ok() && committed_.contains(id)) status = carry_out_vote(database, slot, id);
    }
  }
  if (!status.ok()) return in_file(from.path, status);
  const Result<std::shared_ptr<TemporaryFile>> file = save_slots(database, loaded);
  if (!file) return file.status();
  return InputFile{from.path, *file};
}

}  // namespace chainring::transfer
