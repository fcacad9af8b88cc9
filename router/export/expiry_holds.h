// RING EXPIRY, by which an import keeps all keys from expiring [import-holds-expiry]. A hold belongs to a client's
// connection. The router begins it, renews it, and ends it when the client says so or is gone.
//
// Thread-safety: none. What the constructor gets is not owned, and not used by it. It outlives the operations.
#pragma once

#include <unordered_map>

#include "router/operation/operation.h"

namespace chainring::router {

// A hold that a client has asked for.
struct ClientHold {
  uint64_t holder = 0;  // its name at the coordinators
  // Of the cluster map when the hold was granted.
  uint64_t generation = 0;
  TableVersion version = 0;
};
using ClientHolds = std::unordered_map<session::ClientId, ClientHold>;

class ExpiryHolds {
 public:
  explicit ExpiryHolds(Operations& operations) : operations_(operations) {}

  // REQUIRES: the command is RING EXPIRY.
  void request(const session::ClientRequest& request, Micros deadline);
  // The client's hold ends instead of its next renewal.
  void forget(session::ClientId client) { holds_.erase(client); }

 private:
  Operations& operations_;
  ClientHolds holds_;
};

}  // namespace chainring::router
