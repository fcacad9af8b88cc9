// The engine: commands with any arguments, and RESTORE of any payload. A follower applies the ops of each command, and
// has what the head has.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "engine/rdb/rdb_value.h"
#include "protocol/slot.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"
#include "tests/fuzz/targets.h"

namespace chainring::fuzz {
namespace {

using engine::Database;
using engine::Session;

void follow(const Session& head, Database& follower) {
  for (const engine::Ops::OfSlot& of_slot : head.ops.slots()) {
    ASSERT(follower.apply(of_slot.slot, of_slot.bytes).ok(), "our own ops are well-formed and fit");
    ASSERT(follower.digest(of_slot.slot) == head.database.digest(of_slot.slot), "a member has what the head has");
  }
}

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find(at), text.size());
    parts.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

// Strings of half a gigabyte are allowed, but a fuzzer shall not wait for them.
bool makes_long_string(std::string_view command, const std::vector<std::string_view>& words) {
  constexpr std::array kWithOffsets = {"setrange", "setbit", "bitfield"};
  constexpr size_t kDigitsMax = 5;
  return std::find(kWithOffsets.begin(), kWithOffsets.end(), command) != kWithOffsets.end() &&
         std::any_of(words.begin() + 2, words.end(), [](std::string_view word) { return word.size() > kDigitsMax; });
}

}  // namespace

// One request in a line, its words separated by a space each.
void fuzz_commands(std::string_view input) {
  Session head;
  Database follower({.hash_seed = 2});
  for (const std::string_view line : split(input, '\n')) {
    const std::vector<std::string_view> words = split(line, ' ');
    const protocol::CommandSpec* command = words.empty() ? nullptr : protocol::find_command(words);
    if (command == nullptr || !Database::runs(command->id) || !protocol::arity_fits(*command, words.size())) continue;
    if (makes_long_string(command->name, words)) continue;
    ASSERT(!head.run(words).empty(), "every command is answered");
    follow(head, follower);
  }
}

namespace {

void restore_in_version(std::string_view input, uint16_t version) {
  std::string payload(input);
  engine::write_footer(payload, version);
  Session head;
  Database follower({.hash_seed = 2});
  const bool taken = head.Run({"restore", "k", "0", payload}) == "+OK\r\n";
  follow(head, follower);
  const Slot slot = protocol::slot_of("k");
  ASSERT(taken || head.database.digest(slot) == Session().database.digest(slot), "what is refused changes nothing");
  const std::string dumped = head.Run({"dump", "k"});
  ASSERT(taken == (dumped != "$-1\r\n"), "what was restored can be dumped");
}

}  // namespace

// A payload without its version and its checksum. The one form that Valkey writes differently is read in both dialects.
void fuzz_restore(std::string_view input) {
  restore_in_version(input, engine::kRdbRedisVersionMax);
  if (input.starts_with(static_cast<char>(engine::kValkeyHashExpiring))) {
    restore_in_version(input, engine::kRdbValkeyVersion);
  }
}

// The records of a file, without its header and its end.
void fuzz_rdb_file(std::string_view input) {
  constexpr Slot kSlots[] = {0};
  const std::string file = engine::as_slot_file(kSlots[0], input);
  const auto is_read = [](std::string_view bytes, size_t each) {
    const engine::RdbReadOptions options{.piece_bytes = each, .payloads = true};
    return engine::read_records(engine::source_of(bytes, each), options, [](const engine::RdbRecord&) {}).ok();
  };
  for (const std::string& bytes : {file, concat("VALKEY080", input, '\xff', std::string(8, '\0'))}) {
    ASSERT(is_read(bytes, bytes.size()) == is_read(bytes, 7), "how a file is cut into pieces does not matter");
  }
  Database loaded({.hash_seed = 1});
  if (!engine::load_slots(loaded, engine::source_of(file)).ok()) return;
  Database again({.hash_seed = 2});
  const Status status = engine::load_slots(again, engine::source_of(engine::saved_slots(loaded, kSlots)));
  ASSERT(status.ok(), "what was loaded can be saved and loaded");
}

}  // namespace chainring::fuzz
