// Chooses the leader of a transaction over several slots.
//
// **[leader-at-shared-key]** Transactions commit together only if they have the same leader, and a leader unlocks its
// own keys first. So a transaction should be led by the head of the key that others wait for. A router sends it to the
// head of its first key, unless recent transactions have named a later key clearly more often.
//
// Any choice is correct, so a hash collision or a forgotten key only costs time.
//
// Thread-safety: none. Memory: 64 KiB.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/slot.h"
#include "protocol/wire/transaction.h"
#include "router/route/route.h"

namespace chainring::router {

class ContendedKeys {
 public:
  // Notes the keys of a transaction, and returns the slot that should lead it. That is `first` unless another key is
  // named clearly more often. So routers agree on the leader of transactions that share several keys.
  // `sent_bytes` is the size of the payload that is sent, which includes the texts of its scripts.
  // REQUIRES: this router has made the payload of `lazy`.
  [[nodiscard]] Place choose_home(const protocol::LazyTransaction& lazy, size_t sent_bytes, const Placing& placing,
                                  Place first) {
    if (sent_bytes > kParsedBytesMax) return first;
    const Result<protocol::Transaction>& parsed = lazy.parsed();
    ASSERT(parsed.ok(), "the session queues whole commands");
    if (++transactions_ % kHalvedEvery == 0) {
      for (Named& named : named_) named.count /= 2;
    }
    Place home = first;
    uint32_t most = 1;
    for (const protocol::QueuedCommand& command : parsed->commands) {
      if (!protocol::takes_keys(*command.spec)) continue;
      protocol::key_positions(*command.spec, command.args, positions_);
      for (const size_t position : positions_) {
        const uint32_t count = note(command.args[position]);
        if (count <= most + most / 2) continue;
        const Place place = placing.place_of(command.args[position]);
        if (!is_slot(place)) continue;
        home = place;
        most = count;
      }
    }
    return home;
  }

 private:
  static constexpr size_t kRememberedMax = 4096;
  static constexpr uint32_t kHalvedEvery = 256;                 // transactions
  static constexpr size_t kParsedBytesMax = size_t{256} << 10;  // no leader lets a longer transaction join others

  struct Named {
    uint64_t hash = 0;
    uint32_t count = 0;
    uint32_t by = 0;  // the number of the last transaction that named it
  };

  // Returns how many recent transactions have named the key. A rare key does not replace a frequent one.
  uint32_t note(std::string_view key) {
    const uint64_t hash = protocol::key_hash(key);
    Named& named = named_[hash % kRememberedMax];
    if (named.hash != hash && named.count > 1) {
      --named.count;
      return 1;
    }
    if (named.hash != hash) named = {hash, 1, transactions_};
    if (std::exchange(named.by, transactions_) != transactions_) ++named.count;
    return named.count;
  }

  std::vector<Named> named_ = std::vector<Named>(kRememberedMax);
  uint32_t transactions_ = 0;
  std::vector<size_t> positions_;  // scratch
};

}  // namespace chainring::router
