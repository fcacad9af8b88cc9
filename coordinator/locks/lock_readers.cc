#include "coordinator/locks/lock_readers.h"

namespace chainring::coordinator {
namespace {

size_t tracked_bytes(const LockKey& lock) {
  constexpr size_t kOverheadBytes = 256;
  return kOverheadBytes + 2 * lock.second.size();
}

}  // namespace

void LockReaders::note_read(const LeaderRequest& request) {
  while (bytes_ > context_.queue_bytes_max(kBytesMax)) note_change(LockKey(by_deadline_.rbegin()->second));
  for (const std::string_view name : request.command().keys()) {
    const auto [at, is_new] = locks_.try_emplace(LockKey(request.db, name));
    at->second.links.insert(request.origin.link);
    if (!is_new) continue;
    by_deadline_.emplace(at->second.deadline, at->first);
    bytes_ += tracked_bytes(at->first);
  }
}

void LockReaders::note_repeated(const LeaderRequest& request) {
  for (const std::string_view name : request.command().keys()) add_to_report(request.origin.link, std::string(name), 0);
}

// A client's own change must not hide that of another client [own-changes-silent].
void LockReaders::add_to_report(ConnId link, const std::string& name, uint64_t client) {
  uint64_t& by = unreported_[link].try_emplace(name, client).first->second;
  if (by != client) by = 0;
}

void LockReaders::note_change(const LockKey& lock, ClientKey by) {
  const auto at = locks_.find(lock);
  if (at == locks_.end()) return;
  for (const ConnId link : at->second.links) add_to_report(link, lock.second, link == by.first ? by.second : 0);
  by_deadline_.erase({at->second.deadline, lock});
  bytes_ -= tracked_bytes(lock);
  locks_.erase(at);
}

void LockReaders::note_any_change() {
  while (any()) note_change(LockKey(locks_.begin()->first));
}

void LockReaders::forget_link(ConnId link) {
  unreported_.erase(link);
  for (auto& [lock, readers] : locks_) readers.links.erase(link);
}

// Every change ends the entry of its lock, so a deadline is looked up only once. The end of a pin counts as a change.
void LockReaders::report() {
  const LockSpace& space = context_.space;
  while (any() && by_deadline_.begin()->first <= space.time()) {
    auto entry = by_deadline_.extract(by_deadline_.begin());
    auto& [deadline, lock] = entry.value();
    if (deadline != INT64_MIN) {
      note_change(lock);
      continue;
    }
    const auto& [db, name] = lock;
    const bool may_expire = space.find(db, name) != nullptr && !space.is_pinned(db, name);
    deadline = locks_.at(lock).deadline = may_expire ? space.first_deadline(db, name) : INT64_MAX;
    by_deadline_.insert(std::move(entry));
  }
  for (const auto& [link, names] : std::exchange(unreported_, {})) {
    protocol::Invalidated message;
    for (const auto& [name, by] : names) message.keys.push_back({name, by});
    context_.host.send(link, protocol::FrameType::invalidated, encode(message));
  }
}

}  // namespace chainring::coordinator
