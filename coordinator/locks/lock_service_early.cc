// The part of LockService that answers requests without waiting for the next batch [early-answers].
//
// Nobody has seen the effects of the entry in flight. So a request that changes nothing may count as earlier than that
// entry and the whole queue, unless its own client has a request there.
#include <algorithm>

#include "coordinator/locks/lock_service.h"

namespace chainring::coordinator {

void LockService::answer_early() {
  auto at = queue_.end();
  while (at != queue_.begin() && std::prev(at)->seen_in != ahead_.number) --at;
  while (at != queue_.end()) {
    if (has_room() && may_run_early(*at)) {
      Pass pass(context_, lines_);  // of its own, because nobody may see what it rolls back
      pass.is_early = true;
      if (run(at, pass)) {
        at = turn_away(at, std::nullopt);
        continue;
      }
    }
    at->seen_in = ahead_.number;
    ahead_.add(at->request, at->key_hashes);
    ++at;
  }
  if (!batcher_.empty()) answer_after_round();
}

bool LockService::may_run_early(const Queued& queued) const {
  const LeaderRequest& request = queued.request;
  if (request.client == 0 || request.origin.waits || request.is_transaction() || queued.key_hashes.empty())
    return false;
  if (request.tracks) return false;  // it would miss the changes of the entry in flight [locks-tracked]
  const LockCommand command = request.command();
  if (ahead_.clients.contains(request.client_key()) || !batcher_.may_pass(request.tag)) return false;
  const auto is_in_use = [this](uint64_t hash) { return ahead_.locks.contains(hash) || context_.is_claimed(hash); };
  if (std::ranges::any_of(queued.key_hashes, is_in_use)) return false;
  const LockSpace& space = context_.space;
  const std::vector<std::string_view> keys = command.keys();
  const auto is_held = [&](std::string_view key) { return space.find(command.db, key) != nullptr; };
  if (command.writes() && std::ranges::none_of(keys, is_held)) return false;  // it is no poll
  // An expiry is committed before any reply that reveals it [lock-time].
  if (!command.spec->has(protocol::kPlain | protocol::kLockCommand)) return space.earliest_deadline() > time();
  return std::ranges::all_of(keys,
                             [&](std::string_view key) { return space.first_deadline(command.db, key) > time(); });
}

}  // namespace chainring::coordinator
