// Decides which requests on locks have to wait for earlier ones of the same client [client-order]: two requests of one
// origin on one key are decided in order of arrival, unless both only read.
//
// A router sends the requests of all its clients on one link without naming the client, so the whole link counts as one
// origin. Requests of different origins, or on different keys, do not wait for each other.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "base/world/transport.h"
#include "session/clients.h"

namespace chainring::coordinator {

class LockOrder {
 public:
  // The origin and the keys of a request.
  struct Claim {
    ConnId link = kNoConn;         // the origin: a peer's link,
    session::ClientId client = 0;  // or a client that is connected here
    std::vector<uint64_t> keys;    // their hashes, without the database, since COPY uses two
    bool all_keys = false;         // of SCAN, DBSIZE and others, which read; then `keys` is empty
    bool writes = false;
    bool alone = false;  // of LOCK FLUSH: it waits for all earlier requests of its origin, and all later ones for it
  };

  // Whether a request that arrives now need not wait.
  [[nodiscard]] bool is_free(const Claim& claim) const { return !is_blocked(UINT64_MAX, claim); }

  // Adds an undecided request. REQUIRES: `id` is greater than all that were added before.
  void add(uint64_t id, Claim claim);
  // The request was decided or given up. Requests that waited only for it are added to `freed`; each is added at most
  // once in its life. REQUIRES: it was added.
  void remove(uint64_t id, std::set<uint64_t>& freed);
  void clear();

  [[nodiscard]] bool empty() const { return claims_.empty(); }

 private:
  using Place = std::tuple<ConnId, session::ClientId, uint64_t>;  // an origin and a key
  // The undecided requests of one place. Reads wait for earlier writes, and writes for earlier reads.
  struct Queue {
    std::set<uint64_t> reads;
    std::set<uint64_t> writes;
  };

  // Calls `meet` with the place of each queue that the request is in, and with whether writes wait for writes there.
  template <class Meet>
  static void for_each_place(const Claim& claim, Meet&& meet);
  [[nodiscard]] bool is_blocked(uint64_t id, const Claim& claim) const;
  [[nodiscard]] static bool is_of_origin(const Claim& one, const Claim& other);
  [[nodiscard]] bool is_kept_apart(uint64_t id, const Claim& claim) const;

  std::map<uint64_t, Claim> claims_;
  std::set<uint64_t> alone_;  // the claims that are `alone`: seldom any
  std::map<Place, Queue> queues_;
};

}  // namespace chainring::coordinator
