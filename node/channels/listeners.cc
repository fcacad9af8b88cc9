#include "node/channels/listeners.h"

#include <algorithm>

namespace chainring::node {

void Listeners::set(Incarnation id, const protocol::Listeners::Name& name) {
  Names& names = names_[static_cast<size_t>(name.kind)];
  if (name.clients == 0) {
    const auto at = names.find(name.name);
    if (at == names.end()) return;
    at->second.clients.erase(id);
    if (at->second.clients.empty()) names.erase(at);
    return;
  }
  const auto at = names.try_emplace(name.name).first;
  at->second.clients[id] = name.clients;
  if (name.kind == Kind::pattern && !at->second.glob) at->second.glob.emplace(at->first);
}

void Listeners::set_events(Incarnation id, uint32_t events) {
  if (events == 0) {
    events_.erase(id);
  } else {
    events_[id] = events;
  }
  all_events_ = 0;
  for (const auto& [process, wanted] : events_) all_events_ |= wanted;
}

void Listeners::update(Incarnation id, ConnId link, const protocol::Listeners& told, Micros now) {
  Process& from = process(id, now);
  if (!from.is_linked() || from.link != link) from = {.link = link};
  from.version = std::max<uint64_t>(told.version, 1);
  from.known_at = now;
  if (told.whole) forget(id);
  set_events(id, told.events);
  for (const protocol::Listeners::Name& name : told.names) {
    if (static_cast<size_t>(name.kind) < protocol::kChannelKinds) set(id, name);
  }
}

void Listeners::forget(Incarnation id) {
  set_events(id, 0);
  for (Names& names : names_) {
    for (auto& [name, listened] : names) listened.clients.erase(id);
    std::erase_if(names, [](const auto& name) { return name.second.clients.empty(); });
  }
}

void Listeners::link_closed(ConnId link, Micros now) {
  for (auto& [id, one] : processes_) {
    if (one.is_linked() && one.link == link) one.unlinked_at = now;
  }
}

void Listeners::forget_unlinked(Micros by) {
  size_t forgotten = 0;
  for (auto& [id, one] : processes_) {
    if (one.unlinked_at > by) continue;
    ++forgotten;
    if (std::exchange(one.version, 0) == 0) continue;
    one.known_at = one.unlinked_at;
    forget(id);
  }
  for (; forgotten > kForgottenProcessesMax; --forgotten)
    processes_.erase(std::ranges::min_element(processes_, {}, [](const auto& one) { return one.second.unlinked_at; }));
}

bool Listeners::any_unlinked() const {
  return std::ranges::any_of(processes_,
                             [](const auto& one) { return !one.second.is_linked() && one.second.version != 0; });
}

int64_t Listeners::linked_clients(const Listened& listened) const {
  int64_t clients = 0;
  for (const auto& [id, count] : listened.clients) clients += processes_.at(id).is_linked() ? count : 0;
  return clients;
}

bool Listeners::empty() const {
  return std::all_of(names_.begin(), names_.end(), [](const Names& names) { return names.empty(); });
}

Listeners::Audience Listeners::audience(Kind kind, std::string_view channel, Micros now) {
  published_at_ = now;
  Audience audience;
  const auto add = [&](const Listened& listened, bool is_counted) {
    if (is_counted) audience.clients += linked_clients(listened);
    for (const auto& [id, clients] : listened.clients) audience.processes.insert(id);
  };
  const Names& names = names_[static_cast<size_t>(kind)];
  if (const auto at = names.find(channel); at != names.end()) add(at->second, true);
  if (kind != Kind::channel) return audience;
  for (auto& [pattern, listened] : names_[static_cast<size_t>(Kind::pattern)]) {
    const std::optional<bool> matches = listened.glob->try_match(channel);
    if (matches.value_or(true)) add(listened, matches.has_value());
  }
  return audience;
}

std::set<ConnId> Listeners::by_prefix(std::optional<std::string_view> key) const {
  std::set<ConnId> links;
  for (const auto& [prefix, listened] : names_[static_cast<size_t>(Kind::prefix)]) {
    if (key && !key->starts_with(prefix)) continue;
    for (const auto& [id, clients] : listened.clients) {
      if (const Process& one = processes_.at(id); one.is_linked()) links.insert(one.link);
    }
  }
  return links;
}

std::vector<std::string_view> Listeners::names(Kind kind) const {
  std::vector<std::string_view> names;
  for (const auto& [name, listened] : names_[static_cast<size_t>(kind)]) {
    if (linked_clients(listened) > 0) names.emplace_back(name);
  }
  return names;
}

int64_t Listeners::count(Kind kind, std::string_view name) const {
  const Names& names = names_[static_cast<size_t>(kind)];
  const auto at = names.find(name);
  return at == names.end() ? 0 : linked_clients(at->second);
}

}  // namespace chainring::node
