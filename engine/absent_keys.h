// The keys that a script has looked for and not found. A script that creates such a key uses it as a lock, so the key
// is protected [protected-keys].
//
// Thread-safety: none. Limits: only the first kKeysMax keys are remembered; lock scripts look for a few.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace chainring::engine {

class AbsentKeys {
 public:
  static constexpr size_t kKeysMax = 256;

  // `hash` is the key's, by the cluster's seed.
  void add(uint8_t db, uint64_t hash) {
    if (keys_.size() < kKeysMax && std::ranges::find(keys_, hash + db) == keys_.end()) keys_.push_back(hash + db);
  }
  // Returns whether the key was found absent, and forgets it.
  [[nodiscard]] bool take(uint8_t db, uint64_t hash) { return !keys_.empty() && std::erase(keys_, hash + db) > 0; }

 private:
  std::vector<uint64_t> keys_;
};

}  // namespace chainring::engine
