#include <algorithm>
#include <array>
#include <bit>

#include "protocol/command/command.h"

namespace chainring::protocol {
namespace {

using Search = KeySearch::Kind;

constexpr CommandSpec kRows[] = {
#define COMMAND(ID, NAME, SYNTAX, ARITY, FLAGS, ROUTING, ...) \
  {.id = CommandId::ID,                                       \
   .name = (NAME),                                            \
   .syntax = (SYNTAX),                                        \
   .arity = (ARITY),                                          \
   .flags = (FLAGS),                                          \
   .routing = (ROUTING),                                      \
   __VA_ARGS__},
#include "protocol/command/rows/all.inc"
#undef COMMAND
};

constexpr bool is_plain(const CommandSpec& row) {
  const bool by_keys = row.routing == Routing::slot || row.routing == Routing::split_sum ||
                       row.routing == Routing::split_values || row.routing == Routing::split_ok;
  return by_keys && row.has(kTakesKeys) && row.has(kWrite | kReadonly) && row.search.kind != Search::sort &&
         !row.has(kBlocking | kNoMandatoryKeys | kContainer | kSubcommand | kClusterOnly) &&
         row.id != CommandId::watch && row.id != CommandId::explain;
}

constexpr bool signals(const CommandSpec& row) {
  using Id = CommandId;
  constexpr std::array kIds = {Id::lpush,  Id::rpush,     Id::lpushx, Id::rpushx, Id::linsert,
                               Id::lmove,  Id::rpoplpush, Id::xadd,   Id::zadd,   Id::zincrby,
                               Id::del,    Id::unlink,    Id::getdel, Id::delex,  Id::delifeq,
                               Id::rename, Id::renamenx,  Id::copy,   Id::move,   Id::sort};
  return row.has(kNoMandatoryKeys | kStoresResult) || std::ranges::count(kIds, row.id) > 0;
}

// The rows with their derived flags, sorted by name.
constexpr std::array<CommandSpec, kCommandCount> sorted_rows() {
  std::array<CommandSpec, kCommandCount> table = std::to_array(kRows);
  for (CommandSpec& row : table) {
    row.type = group_spec(row.group).type;
    if (std::count(row.name.begin(), row.name.end(), '|') > 0) row.flags |= kSubcommand;
    if ((row.first_key != 0 || row.search.kind != Search::none) && !row.has(kNamesChannels)) row.flags |= kTakesKeys;
    if (is_plain(row)) row.flags |= kPlain;
    if (is_plain(row) && row.first_key == 1 && row.last_key == 1 && row.search.kind == Search::none)
      row.flags |= kOneKey;
    if (signals(row)) row.flags |= kSignals;
  }
  std::sort(table.begin(), table.end(), [](const CommandSpec& a, const CommandSpec& b) { return a.name < b.name; });
  return table;
}
constexpr std::array<CommandSpec, kCommandCount> kTable = sorted_rows();

constexpr std::array<uint16_t, kCommandCount> positions_by_id() {
  std::array<uint16_t, kCommandCount> positions{};
  for (uint16_t i = 0; i < kCommandCount; ++i) positions[static_cast<size_t>(kTable[i].id)] = i;
  return positions;
}
constexpr std::array<uint16_t, kCommandCount> kPositionOf = positions_by_id();

constexpr bool same_name(const CommandSpec& a, const CommandSpec& b) { return a.name == b.name; }
static_assert(std::adjacent_find(kTable.begin(), kTable.end(), same_name) == kTable.end(), "two rows have one name");

constexpr char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c; }

// FNV-1a over the name, without the bit that tells the case of a letter. A subcommand is hashed as "container|name",
// continued from the container's hash.
constexpr uint32_t kHashBasis = 2166136261u;
constexpr uint32_t hash_more(uint32_t hash, std::string_view text) {
  for (const char c : text) hash = (hash ^ static_cast<uint8_t>(c | 0x20)) * 16777619u;
  return hash;
}

// Open addressing with linear probing, built by the compiler; at most a quarter full.
constexpr size_t kHashSlots = std::bit_ceil(kCommandCount * 4);
constexpr uint16_t kEmptySlot = 0xffff;
constexpr size_t bucket_of(uint32_t hash) { return (hash ^ (hash >> 15)) & (kHashSlots - 1); }
constexpr std::array<uint16_t, kHashSlots> make_hash_table() {
  std::array<uint16_t, kHashSlots> slots{};
  slots.fill(kEmptySlot);
  for (uint16_t i = 0; i < kCommandCount; ++i) {
    size_t at = bucket_of(hash_more(kHashBasis, kTable[i].name));
    while (slots[at] != kEmptySlot) at = (at + 1) & (kHashSlots - 1);
    slots[at] = i;
  }
  return slots;
}
constexpr std::array<uint16_t, kHashSlots> kHashTable = make_hash_table();

bool matches(std::string_view lower_name, std::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (lower_name[i] != lower(text[i])) return false;
  }
  return true;
}

// The row whose name is container + '|' + name, or just `name` when the container is empty.
const CommandSpec* lookup(uint32_t hash, std::string_view container, std::string_view name) {
  const size_t prefix = container.empty() ? 0 : container.size() + 1;
  for (size_t at = bucket_of(hash); kHashTable[at] != kEmptySlot; at = (at + 1) & (kHashSlots - 1)) {
    const CommandSpec& row = kTable[kHashTable[at]];
    if (row.name.size() != prefix + name.size() || !matches(row.name.substr(prefix), name)) continue;
    if (prefix == 0 || (row.name[container.size()] == '|' && row.name.starts_with(container))) return &row;
  }
  return nullptr;
}

}  // namespace

std::span<const CommandSpec> command_table() { return kTable; }

const CommandSpec& command(CommandId id) { return kTable[kPositionOf[static_cast<size_t>(id)]]; }

[[gnu::flatten]] const CommandSpec* find_command(std::span<const std::string_view> args) {
  const std::string_view name = args.front();
  const uint32_t hash = hash_more(kHashBasis, name);
  const CommandSpec* found = lookup(hash, {}, name);
  if (found == nullptr || found->has(kSubcommand)) return nullptr;
  if (!found->has(kContainer) || args.size() == 1) return found;
  const CommandSpec* sub = lookup(hash_more(hash_more(hash, "|"), args[1]), found->name, args[1]);
  return sub != nullptr ? sub : found;
}

const CommandSpec* find_command(std::string_view name) { return lookup(hash_more(kHashBasis, name), {}, name); }

}  // namespace chainring::protocol
