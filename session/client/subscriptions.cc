#include "session/client/subscriptions.h"

#include <algorithm>

namespace chainring::session {

bool Subscriptions::add(ClientId client, Kind kind, std::string_view name) {
  const auto index = static_cast<size_t>(kind);
  auto& own = clients_[client];
  if (own[index].contains(name)) return true;
  size_t names = 0;
  for (const auto& of_kind : own) names += of_kind.size();
  if (names >= kNamesMax) return false;
  own[index].emplace(name);
  const auto at = listeners_[index].try_emplace(std::string(name)).first;
  if (kind == Kind::pattern && !at->second.glob) at->second.glob.emplace(at->first);
  at->second.clients.emplace(client, next_version());
  changed_.emplace(kind, name);
  return true;
}

void Subscriptions::remove(ClientId client, Kind kind, std::string_view name) {
  const auto index = static_cast<size_t>(kind);
  const auto own = clients_.find(client);
  if (own == clients_.end()) return;
  const auto named = own->second[index].find(name);
  if (named == own->second[index].end()) return;
  changed_.emplace(kind, name);
  const auto listened = listeners_[index].find(name);
  listened->second.clients.erase(client);
  if (listened->second.clients.empty()) listeners_[index].erase(listened);
  own->second[index].erase(named);
  const bool none =
      std::all_of(own->second.begin(), own->second.end(), [](const auto& of_kind) { return of_kind.empty(); });
  if (none) clients_.erase(own);
}

void Subscriptions::forget(ClientId client) {
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard, Kind::prefix}) {
    for (const std::string& name : names(client, kind)) remove(client, kind, name);
  }
}

std::vector<std::string> Subscriptions::names(ClientId client, Kind kind) const {
  const auto own = clients_.find(client);
  if (own == clients_.end()) return {};
  const auto& names = own->second[static_cast<size_t>(kind)];
  return {names.begin(), names.end()};
}

size_t Subscriptions::count(ClientId client, Kind kind) const {
  const auto own = clients_.find(client);
  return own == clients_.end() ? 0 : own->second[static_cast<size_t>(kind)].size();
}

std::optional<protocol::Listeners> Subscriptions::take_changes() {
  if (changed_.empty() && !events_changed_) return std::nullopt;
  events_changed_ = false;
  protocol::Listeners told;
  told.version = ++version_;
  told.events = events_;
  for (const auto& [kind, name] : changed_) {
    const auto& names = listeners_[static_cast<size_t>(kind)];
    const auto at = names.find(name);
    told.names.push_back({kind, name, at == names.end() ? 0 : static_cast<uint32_t>(at->second.clients.size())});
  }
  changed_.clear();
  return told;
}

protocol::Listeners Subscriptions::all() const {
  protocol::Listeners told;
  told.version = version_;
  told.whole = true;
  told.events = events_;
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard, Kind::prefix}) {
    for (const auto& [name, listened] : listeners_[static_cast<size_t>(kind)]) {
      told.names.push_back({kind, name, static_cast<uint32_t>(listened.clients.size())});
    }
  }
  return told;
}

}  // namespace chainring::session
