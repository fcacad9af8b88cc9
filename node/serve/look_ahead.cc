// What is loaded before a batch of requests is executed. One request after the other would wait for memory several
// times; here the waits of all overlap.

#include <array>

#include "node/serve/store.h"

namespace chainring::node {

void Store::look_ahead_at(std::span<session::ParsedRequest> requests) const {
  static_assert(session::RequestBatch::kRequestsMax <= engine::kLookedAheadMax);
  if (!database_) return;
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  size_t count = 0;
  std::string_view before;
  for (session::ParsedRequest& request : requests) {
    if (request.command == nullptr || request.command->first_key != 1 || request.args.size() < 2) continue;
    const std::string_view key = request.args[1];
    if (count == 0 || key != before) {  // it is the same when a list is filled
      keys[count++] = {database_->hash_of(key), placement_.slot_of(key), request.db};
    }
    before = key;
    request.slot = keys[count - 1].slot;
    if (has_one_key(*request.command) && !placement_.changing()) request.key_hash = keys[count - 1].hash;
  }
  if (count > 1) chains_.look_ahead({keys.data(), count});
}

}  // namespace chainring::node
