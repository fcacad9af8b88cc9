#include "engine/keyspace/key_sample.h"

#include <algorithm>
#include <utility>

#include <boost/unordered/unordered_flat_set.hpp>

#include "engine/table/hash_table_impl.h"

namespace chainring::engine {
namespace {

// Keys that are neighbours in a table have nothing in common, and reading them together takes fewer cache misses.
constexpr uint64_t kSampledRunKeys = 16;
// One sample passes at most about so many keys that it cannot take.
constexpr uint64_t kPassedKeysMax = 32'768;

// The keys that a sample is drawn from.
struct Population {
  Population(const KeyStore& keys, Sampled which)
      : store(keys),
        kept(which == Sampled::all_keys ? nullptr : keys.kept_keys()),
        only_expiring(which == Sampled::expiring_keys) {}

  [[nodiscard]] uint64_t count(Slot slot) const {
    const uint64_t all = only_expiring ? store.counts(slot).expiring : store.counts(slot).keys;
    return kept == nullptr ? all : all - (only_expiring ? kept->expiring_of(slot) : kept->keys_of(slot));
  }
  [[nodiscard]] uint64_t count(Slot slot, uint8_t db, const Keyspace& keys) const {
    const KeptSums& left_out = kept == nullptr ? kNothingKept : kept->of(slot, db);
    return only_expiring ? keys.expiring - left_out.expiring : keys.table.size() - left_out.keys;
  }

  const KeyStore& store;
  const KeptKeys* const kept;  // nullptr: none are left out
  const bool only_expiring;
};

// Imagines the keys of all slots in one row, and takes a short run of them at regular distances.
class RunPicker {
 public:
  RunPicker(uint64_t total, uint64_t wanted, Random& random)
      : period_(std::max(total * kSampledRunKeys / wanted, kSampledRunKeys)), at_(random.below(period_)) {}

  // Passes the next `keys` keys if no run reaches them.
  [[nodiscard]] bool skip(uint64_t keys) {
    if (keys != 0 && (at_ < kSampledRunKeys || at_ + keys > period_)) return false;
    at_ += keys;
    return true;
  }
  // Passes the next `keys` keys, and returns how many of them are in runs.
  [[nodiscard]] uint64_t take(uint64_t keys) {
    const uint64_t end = at_ + keys;
    const uint64_t taken = taken_before(end) - taken_before(at_);
    at_ = end % period_;
    return taken;
  }

 private:
  [[nodiscard]] uint64_t taken_before(uint64_t at) const {
    return at / period_ * kSampledRunKeys + std::min(at % period_, kSampledRunKeys);
  }

  const uint64_t period_;
  uint64_t at_;  // within the period
};

struct SampledPart {
  const Keyspace* keys;
  uint64_t count;
  Slot slot;
  uint8_t db;
  uint64_t from;  // a random hash
};

// [spread-sample]. Adds the part as short runs at regular distances, unless it takes most of the table's `keys`.
// Returns whether there are several runs, which may overlap.
bool add_runs(SampledPart part, uint64_t keys, std::vector<SampledPart>& parts) {
  const uint64_t runs = part.count > keys / 2 ? 1 : std::max<uint64_t>(part.count / kSampledRunKeys, 1);
  const uint64_t count = part.count;
  for (uint64_t run = 0; run < runs; ++run, part.from += UINT64_MAX / runs) {
    part.count = (count + run) / runs;
    parts.push_back(part);
  }
  return runs > 1;
}

void drop_repeated(std::vector<SampledKey>& sample) {
  boost::unordered_flat_set<const Entry*> seen;
  seen.reserve(sample.size());
  std::erase_if(sample, [&seen](const SampledKey& key) { return !seen.insert(key.entry).second; });
}

// A bucket has its oldest keys first, so the keys beyond `end` are chosen at random, among those from `begin` on.
void drop_surplus(std::vector<SampledKey>& sample, size_t begin, size_t end, Random& random) {
  while (sample.size() > end) {
    sample[begin + random.below(sample.size() - begin)] = sample.back();
    sample.pop_back();
  }
}

// Adds neighbouring keys from a random place on. REQUIRES: the keyspace has part.count such keys.
void add_sampled(const SampledPart& part, Sampled which, Random& random, std::vector<SampledKey>& sample) {
  const Table& table = part.keys->table;
  const size_t begin = sample.size();
  const size_t end = begin + part.count;
  const auto add = [&](const Entry* entry) { sample.push_back({entry, part.slot, part.db}); };
  if (which == Sampled::expiring_keys) {
    return part.keys->deadlines.for_each_expiring(table, part.from, [&](const Entry& entry) {
      add(&entry);
      return sample.size() < end;
    });
  }
  uint64_t position = table.bucket_start(part.from);
  while (sample.size() < end) position = table.visit_bucket(position, kEndPosition, add) % kEndPosition;
  drop_surplus(sample, begin, end, random);
}

// The same for a table that may have kept keys. `passed` counts the keys that were looked at in vain.
void add_sampled_among_kept(const SampledPart& part, const Population& population, uint64_t& passed, Random& random,
                            std::vector<SampledKey>& sample) {
  const Table& table = part.keys->table;
  const KeptKeys& kept = *population.kept;
  const size_t begin = sample.size();
  const size_t end = begin + part.count;
  const auto wants_more = [&] { return sample.size() < end && passed < kPassedKeysMax; };
  const auto add = [&](const Entry& entry) {
    if (kept.is_kept(part.db, entry.key()) || (population.only_expiring && !entry.has_deadline())) {
      ++passed;
    } else {
      sample.push_back({&entry, part.slot, part.db});
    }
    return wants_more();
  };
  if (kept.lists(part.slot, part.db)) return kept.for_each_listed(part.slot, part.db, part.from, add);
  if (population.only_expiring) return part.keys->deadlines.for_each_expiring(table, part.from, add);
  const uint64_t first = table.bucket_start(part.from);
  uint64_t position = first;
  do {
    table.visit_bucket(position, kEndPosition, [](const Entry* entry) { __builtin_prefetch(entry); });
    position = table.visit_bucket(position, kEndPosition, [&](const Entry* entry) { add(*entry); }) % kEndPosition;
  } while (wants_more() && position != first);
  drop_surplus(sample, begin, end, random);
}

}  // namespace

uint64_t count_keys(const KeyStore& store, std::span<const protocol::SlotRange> slots, Sampled which) {
  const Population population(store, which);
  uint64_t total = 0;
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last; ++slot) total += population.count(static_cast<Slot>(slot));
  }
  return total;
}

// Each loop reads what the one before it has loaded, so that the waits for memory overlap.
std::vector<SampledKey> sample_keys(const KeyStore& store, std::span<const protocol::SlotRange> slots, Sampled which,
                                    uint64_t total, uint64_t wanted, Random& random) {
  const Population population(store, which);
  RunPicker picker(total, std::max(wanted, 2 * kSampledRunKeys), random);
  std::vector<std::pair<Slot, RunPicker>> reached;  // with the picker as it stands before the slot
  for (const auto& [first, last] : slots) {
    for (uint32_t number = first; number <= last; ++number) {
      const auto slot = static_cast<Slot>(number);
      const uint64_t keys = population.count(slot);
      if (picker.skip(keys)) continue;
      reached.emplace_back(slot, picker);
      static_cast<void>(picker.take(keys));
    }
  }
  for (const auto& [slot, before] : reached) load_ahead(store.keyspace(slot, 0));
  std::vector<SampledPart> parts;
  bool may_overlap = false;
  for (auto& [slot, before] : reached) {
    uint64_t left = population.count(slot);
    for (uint8_t db = 0; left > 0; ++db) {
      const Keyspace* const keys = store.keyspace(slot, db);
      if (keys == nullptr) continue;
      const uint64_t here = population.count(slot, db, *keys);
      left -= here;
      if (const uint64_t count = before.take(here); count > 0)
        may_overlap |= add_runs({keys, count, slot, db, random.next()}, here, parts);
    }
  }
  for (const SampledPart& part : parts) part.keys->table.load_bucket(part.from);
  std::vector<SampledKey> sample;
  sample.reserve(std::min(total, wanted) + 4 * kSampledRunKeys);
  // An early end must not always spare the last slots.
  if (population.kept != nullptr && !parts.empty())
    std::ranges::rotate(parts, parts.begin() + static_cast<ptrdiff_t>(random.below(parts.size())));
  uint64_t passed = 0;
  for (const SampledPart& part : parts) {
    if (population.kept == nullptr || population.kept->scope().has_all_of(part.db)) {
      add_sampled(part, which, random, sample);
    } else if (population.kept->scope().has_any_of(part.db) && passed < kPassedKeysMax) {
      add_sampled_among_kept(part, population, passed, random, sample);
    }
  }
  if (may_overlap) drop_repeated(sample);
  for (const SampledKey& key : sample) load_ahead(key.entry);
  for (const SampledKey& key : sample) key.entry->load_value();
  return sample;
}

}  // namespace chainring::engine
