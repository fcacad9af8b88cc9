#include "transfer/follow/eviction_repair.h"

#include <algorithm>

#include "base/text.h"
#include "transfer/source/key_reader.h"

namespace chainring::transfer {
namespace {

// Whether the command leaves an evicted key either absent or as it is at the source.
bool is_safe_after_eviction(protocol::CommandId id, std::span<const std::string_view> words) {
  using Id = protocol::CommandId;
  if (id == Id::set) {
    return std::ranges::none_of(words.subspan(3), [](auto word) { return equals_ignoring_case(word, "keepttl"); });
  }
  constexpr std::array kSafe = {Id::setex,  Id::psetex, Id::setnx,   Id::mset,      Id::restore, Id::del,
                                Id::unlink, Id::expire, Id::pexpire, Id::pexpireat, Id::expireat};
  return std::ranges::find(kSafe, id) != kSafe.end();
}

Status replay_dumped(Replay& replay, const DumpedKey& key) {
  using Words = std::vector<std::string_view>;
  if (key.state == DumpedKey::State::at_other_master) return {};
  if (Status selected = replay.add(Words{"SELECT", concat(key.db)}); !selected.ok()) return selected;
  if (key.state == DumpedKey::State::absent) return replay.add(Words{"UNLINK", key.name});
  const std::string deadline = concat(key.deadline == engine::kNoDeadline ? 0 : key.deadline);
  return replay.add(Words{"RESTORE", key.name, deadline, key.payload, "REPLACE", "ABSTTL"});
}

// Each master is asked for all keys, and redirects those of the others.
Status read_from_all(Source& source, uint64_t db, std::span<const std::string_view> names,
                     const KeyReader::Take& take) {
  if (names.empty()) return {};
  for (const OldServer& server : source.servers()) {
    Result<KeyReader> reader = KeyReader::connect(server.endpoint());
    const Status read = reader ? reader->read(db, names, take) : reader.status();
    if (!read.ok()) return server.fault(read);
  }
  return {};
}

}  // namespace

void EvictionRepair::remember(uint64_t db, std::string_view name) {
  if (bytes_ > kNotedBytesMax) is_complete_ = false;
  if (is_complete_ && names_[db].emplace(name).second) bytes_ += name.size() + kBytesPerName;
}

void EvictionRepair::note(uint64_t db, const LoggedCommand& command, std::span<const std::string_view> words) {
  const protocol::CommandId id = command.spec->id;
  if (id == protocol::CommandId::swapdb) names_[command.databases[0]].swap(names_[command.databases[1]]);
  if (!is_complete_ || is_safe_after_eviction(id, words)) return;
  positions_.clear();
  protocol::key_positions(*command.spec, words, positions_);
  for (const size_t position : positions_) {
    remember(db, words[position]);
    for (const uint64_t other : command.databases) remember(other, words[position]);
  }
}

Status EvictionRepair::run(Source& source, Replay& replay) {
  Status read, replayed;
  const auto copy_noted = [&] {
    for (uint64_t db = 0; db < names_.size() && read.ok(); ++db) {
      const std::vector<std::string_view> names(names_[db].begin(), names_[db].end());
      read =
          read_from_all(source, db, names, [&](const DumpedKey& key) { return replayed = replay_dumped(replay, key); });
      names_[db].clear();
    }
  };
  copy_noted();
  // The stand-ins of locks can be evicted too. They come last, so that no other key pushes them out again.
  for (const auto& [name, databases] : replay.stand_ins().locks()) {
    for (size_t db = 0; db < names_.size(); ++db) {
      if (databases[db]) names_[db].insert(name);
    }
  }
  copy_noted();
  if (!replayed.ok()) return replayed;
  constexpr std::string_view kRisk = "keys that were changed after their eviction may have only a part of their value";
  if (!read.ok()) import_warns(concat(kRisk, ", and locks may be missing: ", read.message()));
  if (!is_complete_) import_warns(concat(kRisk, ", because too many keys have changed to copy them again"));
  return {};
}

}  // namespace chainring::transfer
