// Mends what evictions in the cluster do to replayed commands.
//
// **[import-evicts]** The cluster may evict keys while the import follows a server. HSET on an evicted hash makes a
// hash with one field, and INCR starts again at 0. So this class remembers the keys of all commands whose result
// depends on an earlier value. After any eviction, the cut-over copies these keys and the locks from the source again.
// So a key is either absent or equal to the source's, or the import warns that it could not ensure this. An append-only
// file has no server to ask, so an eviction fails its import.
//
// Thread-safety: none; run() blocks.
#pragma once

#include <array>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "transfer/logged_command.h"
#include "transfer/replay/replay.h"
#include "transfer/source/source.h"

namespace chainring::transfer {

class EvictionRepair {
 public:
  // REQUIRES: the command is a write, and db < kDatabaseCount.
  void note(uint64_t db, const LoggedCommand& command, std::span<const std::string_view> words);
  // Copies the noted keys and the locks. It warns of those that it cannot read, and fails only if the replay does.
  // REQUIRES: no command of the source is replayed afterwards.
  [[nodiscard]] Status run(Source& source, Replay& replay);

 private:
  // This also limits how much longer the cut-over takes.
  static constexpr size_t kNotedBytesMax = size_t{32} << 20;
  static constexpr size_t kBytesPerName = 100;  // beside the name itself

  void remember(uint64_t db, std::string_view name);

  std::array<std::unordered_set<std::string>, engine::kDatabaseCount> names_;
  size_t bytes_ = 0;
  bool is_complete_ = true;
  std::vector<size_t> positions_;  // kept for its memory
};

}  // namespace chainring::transfer
