#include "node/keys/watches.h"

#include "base/bytes.h"
#include "engine/change/told_changes.h"

namespace chainring::node {
namespace {

// Marks of this kind begin with this number. Those of locks begin with a count that is never so great.
constexpr uint64_t kMarkOfKeys = 0xffff'6b65'7973'0001;
// The reply to WATCH, which EXEC brings back.
struct WatchMark {
  uint64_t kind = kMarkOfKeys;
  Slot slot = 0;
  Epoch epoch = 0;            // the epoch under which this member watches the keys; other heads do not
  Sequence as_of = 0;         // no key has changed after this record, which is committed when the mark is sent
  uint64_t rules_number = 0;  // KeyRules::number: under other rules a key may be in another slot, and change there
  uint8_t db = 0;
  Millis valid_until = engine::kNoDeadline;  // when the first key expires: in a locked slot no record tells of that
  std::vector<uint64_t> key_hashes;
  void fields(auto& a) { a(kind, slot, epoch, as_of, rules_number, db, valid_until, key_hashes); }
};

}  // namespace

std::string Watches::watch(const Execution& execution, const std::vector<uint64_t>& key_hashes, Sequence needs,
                           Millis now) {
  const Slot slot = execution.slot;
  WatchMark mark;
  mark.slot = slot;
  mark.epoch = chains_.epoch(slot);
  mark.as_of = std::max(needs, chains_.committed(slot));
  mark.rules_number = rules_.number;
  mark.db = execution.db;
  for (const std::string_view key : execution.args.subspan(1)) {
    mark.valid_until = std::min(mark.valid_until, database_->next_expiry(slot, key, execution.db, now));
  }
  mark.key_hashes = key_hashes;
  for (const uint64_t hash : key_hashes) keys_.watch(slot, hash_in_db(mark.db, hash), mark.as_of);
  return encode(mark);
}

void Watches::note_changes(Slot slot, std::string_view ops, Sequence sequence) {
  const auto changed = [&](uint8_t db, std::string_view key) {
    const uint64_t name[] = {hash_in_db(db, database_->hash_of(key))};
    keys_.changed(slot, name, sequence);
  };
  engine::for_each_told_change(ops, changed, [&] { keys_.changed(slot, {}, sequence); });
}

std::optional<Slot> Watches::slot_of_mark(std::string_view mark) {
  const auto decoded = decode<WatchMark>(mark);
  const bool is_own = decoded && decoded->kind == kMarkOfKeys && decoded->slot < kSlotCount;
  return is_own ? std::optional(decoded->slot) : std::nullopt;
}

void Watches::add_watched_keys(const std::vector<std::string>& marks, std::vector<uint64_t>& hashes) {
  for (const std::string& bytes : marks) {
    if (const auto mark = decode<WatchMark>(bytes))
      hashes.insert(hashes.end(), mark->key_hashes.begin(), mark->key_hashes.end());
  }
}

Millis Watches::first_expiry(const std::vector<std::string>& marks) {
  Millis first = engine::kNoDeadline;
  for (const std::string& bytes : marks) {
    if (const auto mark = decode<WatchMark>(bytes)) first = std::min(first, mark->valid_until);
  }
  return first;
}

bool Watches::unchanged(Slot slot, const std::vector<std::string>& marks, Millis now) const {
  bool unchanged = true;
  for (const std::string& bytes : marks) {
    const auto mark = decode<WatchMark>(bytes);
    if (!mark || mark->kind != kMarkOfKeys) return false;
    if (mark->slot != slot) unchanged = false;  // the WATCH was routed again under new rules
    if (mark->valid_until <= now) unchanged = false;
    // Under another epoch another member may have been head meanwhile, and keys_ does not know its changes.
    if (mark->epoch != chains_.epoch(slot)) unchanged = false;
    if (mark->rules_number != rules_.number) unchanged = false;
    for (const uint64_t hash : mark->key_hashes) {
      unchanged = unchanged && keys_.unchanged(slot, hash_in_db(mark->db, hash), mark->as_of);
    }
  }
  return unchanged;
}

}  // namespace chainring::node
