#include "engine/keyspace/hinted_reads.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <vector>

#include "engine/keyspace/key_store.h"
#include "engine/table/hash_table_impl.h"
#include "protocol/wire/eviction_messages.h"

namespace chainring::engine {

// Each loop reads what the one before it has loaded, so that the waits for memory overlap.
[[gnu::flatten]] void apply_read_hints(KeyStore& store, std::string_view hints,
                                       const std::function<bool(Slot)>& is_headed) {
  struct Search {
    protocol::ReadHint hint;
    const Table* table;
    const Entry* likely;
  };
  std::array<Search, kLookedAheadMax> all;
  KeyUses& uses = store.uses();
  while (hints.size() >= sizeof(protocol::ReadHint)) {
    size_t count = 0;
    for (; count < all.size() && hints.size() >= sizeof(protocol::ReadHint);
         hints.remove_prefix(sizeof(protocol::ReadHint))) {
      auto& [hint, table, likely] = all[count];
      std::memcpy(&hint, hints.data(), sizeof hint);
      if (hint.slot >= kSlotCount || hint.db >= kDatabaseCount) continue;
      const Keyspace* const keys = store.keyspace(hint.slot, hint.db);
      if (keys == nullptr || keys->table.size() == 0) continue;
      table = &keys->table;
      table->load_bucket(hint.hash);
      ++count;
    }
    const std::span<Search> searches(all.data(), count);
    for (Search& search : searches) search.likely = search.table->load_item(search.hint.hash);
    for (const auto& [hint, table, likely] : searches) {
      const bool is_found = likely != nullptr && store.hash_of(likely->key()) == hint.hash;
      const Entry* const entry = is_found ? likely : store.find_by_hash({hint.hash, hint.slot, hint.db});
      if (entry == nullptr) continue;
      uses.note_hint(const_cast<Entry&>(*entry), hint, store.ranked_keys_beside(*entry, hint.db),
                     uses.ranks() && is_headed(hint.slot));
    }
  }
}

bool mark_as_used(KeyStore& store, Slot slot, MarkingCursor& cursor, size_t& keys_left) {
  if (store.counts(slot).keys == 0) return true;
  std::vector<Entry*> found;
  for (; cursor.db < kDatabaseCount; cursor = {static_cast<uint8_t>(cursor.db + 1), 0}) {
    const Keyspace* const keys = store.keyspace(slot, cursor.db);
    while (keys != nullptr && keys->table.size() > 0 && cursor.position != kEndPosition) {
      if (keys_left == 0) return false;
      found.clear();
      cursor.position = keys->table.scan(cursor.position, found);
      for (Entry* const entry : found) store.uses().note_unheard(*entry);
      keys_left -= std::min(keys_left, std::max<size_t>(found.size(), 1));
    }
  }
  return true;
}

}  // namespace chainring::engine
