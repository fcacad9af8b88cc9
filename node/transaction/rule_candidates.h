// Counts the recent transactions over several slots by the placement rule that would have kept each in one slot. The
// coordinators make suggestions of these counts (coordinator/status/rule_suggestions.h).
//
// Pure. Thread-safety: none; one owner. Limits: kCountedMax rules for each of two periods.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/transaction/shared_prefix.h"
#include "protocol/wire/load_messages.h"

namespace chainring::node {

class RuleCandidates {
 public:
  // A transaction counts in its period and in the next one.
  static constexpr Micros kPeriod = 60 * kMicrosPerSecond;
  static constexpr size_t kCountedMax = 16;
  static constexpr size_t kReportedMax = 4;
  // A word that few keys begin with may name their owner, so it does not leave the node [no-key-shown].
  static constexpr int kKeysMin = 16;

  void count(const SharedPrefix& prefix, Micros now);
  [[nodiscard]] std::vector<protocol::RuleCandidate> frequent(Micros now) const;  // the most frequent one first

 private:
  struct Count {
    uint64_t transactions = 0;
    uint64_t key_bits = 0;
    bool has_bare_key = false;
  };
  using Counts = std::map<std::string, Count>;  // by rule

  std::map<Micros, Counts> periods_;  // by the number of the period
};

}  // namespace chainring::node
