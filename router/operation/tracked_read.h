// A transaction over several slots that only reads, of a client that caches what it reads.
//
// **[interest-first]** The steps of a transaction come from its leader, so the heads do not learn that this router has
// read their keys. The router therefore first asks each head whether the keys exist, as a tracked read. It sends the
// transaction when all heads have answered. It runs alone among the requests of its client. This costs one round trip,
// and each key counts twice in keyspace_hits or keyspace_misses.
//
// Thread-safety: none. Limits: one more request for each slot, of at most kKeysMax keys.
#pragma once

#include "protocol/wire/transaction.h"
#include "router/operation/operation.h"
#include "router/route/route.h"

namespace chainring::router {

class TrackedRead final : public Operation {
 public:
  static constexpr size_t kKeysMax = 65'536;

  // Begins the transaction, and returns true, if its client tracks keys and the heads can track all that it reads.
  // Otherwise the caller sends it, and a tracking client is told behind the reply to forget what it has read.
  // REQUIRES: `transaction` has spanning_flags(), and its recipient is a client.
  // REQUIRES: `lazy` has the commands of the transaction. It may lack the texts that EvalTexts has added.
  [[nodiscard]] static bool try_begin(Operations& operations, session::Clients& clients, const Placing& placing,
                                      const Dispatcher::Submission& transaction, const protocol::LazyTransaction& lazy);

  struct Interest {
    Place place;
    std::string request;
  };
  // REQUIRES: `interests` is not empty.
  TrackedRead(Services& services, const session::ClientRequest& origin, const Dispatcher::Submission& transaction,
              std::vector<Interest> interests);

  void start(Micros now) override;

 private:
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;

  const Place place_;
  const uint16_t flags_;
  SharedBytes payload_;
  std::vector<Interest> interests_;  // empty after start()
  size_t unanswered_;                // of the interests
  Micros time_left_ = 0;             // until the deadline, at start()
};

}  // namespace chainring::router
