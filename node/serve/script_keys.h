// What the scripts, or SORT, of one execution may use: keys of their slot, and what is loaded. It notes the keys that
// they use, declared or not, since records and replies go by them (R52).
//
// Thread-safety: none. Lifetime: what Surroundings points to outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "base/ids.h"
#include "engine/database.h"
#include "engine/script/catalogue.h"
#include "engine/script/host.h"
#include "node/transaction/key_locks.h"
#include "protocol/channel_messages.h"
#include "protocol/command.h"
#include "protocol/placement_rules.h"

namespace chainring::node {

class ScriptKeys final : public engine::ScriptHost {
 public:
  // How many keys a script or SORT may use without naming them, when they are in several slots, and their bytes.
  static constexpr size_t kLackingMax = 262'144;
  static constexpr size_t kLackingBytesMax = size_t{16} << 20;

  // As of a turn.
  struct Surroundings {
    const engine::Database* database = nullptr;
    const engine::Catalogue* loaded = nullptr;
    const protocol::Placement* placement = nullptr;
    const std::vector<std::string>* lock_prefixes = nullptr;
    const KeyLocks* locks = nullptr;  // of the slot; nullptr: none matter
  };

  // `declared`: the keys' hashes. `anywhere`: none was declared, so the script may run in the slot of the first key
  // that it uses.
  void begin(const Surroundings& surroundings, Slot slot, std::vector<uint64_t> declared, bool anywhere,
             bool out_of_memory);
  // The same on copies of keys from several slots. When the script uses another one, nothing of this run will be kept.
  // But it goes on, as if that key were missing, so that the next run has more of the keys that it needs.
  void begin_gathered(const Surroundings& surroundings, std::vector<uint64_t> gathered, bool out_of_memory);
  // The keys that were declared or used. None: the whole slot, since there are too many.
  [[nodiscard]] std::vector<uint64_t>& hashes() { return hashes_; }
  // The other slot to run in; nothing was changed here.
  [[nodiscard]] std::optional<Slot> wanted() const { return wanted_; }
  // Keys that are not in the script's slot, or were not gathered. Then nothing was changed. What a script lacks behind
  // the first one is a guess.
  [[nodiscard]] const std::vector<std::string>& lacking() const { return lacking_; }
  // A key that the script wanted to use is locked, or a change of the placement rules would move it. Nothing was
  // changed.
  [[nodiscard]] bool unsettled() const { return unsettled_; }

  // What the script reads and calls is noted from now on, as far as somebody wants to know it.
  void note_calls(bool reads, bool all);
  // Whether there is anything that was noted. Lifetime of `ran`: that of this object, until it begins again.
  [[nodiscard]] bool ran(protocol::ScriptRan& ran) const;

  [[nodiscard]] const engine::Catalogue& catalogue() const override { return *around_.loaded; }
  [[nodiscard]] Status admit(std::string_view key, uint8_t db) override;
  [[nodiscard]] bool out_of_memory() const override { return out_of_memory_; }
  void calls(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db) override;

 private:
  void note(uint64_t hash);
  [[nodiscard]] bool note_lacking(std::string_view key);  // false: it would be too many

  Surroundings around_;
  Slot slot_ = 0;
  std::vector<uint64_t> hashes_;
  boost::unordered_flat_set<uint64_t> known_;  // the same, once there are many
  std::optional<Slot> wanted_;
  std::vector<std::string> lacking_;
  size_t lacking_bytes_ = 0;
  bool gathered_ = false;
  bool anywhere_ = false;
  bool whole_slot_ = false;
  bool unsettled_ = false;
  bool out_of_memory_ = false;

  struct Called {
    uint8_t db = 0;
    std::string request;
  };
  bool notes_reads_ = false;
  bool notes_calls_ = false;
  bool read_all_ = false;
  std::set<std::string, std::less<>> read_;
  size_t read_bytes_ = 0;
  std::vector<Called> called_;
  size_t called_bytes_ = 0;
};

}  // namespace chainring::node
