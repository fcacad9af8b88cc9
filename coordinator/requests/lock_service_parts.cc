// Requests on locks that transactions over several slots use.

#include "coordinator/requests/lock_service.h"

namespace chainring::coordinator {

void LockService::reserve(std::span<const uint64_t> key_hashes) {
  reserved_.insert(key_hashes.begin(), key_hashes.end());
}

void LockService::end_reservation(std::span<const uint64_t> key_hashes) {
  for (const uint64_t hash : key_hashes) {
    if (const auto at = reserved_.find(hash); at != reserved_.end()) reserved_.erase(at);
  }
}

bool LockService::is_reserved_or_pinned(std::span<const uint64_t> key_hashes) const {
  return std::any_of(key_hashes.begin(), key_hashes.end(),
                     [this](uint64_t hash) { return reserved_.contains(hash) || state_.locks().pins(hash); });
}

bool LockService::waits_for_part(const LockRequest& request, std::span<const uint64_t> key_hashes,
                                 uint64_t newest_part) const {
  const uint64_t oldest = state_.locks().oldest_part();
  if (oldest == 0 && reserved_.empty()) return false;
  if (request.spec->id == protocol::CommandId::lock_flush) return true;
  return key_hashes.empty() ? oldest != 0 && oldest <= newest_part : is_reserved_or_pinned(key_hashes);
}

void LockService::continue_behind_parts() {
  for (const uint64_t id : std::exchange(awaiting_parts_, {})) {
    advance(id);
    advance_freed();
  }
}

}  // namespace chainring::coordinator
