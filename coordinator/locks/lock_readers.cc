#include "coordinator/locks/lock_readers.h"

#include <algorithm>

#include "protocol/wire/delivery_messages.h"

namespace chainring::coordinator {
namespace {

size_t tracked_bytes(const LockKey& lock) {
  constexpr size_t kOverheadBytes = 256;
  return kOverheadBytes + 2 * lock.second.size();
}

}  // namespace

void LockReaders::note_read(const LeaderRequest& request) {
  while (bytes_ > context_.queue_bytes_max(kBytesMax)) tell_readers(LockKey(by_deadline_.rbegin()->second));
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

void LockReaders::listen(ConnId link, const protocol::Listeners& listeners) {
  Broadcast& broadcast = broadcasts_[link];
  broadcast.unconfirmed = listeners.version;
  broadcast.prefixes.clear();
  size_t bytes = 0;
  for (const protocol::Listeners::Name& prefix : listeners.names) {
    bytes += prefix.name.size() + protocol::kPrefixOverheadBytes;
    broadcast.prefixes.push_back(bytes <= protocol::kLockPrefixBytesMax ? prefix.name : std::string());
    if (broadcast.prefixes.back().empty()) break;
  }
}

void LockReaders::broadcast(const std::string& name, ClientKey by) {
  for (const auto& [link, broadcast] : broadcasts_) {
    if (std::ranges::any_of(broadcast.prefixes, [&](const std::string& prefix) { return name.starts_with(prefix); }))
      add_to_report(link, name, link == by.first ? by.second : 0);
  }
}

// report() finds the readers of expired locks by their deadlines.
void LockReaders::note_expired(const std::set<LockKey>& locks) {
  for (const auto& [db, name] : locks) broadcast(name, {});
}

void LockReaders::note_change(const LockKey& lock, ClientKey by) {
  broadcast(lock.second, by);
  tell_readers(lock, by);
}

void LockReaders::tell_readers(const LockKey& lock, ClientKey by) {
  const auto at = locks_.find(lock);
  if (at == locks_.end()) return;
  for (const ConnId link : at->second.links) add_to_report(link, lock.second, link == by.first ? by.second : 0);
  by_deadline_.erase({at->second.deadline, lock});
  bytes_ -= tracked_bytes(lock);
  locks_.erase(at);
}

void LockReaders::note_any_change() {
  while (!locks_.empty()) tell_readers(LockKey(locks_.begin()->first));
  for (auto& [link, broadcast] : broadcasts_) broadcast.all_changed = true;
}

void LockReaders::end() {
  for (const auto& [link, broadcast] : std::exchange(broadcasts_, {}))
    context_.host.send(link, protocol::FrameType::listeners_missed, encode(protocol::ListenersMissed()));
  note_any_change();
  report();
}

void LockReaders::forget_link(ConnId link) {
  unreported_.erase(link);
  broadcasts_.erase(link);
  for (auto& [lock, readers] : locks_) readers.links.erase(link);
}

// Every change ends the entry of its lock, so a deadline is looked up only once. The end of a pin counts as a change.
void LockReaders::report() {
  const LockSpace& space = context_.space;
  while (!locks_.empty() && by_deadline_.begin()->first <= space.time()) {
    auto entry = by_deadline_.extract(by_deadline_.begin());
    auto& [deadline, lock] = entry.value();
    if (deadline != INT64_MIN) {
      tell_readers(lock);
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
  for (auto& [link, broadcast] : broadcasts_) {
    if (std::exchange(broadcast.all_changed, false))
      context_.host.send(link, protocol::FrameType::invalidated, encode(protocol::Invalidated{true, {}}));
    if (const std::optional<uint64_t> version = std::exchange(broadcast.unconfirmed, std::nullopt))
      context_.host.send(link, protocol::FrameType::listeners_known,
                         encode(protocol::ListenersKnown{*version}, context_.host.version().current()));
  }
  std::erase_if(broadcasts_, [](const auto& one) { return one.second.prefixes.empty(); });
}

}  // namespace chainring::coordinator
