// What the scripts, or SORT, of one execution may use: keys of their slot, and what is loaded.
//
// **[used-keys]** The keys that a script really used count, declared or not, because a script can compute key names.
// They decide which keys its record names, which commits its reply waits for, which reads wait for it, and which keys
// are tracked for client-side caching.
//
// Thread-safety: none. Lifetime: the Surroundings outlive it.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "engine/script/catalogue.h"
#include "node/execution/execution.h"
#include "node/execution/script_calls.h"
#include "node/keys/arriving_keys.h"
#include "node/keys/transaction_locks.h"

namespace chainring::node {

class ScriptKeys final : public ScriptCalls {
 public:
  struct Surroundings {
    DatabaseRef database;
    const engine::Catalogue& loaded;
    const KeyRules& rules;
    TransactionLocks& locks;
    const size_t& replicas;  // the members of the shortest chain, without its head
    ArrivingKeys& arrivals;
  };

  // `declared`: the keys' hashes. `anywhere`: none was declared, so the script may run in the slot of the first key
  // that it uses. `may_span`: see RequestContext. `memory_error` is empty if there is memory for writes.
  // Call begin_calls() as well.
  void begin(const Surroundings& surroundings, Slot slot, std::vector<uint64_t> declared, bool anywhere, bool may_span,
             std::string_view memory_error);

  // The keys that were declared or used. None: the whole slot, since there are too many.
  [[nodiscard]] std::vector<uint64_t>& hashes() { return hashes_; }
  // The other slot to run in, or kNoSlot for a transaction over several; nothing was changed here.
  [[nodiscard]] std::optional<Slot> wanted() const { return wanted_; }
  // A key that the script wanted to use is locked, or waits for a change of the placement rules. Nothing was changed.
  [[nodiscard]] bool unsettled() const { return unsettled_; }

  [[nodiscard]] const engine::Catalogue& catalogue() const override { return around_->loaded; }
  [[nodiscard]] Status admit(std::string_view key, uint8_t db) override;
  [[nodiscard]] Status admit_anywhere(std::string_view key, uint8_t db) override;
  [[nodiscard]] bool out_of_memory() const override { return !memory_error_.empty(); }
  [[nodiscard]] std::string_view memory_error() const override { return memory_error_; }
  [[nodiscard]] size_t replicas() const override { return around_->replicas; }
  [[nodiscard]] bool leaves_for_all_slots() override;

 private:
  void note(uint64_t hash);
  [[nodiscard]] bool has(uint64_t hash) const;

  const Surroundings* around_ = nullptr;
  Slot slot_ = 0;
  std::vector<uint64_t> hashes_;
  boost::unordered_flat_set<uint64_t> known_;  // the same, once there are many
  std::optional<Slot> wanted_;
  bool may_span_ = false;
  bool anywhere_ = false;
  bool whole_slot_ = false;
  bool unsettled_ = false;
  std::string memory_error_;
};

}  // namespace chainring::node
