// Runs the commands of a transaction on copies of its keys, when some command has keys in several slots (RENAME,
// SUNIONSTORE, scripts). The result is what each slot has to change.
//
// The copies live in a database of their own, each transaction's in a slot of that. What takes long is suspended.
//
// Thread-safety: none; one owner. The database is not owned and outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "engine/database.h"
#include "node/serve/execution.h"
#include "node/serve/paced_run.h"
#include "node/serve/script_keys.h"
#include "protocol/placement_rules.h"
#include "protocol/transaction.h"

namespace chainring::node {

class Gathering {
 public:
  enum class State : uint8_t {
    suspended,
    done,
    lacks_keys,  // a script or SORT wanted to use lacking(), which were not gathered
    too_long,    // it would change more than a record may hold
  };

  // `room`: a slot of the database that nobody else uses.
  Gathering(engine::Database& copies, Slot room) : copies_(copies), room_(room), run_(copies) {}
  ~Gathering();
  Gathering(const Gathering&) = delete;
  Gathering& operator=(const Gathering&) = delete;

  [[nodiscard]] Slot room() const { return room_; }
  // Takes what some keys hold, as Store::fetch() made it.
  void add(std::string_view values);

  // `keys`: the hashes of all that were gathered. REQUIRES: all values were added.
  State start(const protocol::Transaction& transaction, const RequestContext& requested, Random& random,
              const ScriptKeys::Surroundings& around, std::vector<uint64_t> keys, engine::Audience* audience);
  State resume();  // REQUIRES: suspended

  // When it is done.
  [[nodiscard]] const std::string& reply() const { return run_.reply; }
  // The ops of each slot that changes, by the rules in force. Messages go with `home`.
  [[nodiscard]] std::map<Slot, std::string> ops(const protocol::Placement& placement, Slot home) const;
  [[nodiscard]] const std::vector<std::string>& lacking() const { return run_.script_keys.lacking(); }
  [[nodiscard]] const ScriptKeys& script_keys() const { return run_.script_keys; }

 private:
  using Name = std::pair<uint8_t, std::string>;  // database and key

  State after(PacedRun::State state);

  engine::Database& copies_;
  const Slot room_;
  PacedRun run_;
  bool suspended_ = false;
  int turns_in_vain_ = 0;    // since it has lacked a key
  std::set<Name> gathered_;  // keys that were there
};

}  // namespace chainring::node
