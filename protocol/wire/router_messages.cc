#include "protocol/wire/router_messages.h"

#include <xxhash.h>

namespace chainring::protocol {

uint64_t address_id(const ListedRouter& router) {
  const uint64_t of_host = XXH3_64bits(router.host.data(), router.host.size());
  return XXH3_64bits_withSeed(&router.port, sizeof router.port, of_host) | 1;
}

}  // namespace chainring::protocol
