#include "session/pubsub/tracking.h"

#include <algorithm>
#include <functional>

#include "base/settings/client_state.h"
#include "protocol/channels/listened.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using protocol::RespVersion;
using Kind = protocol::ChannelKind;

// Of the changes that wait behind one request. Beyond it, the client is told to discard everything.
constexpr size_t kRepeatedKeysMax = 1024;
// The memory of a key beside its name, and that of each reader.
constexpr size_t kTrackedKeyBytes = 128, kReaderBytes = 48;
// When more calls of forget_keys() are unfinished, all keys are forgotten.
constexpr size_t kSweepsMax = 16;

size_t tracked_bytes(std::string_view key) { return kTrackedKeyBytes + kReaderBytes + key.size(); }

std::vector<std::string> keys_of(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  std::vector<size_t> positions;
  protocol::key_positions(command, args, positions);
  std::vector<std::string> keys;
  for (const size_t position : positions) keys.emplace_back(args[position]);
  return keys;
}

}  // namespace

void Tracking::start(Client& client, Mode mode) {
  const uint64_t position = connections_.open_position(client);
  if (!mode.elsewhere) return begin(client, position, std::move(mode));
  const std::string id = concat(mode.redirect);
  const std::array<std::string_view, 4> args = {"CLIENT", "LIST", "ID", id};
  const std::string bytes = protocol::request_bytes(args);
  starting_[client.id] = std::move(mode);
  connections_.wait_for_reply(client, {position, Awaited::For::redirect});
  auto request = connections_.request_of(client, position, protocol::command(CommandId::client_list), args, bytes);
  request.resp = RespVersion::resp2;
  request.written = nullptr;
  connections_.ask(client, request);
}

void Tracking::on_found(Client& client, std::string_view reply) {
  const uint64_t position = connections_.take_awaited(client).position;
  Mode mode = std::move(starting_.extract(client.id).mapped());
  if (reply.starts_with('$') && !reply.starts_with("$0")) return begin(client, position, std::move(mode));
  connections_.complete(client, position, protocol::error_reply(kNoSuchClient));
}

// A client with prefixes waits until all nodes know them, like a subscriber. Its next reads must not run before that.
void Tracking::begin(Client& client, uint64_t position, Mode mode) {
  std::function<void(Client&)> on_refusal;
  if (!tracks(client.id)) on_refusal = [this](Client& refused) { stop(refused); };
  Mode& present = clients_[client.id].mode;
  if (mode.broadcasts && mode.prefixes.empty()) mode.prefixes.emplace_back();
  const std::vector<std::string> prefixes = std::exchange(mode.prefixes, {});
  present = std::move(mode);
  if (present.broadcasts) broadcasters_.insert(client.id);
  if (present.elsewhere) redirected_.push_back({client.id, present.redirect, false, {}});  // [redirect-closes]
  if (!present.broadcasts) return connections_.complete(client, position, "+OK\r\n");
  subscriptions_.requests().add_prefixes(client, position, prefixes, std::move(on_refusal));
  connections_.hold(client, HoldReason::order);
}

// Its entries in keys_ go with the next change of each key.
void Tracking::stop(Client& client) {
  if (const auto stopped = clients_.extract(client.id)) {
    for (const auto& [position, request] : stopped.mapped().open) end_reads(client.id, request);
  }
  broadcasters_.erase(client.id);
  starting_.erase(client.id);
  subscriptions_.requests().end_all(client, Kind::prefix);
}

bool Tracking::is_broken(const Mode& mode) const {
  return mode.elsewhere ? mode.broken : mode.redirect != 0 && connections_.find(mode.redirect) == nullptr;
}

size_t Tracking::bytes() const { return keys_.size() * kTrackedKeyBytes + name_bytes_ + items_ * kReaderBytes; }

// CLIENT CACHING counts for one command.
bool Tracking::caches_reads(ClientId client) {
  Mode& mode = clients_.at(client).mode;
  if (mode.broadcasts) return false;
  const bool said = std::exchange(mode.caching, false);
  return mode.opts_in ? said : !(mode.opts_out && said);
}

// As in Redis, the commands of CLIENT do not count, and a transaction counts as one command.
void Tracking::note_other_command(ClientId client, const protocol::CommandSpec& command) {
  if (tracks(client) && command.id != CommandId::multi && !command.name.starts_with("client"))
    clients_.at(client).mode.caching = false;
}

void Tracking::note_named(Ticket ticket, const protocol::CommandSpec& command, const std::vector<std::string>& keys) {
  if (!clients_.at(ticket.client).mode.broadcasts) return;
  Request& request = open(ticket);
  request.named.insert(request.named.end(), keys.begin(), keys.end());
  request.reads_unnamed |= protocol::runs_script(command) || protocol::touches_other_keys(command);
}

void Tracking::note_read(Ticket ticket, std::string key) {
  if (!open(ticket).reads.insert(key).second) return;
  const auto [at, is_new_key] = keys_.try_emplace(std::move(key));
  name_bytes_ += is_new_key ? at->first.size() : 0;
  const auto [reader, is_new] = at->second.try_emplace(ticket.client, 0);
  ++reader->second;
  items_ += is_new ? 1 : 0;
}

bool Tracking::track_request(Ticket ticket, const protocol::CommandSpec& command,
                             std::span<const std::string_view> args) {
  if (command.id == CommandId::flushall || command.id == CommandId::flushdb) open(ticket).writes_all = true;
  if (!protocol::takes_keys(command)) return false;
  const bool caches = caches_reads(ticket.client);
  const bool runs_script = protocol::runs_script(command);
  std::vector<std::string> keys = keys_of(command, args);
  if (keys.empty() && !runs_script) return false;
  note_named(ticket, command, keys);
  if (protocol::may_write(command)) open(ticket).writes.insert(keys.begin(), keys.end());
  if (!caches) return false;
  if (runs_script) {
    open(ticket).runs_scripts = true;
    open(ticket).named = std::move(keys);
    return true;
  }
  if (!command.has(protocol::kReadonly)) return false;
  for (std::string& key : keys) note_read(ticket, std::move(key));
  if (protocol::touches_other_keys(command)) distrust(ticket);
  return true;
}

bool Tracking::track_transaction(Ticket ticket, const protocol::LazyTransaction& lazy) {
  const Result<protocol::Transaction>& transaction = lazy.parsed();
  ASSERT(transaction.ok(), "the session queues whole commands");
  std::vector<std::string> read;
  std::vector<std::string> named;  // by scripts
  bool runs_scripts = false;
  for (const protocol::QueuedCommand& command : transaction->commands) {
    const std::vector<std::string> keys = keys_of(*command.spec, command.args);
    note_named(ticket, *command.spec, keys);
    if (protocol::runs_script(*command.spec)) {
      runs_scripts = true;
      named.insert(named.end(), keys.begin(), keys.end());
    }
    if (command.spec->has(protocol::kReadonly)) read.insert(read.end(), keys.begin(), keys.end());
    if (protocol::may_write(*command.spec) && !keys.empty()) open(ticket).writes.insert(keys.begin(), keys.end());
  }
  if (!caches_reads(ticket.client) || (read.empty() && !runs_scripts)) return false;
  for (std::string& key : read) note_read(ticket, std::move(key));
  open(ticket).runs_scripts = runs_scripts;
  open(ticket).named = std::move(named);
  return true;
}

Tracking::Request* Tracking::find_open(Ticket ticket) {
  return tracks(ticket.client) && clients_.at(ticket.client).open.contains(ticket.position) ? &open(ticket) : nullptr;
}

void Tracking::script_read(Ticket ticket, const protocol::ScriptRan& ran) {
  Request* const request = find_open(ticket);
  if (request == nullptr) return;
  request->runs_scripts = false;
  request->all_changed = request->all_changed || ran.read_all;
  for (const std::string_view key : ran.read) note_read(ticket, std::string(key));
}

void Tracking::distrust(Ticket ticket) {
  if (Request* const request = find_open(ticket)) request->distrusted = true;
}

// The replies of the LOCK commands also depend on waiters and pins, whose changes nobody reports.
bool Tracking::track_locks(Ticket ticket, const protocol::CommandSpec& command) {
  Request* const request = find_open(ticket);
  if (request == nullptr) return false;
  if (command.has(protocol::kLockCommand)) {
    distrust(ticket);
    return false;
  }
  request->runs_scripts = false;
  for (std::string& key : std::exchange(request->named, {})) note_read(ticket, std::move(key));
  return true;
}

void Tracking::complete(Client& client, uint64_t position, std::string_view reply, std::string* written) {
  const auto tell = [&] { tell_behind_reply({client.id, position}, reply.starts_with('-')); };
  const std::function<void()> behind = std::cref(tell);  // allocates nothing
  connections_.complete(client, position, reply, written, &behind);
}

// `failed`: the reply is an error, which nobody caches.
void Tracking::tell_behind_reply(Ticket ticket, bool failed) {
  if (find_open(ticket) == nullptr) return;
  const ClientId client = ticket.client;
  Request done = std::move(clients_.at(client).open.extract(ticket.position).mapped());
  end_reads(client, done);
  // An earlier head has run the scripts, and is lost.
  const bool unknown = done.runs_scripts && !done.distrusted && !failed;
  if (done.all_changed || unknown) return tell_to_forget(client, nullptr);
  if (done.runs_scripts && done.distrusted) done.changed.insert(done.named.begin(), done.named.end());
  if (done.distrusted) done.changed.insert(done.reads.begin(), done.reads.end());
  tell_changes(client, {done.changed.begin(), done.changed.end()});
}

void Tracking::end_reads(ClientId client, const Request& request) {
  size_t added_bytes = 0;
  for (const std::string& key : request.reads) {
    added_bytes += tracked_bytes(key);
    const auto readers = keys_.find(key);
    if (readers == keys_.end()) continue;
    const auto reader = readers->second.find(client);
    if (reader != readers->second.end() && reader->second > 0) --reader->second;
  }
  drop_surplus(added_bytes);
}

// The keys are dropped in turn, so that no name is always the first to go. A request looks at twice as much as it may
// have added. So its work is bounded, although keys that are being read stay, and the limit may have been lowered.
void Tracking::drop_surplus(size_t added_bytes) {
  const size_t bytes_max = forgetful_table_bytes(settings_.memory_budget());
  const auto has_surplus = [&] { return keys_.size() > kKeysMax || bytes() > bytes_max; };
  if (added_bytes == 0 || !has_surplus()) return;
  std::map<ClientId, std::vector<std::string>> told;
  auto next = keys_.lower_bound(next_surplus_);
  for (size_t seen = 0, left = keys_.size(); left > 0 && seen < 2 * added_bytes && has_surplus(); --left) {
    if (next == keys_.end()) next = keys_.begin();
    const std::string key = next->first;
    seen += tracked_bytes(key);
    for (const ClientId reader : take(next++)) told[reader].push_back(key);
  }
  next_surplus_ = next == keys_.end() ? std::string() : next->first;
  for (const auto& [client, keys] : told) tell_to_forget(client, &keys);
}

// Its own changes are in the order of its requests anyway.
void Tracking::repeat_behind_requests(ClientId client, Tracker& tracker, const Changes& changes) {
  for (auto& [position, request] : tracker.open) {
    const auto repeat = [&changed = request.changed, client](const Changes::value_type& change) {
      if (change.second != client) changed.emplace(change.first);
    };
    if (request.reads_unnamed) std::ranges::for_each(changes, repeat);
    for (const std::string& key : request.named) {
      if (const auto change = changes.find(key); change != changes.end()) repeat(*change);
    }
    if (request.changed.size() <= kRepeatedKeysMax) continue;
    request.changed.clear();
    request.all_changed = true;
  }
}

// Who is reading the key stays, and is told again behind the reply. A client that has gone over to BCAST mode since it
// read the key is told by its prefixes. The `spared` client stays too, because it may have read the key after its own
// change [own-changes-silent]. A key without readers is erased.
std::vector<ClientId> Tracking::take(Keys::iterator at, ClientId spared) {
  const std::string& key = at->first;
  Readers& readers = at->second;
  std::vector<ClientId> told;
  items_ -= std::erase_if(readers, [&](const auto& reader) {
    const auto client = clients_.find(reader.first);
    if (client == clients_.end() || client->second.mode.broadcasts) return true;
    if (reader.first == spared) return false;
    told.push_back(reader.first);
    if (reader.second == 0) return true;
    for (auto& [position, request] : client->second.open) {
      if (request.reads.contains(key)) request.changed.emplace(key);
    }
    return false;
  });
  if (!readers.empty()) return told;
  name_bytes_ -= key.size();
  keys_.erase(at);
  return told;
}

// Returns the clients that have the key or are reading it. They have to read it again to be told again.
std::vector<ClientId> Tracking::take_interested(std::string_view key, ClientId spared) {
  const auto at = keys_.find(key);
  return at == keys_.end() ? std::vector<ClientId>() : take(at, spared);
}

// The client itself has changed the key, or all keys (nullopt). Returns whether it is told behind the reply to a
// request that is still open. With several such requests it is the last one: the key may have been read between them.
bool Tracking::tells_behind(ClientId client, std::optional<std::string_view> key) {
  auto& [mode, requests] = clients_.at(client);
  const auto writes = [key](const auto& one) { return key ? one.second.writes.contains(*key) : one.second.writes_all; };
  const auto last = mode.redirect != 0 ? requests.rend() : std::find_if(requests.rbegin(), requests.rend(), writes);
  if (last == requests.rend()) return false;
  if (key) last->second.changed.emplace(*key);
  last->second.all_changed |= !key;
  return true;
}

// One message for each key, as Redis does, or in BCAST mode for all keys with one prefix.
void Tracking::tell_changes(ClientId client, std::vector<std::string> keys) {
  connections_.count_deliveries(keys.size(), 0);
  const Mode& mode = clients_.at(client).mode;
  if (!mode.broadcasts) {
    for (std::string& key : keys) {
      const std::vector<std::string> one = {std::move(key)};
      tell_to_forget(client, &one);
    }
    return;
  }
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  std::map<std::string_view, std::vector<std::string>> of_prefix;
  for (const std::string& key : keys) {
    subscriptions_.names(client, Kind::prefix).for_each_prefix_of(key, [&](const protocol::Listened& prefix) {
      of_prefix[prefix.name()].push_back(key);
    });
  }
  for (const auto& [prefix, fitting] : of_prefix) tell_to_forget(client, &fitting);
}

// `keys` is nullptr for all keys.
void Tracking::tell_to_forget(ClientId client, const std::vector<std::string>* keys) {
  const Mode* const mode = this->mode(client);
  if (mode == nullptr) return;
  // FLUSHALL and lost heads concern many slots, one after the other. A client that has read nothing since has nothing
  // to forget, unless it has BCAST and may have read through another connection.
  if (Client* const reader = connections_.find(client); keys == nullptr && reader != nullptr && !mode->broadcasts) {
    if (std::exchange(reader->forgot_all_at, reader->completed) == reader->completed) return;
  }
  const ClientId told = mode->redirect == 0 ? client : mode->redirect;
  if (mode->elsewhere) {
    redirected_.push_back({client, told, keys == nullptr, keys == nullptr ? std::vector<std::string>() : *keys});
  } else if (const Client* const receiver = connections_.find(told)) {
    tell_changed(*receiver, mode->redirect != 0, keys);
  } else {
    redirect_is_broken({client, told, false, {}});
  }
}

// `instead`: of another client, that caches the keys.
void Tracking::tell_changed(const Client& receiver, bool instead, const std::vector<std::string>* keys) {
  std::string text;
  ReplyWriter message(text, receiver.options.resp);
  if (receiver.options.resp == RespVersion::resp3) {
    message.push(2);
    message.bulk("invalidate");
  } else if (instead && receiver.listens) {
    message.array(3);
    message.bulk("message");
    message.bulk("__redis__:invalidate");
  } else {
    return;
  }
  if (keys == nullptr) {
    message.null();
  } else {
    message.array(keys->size());
    for (const std::string& key : *keys) message.bulk(key);
  }
  connections_.push(receiver.id, text);
}

bool Tracking::tell_redirected(const protocol::Redirected& redirected) {
  const Client* const receiver = connections_.find(redirected.told);
  if (receiver == nullptr) return false;
  if (redirected.all || !redirected.keys.empty())
    tell_changed(*receiver, true, redirected.all ? nullptr : &redirected.keys);
  return true;
}

void Tracking::discard_all(Whose whose) {
  for (auto& [client, tracker] : clients_) {
    const bool broadcasts = tracker.mode.broadcasts;
    if (broadcasts ? !subscriptions_.has_prefix_in_force(client) : whose == Whose::broadcast) continue;
    for (auto& [position, request] : tracker.open)  // also what is being read
      (broadcasts ? request.all_changed : request.distrusted) = true;
    if (!tells_behind(client, std::nullopt)) tell_to_forget(client, nullptr);
  }
}

// [invalidate-once]. The end of a move changes no rule, but a process that was cut off may have missed a move and the
// one back.
void Tracking::follow_map(const protocol::TableMessage& map) {
  Layout layout{map.generation, map.last_loss, map.move.era, map.rules, map.lock_prefixes};
  if (layout != layout_) forget_keys([](std::string_view) { return true; });
  layout_ = std::move(layout);
}

void Tracking::invalidate(const protocol::Invalidated& invalidated) {
  if (invalidated.all) return discard_all(Whose::all);
  std::map<ClientId, std::vector<std::string>> told;
  Changes sorted;
  for (const protocol::Invalidated::Key& changed : invalidated.keys) {
    const ClientId spared = ignores_own_changes(changed.by) ? changed.by : 0;
    for (const ClientId client : take_interested(changed.key, spared)) {
      if (client == changed.by && tells_behind(client, changed.key)) continue;
      told[client].emplace_back(changed.key);
    }
    sorted.emplace(changed.key, changed.by);
  }
  for (const ClientId client : broadcasters_) repeat_behind_requests(client, clients_.at(client), sorted);
  tell_by_prefix(invalidated, sorted, told);
  for (const auto& [client, keys] : told) tell_changes(client, keys);
}

// Thousands of clients may track one prefix, so its keys are collected once for all but the writers [fan-out-yields].
// What these have to be told is added to `told`.
void Tracking::tell_by_prefix(const protocol::Invalidated& invalidated, const Changes& sorted,
                              std::map<ClientId, std::vector<std::string>>& told) {
  const protocol::NameSet& prefixes = subscriptions_.sets().table().names(Kind::prefix);
  if (prefixes.empty()) return;
  std::set<ClientId> writers;
  for (const auto& [key, by] : invalidated.keys) writers.insert(by);
  std::map<std::string_view, std::vector<std::string>> keys_of_prefix;
  for (const Changes::value_type& change : sorted) {
    prefixes.for_each_prefix_of(change.first, [&](const protocol::Listened& prefix) {
      keys_of_prefix[prefix.name()].emplace_back(change.first);
    });
  }
  for (const auto& [name, keys] : keys_of_prefix) {
    const protocol::Listened& prefix = *prefixes.find(name);
    for (const auto& [client, since] : prefix.holders()) {
      if (!subscriptions_.sets().goes_on(client, prefix)) continue;
      if (!writers.contains(client)) {
        connections_.count_deliveries(keys.size(), 0);
        tell_to_forget(client, &keys);
        continue;
      }
      for (const auto& [key, by] : invalidated.keys) {
        if (key.starts_with(name) && (by != client || !(ignores_own_changes(by) || tells_behind(by, key))))
          told[client].emplace_back(key);
      }
    }
  }
}

void Tracking::redirect_is_broken(const protocol::Redirected& redirected) {
  Mode* const mode = this->mode(redirected.reader);
  if (mode == nullptr || mode->redirect != redirected.told) return;
  mode->broken = true;
  const Client* const client = connections_.find(redirected.reader);
  if (client == nullptr || client->options.resp == RespVersion::resp2) return;
  std::string text;
  ReplyWriter broken(text, client->options.resp);
  broken.push(2);
  broken.bulk("tracking-redir-broken");
  broken.id(redirected.told);
  connections_.push(redirected.reader, text);
}

void Tracking::redirect_has_failed(const protocol::Redirected& redirected) {
  const Mode* const mode = this->mode(redirected.reader);
  Client* const client = connections_.find_alive(redirected.reader);
  if (mode == nullptr || mode->redirect != redirected.told || client == nullptr || client->state.closing) return;
  redirect_is_broken(redirected);
  connections_.close_after_replies(*client);
  client->holds.has(HoldReason::blocked) ? connections_.kill(*client) : connections_.remove_if_done(*client);
}

void Tracking::close_redirected() {
  for (const auto& [client, tracker] : clients_) {
    if (tracker.mode.elsewhere) redirect_has_failed({client, tracker.mode.redirect, false, {}});
  }
}

void Tracking::forget_keys(Gone gone) {
  if (keys_.empty()) return;
  const bool is_first = sweeps_.empty();
  if (sweeps_.size() == kSweepsMax) {
    sweeps_.clear();
    gone = [](std::string_view) { return true; };
  }
  sweeps_.push_back({std::move(gone)});
  if (is_first) tick();
}

// A key that was read at its new head meanwhile may be reported too, which only costs its client one more read.
void Tracking::tick() {
  constexpr size_t kBytesPerItem = 256;
  if (sweeps_.empty()) return;
  Sweep& sweep = sweeps_.front();
  std::map<ClientId, std::vector<std::string>> told;
  auto next = keys_.lower_bound(sweep.next);
  for (size_t items = 0; next != keys_.end() && items < kStepItems;) {
    const auto at = next++;
    const size_t weight = 1 + at->first.size() / kBytesPerItem;
    items += weight;
    if (!sweep.gone(at->first)) continue;
    items += weight * at->second.size();
    const std::string key = at->first;
    for (const ClientId client : take(at)) told[client].push_back(key);
  }
  if (next == keys_.end()) {
    sweeps_.pop_front();
  } else {
    sweep.next = next->first;
  }
  for (const auto& [client, keys] : told) tell_to_forget(client, &keys);
}

}  // namespace chainring::session
