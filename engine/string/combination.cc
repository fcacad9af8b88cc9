#include "engine/string/combination.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/bytes.h"
#include "base/release.h"
#include "engine/string/hyperloglog.h"

namespace chainring::engine {
namespace {

// Below this size, and above this number of sources, sending the result is cheaper than computing it again.
constexpr size_t kCombinedBytesMin = 1024;
constexpr size_t kCombinedSourcesMax = 16;
constexpr size_t kCombinedNameBytesMax = 1024;           // of all keys together, since each op repeats them
constexpr size_t kCombinedBytesMax = size_t{256} << 10;  // by one op

bool sets_first_apart(BitOperation operation) {
  return operation == BitOperation::first_only || operation == BitOperation::others_only ||
         operation == BitOperation::first_and_others;
}

bool keeps_only_bits_of_source(BitOperation operation) {
  return operation == BitOperation::combine_and || operation == BitOperation::first_and_others ||
         operation == BitOperation::first_only;
}

// The size of the ops does not show the memory of a result, so only the first change of a transaction is combined.
bool may_combine_everywhere(const Call& call, std::span<const Key> sources, const Key& to, size_t size) {
  if (!call.ops.empty()) return false;
  if (size < kCombinedBytesMin || sources.size() > kCombinedSourcesMax || to.db >= kDatabaseCount) return false;
  size_t name_bytes = to.text.size();
  for (const Key& source : sources) {
    if (source.slot != to.slot || source.db >= kDatabaseCount) return false;
    name_bytes += source.text.size();
  }
  return name_bytes <= kCombinedNameBytesMax && call.context.members_may_compute &&
         call.version().current() >= kGrowthVersion;
}

// An empty string counts as an absent key.
Status merge_hyperloglogs(KeyStore& store, const Key& key, std::span<const Entry* const> sources) {
  Registers registers{};
  TextScratch scratch;
  for (const Entry* const source : sources) {
    const std::string_view text = source == nullptr ? std::string_view() : source->text(scratch);
    if (!text.empty() && !(HyperLogLog::looks_valid(text) && HyperLogLog::merge(text, registers)))
      return {ErrorCode::corrupt, "a source of the combination is no HyperLogLog"};
  }
  const std::string_view old = store.find(key)->text(scratch);
  if (!old.empty() && !HyperLogLog::looks_valid(old)) return {ErrorCode::corrupt, "the key holds no HyperLogLog"};
  HyperLogLog log(old);
  log.make_dense(registers);
  log.forget_cardinality();
  store.overwrite(key, log.text().size(), {});  // allocates it without room to spare
  store.overwrite(key, 0, log.text());
  return {};
}

}  // namespace

// The first source comes last, because some operations compare it with the union of the others.
void combine_sources(BitOperation operation, size_t sources, const SourceBytes& bytes_of, std::span<char> result) {
  std::string seen;
  for (size_t index = sources; index-- > 0;) {
    TextScratch scratch;
    const std::string_view text = bytes_of(index, scratch);
    const bool begins = index == sources - 1;
    const BitOperation step = index > 0 && sets_first_apart(operation) ? BitOperation::combine_or : operation;
    if (begins && operation != BitOperation::invert) {
      text.copy(result.data(), text.size());
    } else {
      combine_bytes(step, text, result.data(), seen.data());
    }
    if (begins || keeps_only_bits_of_source(step)) std::ranges::fill(result.subspan(text.size()), '\0');
    if (begins && operation == BitOperation::exactly_one) seen.assign(result.data(), result.size());
  }
}

std::optional<Combination> Combination::parse(std::string_view payload) {
  std::optional<Combination> parsed = decode<Combination>(payload);
  const bool is_valid = parsed && parsed->operation <= BitOperation::exactly_one && parsed->db < kDatabaseCount &&
                        parsed->size <= kCombinedBytesMax && parsed->offset <= kStringBytesMax - parsed->size &&
                        !parsed->sources.empty() && parsed->sources.size() <= kCombinedSourcesMax;
  if (!is_valid) parsed.reset();
  return parsed;
}

// The target counts twice, because it is filled with zeros first.
uint64_t Combination::nanos() const {
  constexpr uint64_t kBytesPerNano = 4;
  return size * (sources.size() + 2) / kBytesPerNano;
}

Status apply_combination(KeyStore& store, const Key& key, std::string_view payload) {
  const std::optional<Combination> combination = Combination::parse(payload);
  if (!combination) return {ErrorCode::corrupt, "the combination of strings is malformed"};
  std::array<const Entry*, kCombinedSourcesMax> entries{};
  const size_t sources = combination->sources.size();
  for (size_t i = 0; i < sources; ++i) {
    entries[i] = store.find(store.key_in(key.slot, combination->sources[i], combination->db));
    if (entries[i] != nullptr && entries[i]->type() != ValueType::string)
      return {ErrorCode::corrupt, "a source of the combination is no string"};
  }
  store.count_combination(combination->nanos());
  if (!combination->operation) return merge_hyperloglogs(store, key, std::span(entries).first(sources));
  const BitOperation operation = *combination->operation;
  const auto bytes_of = [&](size_t index, TextScratch& scratch) {
    const Entry* const entry = entries[index];
    return entry == nullptr ? std::string_view() : entry->text_part(combination->offset, combination->size, scratch);
  };
  TextScratch scratch;
  const bool copies = sources == 1 && operation == BitOperation::combine_or && entries[0] != store.find(key);
  std::string_view bytes = copies ? bytes_of(0, scratch) : std::string_view();
  if (bytes.size() < combination->size) {
    const std::span<char> result(scratch.room(combination->size), combination->size);
    combine_sources(operation, sources, bytes_of, result);
    bytes = {result.data(), result.size()};
  }
  store.overwrite(key, combination->offset, bytes);
  return {};
}

bool combine_everywhere(Call& call, std::optional<BitOperation> operation, std::span<const Key> sources, const Key& to,
                        size_t size, Millis deadline) {
  if (!may_combine_everywhere(call, sources, to, size)) return false;
  call.expect_change(1, size * sources.size());
  Combination combination{.operation = operation, .db = sources.front().db, .sources = {}};
  for (const Key& source : sources) combination.sources.push_back(source.text);
  const bool is_source = to.db == combination.db && std::ranges::contains(combination.sources, to.text);
  const Entry* const kept = is_source ? call.store.find(to) : nullptr;
  if (kept == nullptr) {
    call.set(to, {}, deadline);
  } else if (kept->deadline() != deadline) {
    call.set_deadline(to, deadline);
  }
  if (operation) call.overwrite(to, size, {});  // allocates it once
  for (; combination.offset < size; combination.offset += combination.size) {
    combination.size = static_cast<uint32_t>(std::min(size - combination.offset, kCombinedBytesMax));
    call.change(to, kStringCombine, encode(combination));
    call.step(combination.nanos());
  }
  return true;
}

}  // namespace chainring::engine
