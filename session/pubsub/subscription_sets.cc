#include "session/pubsub/subscription_sets.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/channels/listened.h"
#include "session/client/backend.h"

namespace chainring::session {

size_t SubscriptionSets::Own::count() const {
  size_t count = 0;
  for (const protocol::NameSet& of_kind : names) count += of_kind.size();
  return count;
}

size_t SubscriptionSets::Own::bytes() const {
  return std::accumulate(bytes_of_kind.begin(), bytes_of_kind.end(), size_t{0});
}

const SubscriptionSets::Own& SubscriptionSets::of(ClientId client) const {
  static const Own kNone;
  const auto own = clients_.find(client);
  return own == clients_.end() ? kNone : own->second;
}

bool SubscriptionSets::listens(ClientId client) const {
  return of(client).count() > names(client, Kind::prefix).size();
}

void SubscriptionSets::add(ClientId client, Kind kind, std::string_view name, uint64_t version) {
  protocol::Listened& listened = table_.set(kind, name, {client, version});
  Own& own = clients_[client];
  protocol::NameSet& names = own.names[static_cast<size_t>(kind)];
  names.insert(names.lower_bound(name), &listened);
  own.bytes_of_kind[static_cast<size_t>(kind)] += bytes_of(kind, name);
  ++subscriptions_;
  note_change(listened, listened.holders().size());
  if (kind == Kind::prefix) return;
  own.first_version = std::min(own.first_version, version);
  own.last_version = version;
  own.may_have_mixed |= listened.is_mixed();
}

void SubscriptionSets::end(ClientId client, Kind kind, std::string_view name) {
  const auto own = clients_.find(client);
  if (own == clients_.end()) return;
  protocol::NameSet& names = own->second.names[static_cast<size_t>(kind)];
  const protocol::NameSet::Iterator at = names.lower_bound(name);
  if (!names.is_at(at, name)) return;
  protocol::NameSet::Blocks& ended = ended_[client];
  if (ended.empty()) ended.emplace_back();
  ended.back().push_back(*at);
  names.erase(at);
  own->second.bytes_of_kind[static_cast<size_t>(kind)] -= bytes_of(kind, name);
  ended_bytes_ += bytes_of(kind, name);
  if (own->second.count() == 0) clients_.erase(own);
}

void SubscriptionSets::end_all(ClientId client, Kind kind) {
  const auto own = clients_.find(client);
  if (own == clients_.end()) return;
  for (auto& block : own->second.names[static_cast<size_t>(kind)].take_blocks())
    ended_[client].push_back(std::move(block));
  ended_bytes_ += std::exchange(own->second.bytes_of_kind[static_cast<size_t>(kind)], 0);
  if (own->second.count() == 0) clients_.erase(own);
}

void SubscriptionSets::remove_one(ClientId client) {
  protocol::NameSet::Blocks& ended = ended_.at(client);
  protocol::Listened& listened = *ended.back().back();
  ended.back().pop_back();
  if (ended.back().empty()) ended.pop_back();
  if (ended.empty()) ended_.erase(client);
  ended_bytes_ -= bytes_of(listened.kind(), listened.name());
  --subscriptions_;
  note_change(listened, listened.holders().size() - 1);
  table_.remove(listened, client);
}

void SubscriptionSets::note_mixed(const protocol::Listened& listened) {
  for (const protocol::Holder& holder : listened.holders()) {
    if (const auto own = clients_.find(holder.id); own != clients_.end()) own->second.may_have_mixed = true;
  }
}

// Many clients often subscribe to one channel at the same time, which needs only one change.
void SubscriptionSets::note_change(const protocol::Listened& listened, size_t clients) {
  changed_bytes_ += bytes_of(listened.kind(), listened.name());
  if (changes_.empty() || changes_.back().kind != listened.kind() || changes_.back().name != listened.name())
    changes_.push_back({listened.kind(), std::string(listened.name()), 0});
  changes_.back().clients = static_cast<uint32_t>(clients);
}

}  // namespace chainring::session
