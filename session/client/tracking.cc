#include "session/client/tracking.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace chainring::session {

Tracking::Mode* Tracking::mode(ClientId client) {
  if (clients_.empty()) return nullptr;
  const auto at = clients_.find(client);
  return at == clients_.end() ? nullptr : &at->second.mode;
}

// Its entries in keys_ go with the next change of each key.
void Tracking::stop(ClientId client) { clients_.erase(client); }

size_t Tracking::prefixes() const {
  size_t count = 0;
  for (const auto& [id, client] : clients_) count += client.mode.prefixes.size();
  return count;
}

std::vector<ClientId> Tracking::all_clients() const {
  std::vector<ClientId> ids;
  for (const auto& [id, client] : clients_) ids.push_back(id);
  return ids;
}

void Tracking::read(ClientId client, uint64_t position, std::vector<std::string> keys) {
  for (const std::string& key : keys) {
    const auto [reader, is_new] = keys_[key].try_emplace(client, 0);
    ++reader->second;
    items_ += is_new ? 1 : 0;
  }
  clients_.at(client).open[position].reads = std::move(keys);
}

void Tracking::read_by_script(ClientId client, uint64_t position, std::vector<std::string> named) {
  Request& request = clients_.at(client).open[position];
  request.runs_scripts = true;
  request.named = std::move(named);
}

void Tracking::script_read(ClientId client, uint64_t position, bool all, std::span<const std::string_view> keys) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return;
  const auto found = at->second.open.find(position);
  if (found == at->second.open.end()) return;
  Request& request = found->second;
  request.runs_scripts = false;
  request.all_changed = request.all_changed || all;
  for (const std::string_view key : keys) {
    const auto [reader, is_new] = keys_[std::string(key)].try_emplace(client, 0);
    ++reader->second;
    items_ += is_new ? 1 : 0;
    request.reads.emplace_back(key);
  }
}

void Tracking::write(ClientId client, uint64_t position, std::vector<std::string> keys) {
  std::sort(keys.begin(), keys.end());
  clients_.at(client).open[position].writes = std::move(keys);
}

void Tracking::distrust(ClientId client, uint64_t position) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return;
  const auto request = at->second.open.find(position);
  if (request != at->second.open.end()) request->second.distrusted = true;
}

Tracking::Forgotten Tracking::answered(ClientId client, uint64_t position, bool failed) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return {};
  const auto request = at->second.open.find(position);
  if (request == at->second.open.end()) return {};
  Request done = std::move(request->second);
  at->second.open.erase(request);
  for (const std::string& key : done.reads) {
    const auto readers = keys_.find(key);
    if (readers == keys_.end()) continue;
    const auto reader = readers->second.find(client);
    if (reader != readers->second.end() && reader->second > 0) --reader->second;
  }
  // An earlier head has run the scripts, and is lost.
  const bool unknown = done.runs_scripts && !done.distrusted && !failed;
  if (done.all_changed || unknown) return {true, {}};
  if (done.runs_scripts && done.distrusted) done.changed.insert(done.named.begin(), done.named.end());
  if (done.distrusted) done.changed.insert(done.reads.begin(), done.reads.end());
  Forgotten forget{false, {done.changed.begin(), done.changed.end()}};
  if (forget.keys.empty() && keys_.size() > kKeysMax) {
    forget.keys.push_back(keys_.begin()->first);
    items_ -= keys_.begin()->second.size();
    keys_.erase(keys_.begin());
  }
  return forget;
}

void Tracking::note_all_changed() {
  for (auto& [id, client] : clients_) {
    for (auto& [position, request] : client.open) request.distrusted = true;
  }
}

// Who is reading the key stays, and is told again behind the reply. A client that has gone over to BCAST mode since it
// read the key is told by its prefixes.
std::vector<ClientId> Tracking::take(std::string_view key, Readers& readers) {
  std::vector<ClientId> told;
  items_ -= std::erase_if(readers, [&](const auto& reader) {
    const auto client = clients_.find(reader.first);
    if (client == clients_.end() || client->second.mode.broadcasts) return true;
    told.push_back(reader.first);
    for (auto& [position, request] : client->second.open) {
      const std::vector<std::string>& reads = request.reads;
      if (std::find(reads.begin(), reads.end(), key) != reads.end()) request.changed.emplace(key);
    }
    return reader.second == 0;
  });
  return told;
}

// With several such requests it is the last one: the key may have been read between them.
bool Tracking::tells_behind(ClientId client, std::string_view key) {
  const auto at = clients_.find(client);
  if (at == clients_.end() || at->second.mode.redirect != 0) return false;
  std::map<uint64_t, Request>& open = at->second.open;
  const auto writes = [key](const auto& request) {
    return std::binary_search(request.second.writes.begin(), request.second.writes.end(), key);
  };
  const auto last = std::find_if(open.rbegin(), open.rend(), writes);
  if (last != open.rend()) last->second.changed.emplace(key);
  return last != open.rend();
}

bool Tracking::tells_all_behind(ClientId client) {
  const auto at = clients_.find(client);
  if (at == clients_.end() || at->second.mode.redirect != 0) return false;
  std::map<uint64_t, Request>& open = at->second.open;
  const auto last = std::find_if(open.rbegin(), open.rend(), [](const auto& one) { return one.second.writes_all; });
  if (last != open.rend()) last->second.all_changed = true;
  return last != open.rend();
}

std::vector<ClientId> Tracking::changed(std::string_view key) {
  const auto at = keys_.find(key);
  if (at == keys_.end()) return {};
  std::vector<ClientId> told = take(key, at->second);
  if (at->second.empty()) keys_.erase(at);
  return told;
}

std::vector<ClientId> Tracking::broadcast(std::string_view key) const {
  std::vector<ClientId> told;
  for (const auto& [id, client] : clients_) {
    const std::vector<std::string>& prefixes = client.mode.prefixes;
    const bool wants = std::any_of(prefixes.begin(), prefixes.end(),
                                   [key](const std::string& prefix) { return key.starts_with(prefix); });
    if (wants) told.push_back(id);
  }
  return told;
}

std::vector<std::vector<std::string>> Tracking::messages(ClientId client, std::vector<std::string> keys) const {
  const Mode& mode = clients_.at(client).mode;
  std::vector<std::vector<std::string>> told;
  if (!mode.broadcasts) {
    for (std::string& key : keys) told.push_back({std::move(key)});
    return told;
  }
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  for (const std::string& prefix : mode.prefixes) {
    std::vector<std::string> fitting;
    std::copy_if(keys.begin(), keys.end(), std::back_inserter(fitting),
                 [&prefix](const std::string& key) { return key.starts_with(prefix); });
    if (!fitting.empty()) told.push_back(std::move(fitting));
  }
  return told;
}

std::map<ClientId, std::vector<std::string>> Tracking::forget_if(
    const std::function<bool(std::string_view key)>& gone) {
  std::map<ClientId, std::vector<std::string>> told;
  std::erase_if(keys_, [&](auto& entry) {
    if (!gone(entry.first)) return false;
    auto& readers = const_cast<Readers&>(entry.second);
    for (const ClientId client : take(entry.first, readers)) told[client].push_back(entry.first);
    return readers.empty();
  });
  return told;
}

}  // namespace chainring::session
