// Which clients cache which keys (CLIENT TRACKING), so that they can be told to forget them.
//
// The head of a key's slot tells this process of the key's next change. That word may overtake the reply to a read,
// which may wait for earlier requests. So a key that changes while it is being read is told once more, behind the reply
// [invalidation-order]. What a client changes itself is told behind the reply to that request, as Redis does.
//
// Pure. Thread-safety: none; owned by the Session. Limits: kKeysMax keys; beyond it, one is told to be forgotten for
// each that comes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "session/clients.h"

namespace chainring::session {

class Tracking {
 public:
  static constexpr size_t kKeysMax = 1'000'000;

  struct Mode {
    bool broadcasts = false;  // BCAST: it is told of all keys with its prefixes
    bool opts_in = false;
    bool opts_out = false;
    bool no_loop = false;
    bool caching = false;               // CLIENT CACHING came, for the next command
    ClientId redirect = 0;              // who is told instead; 0: the client itself
    bool elsewhere = false;             // that is a client of another process,
    bool broken = false;                // which was not found
    std::vector<std::string> prefixes;  // sorted, each once
  };
  [[nodiscard]] Mode* mode(ClientId client);  // nullptr: it does not track
  void start(ClientId client, Mode mode) { clients_[client].mode = std::move(mode); }
  void stop(ClientId client);
  [[nodiscard]] size_t clients() const { return clients_.size(); }
  [[nodiscard]] size_t keys() const { return keys_.size(); }
  [[nodiscard]] size_t items() const { return items_; }  // each key counts for each of its readers
  [[nodiscard]] size_t prefixes() const;
  [[nodiscard]] std::vector<ClientId> all_clients() const;

  // The request at this position of the client's order reads these keys.
  void read(ClientId client, uint64_t position, std::vector<std::string> keys);
  // It runs scripts, which read other keys: script_read() tells which. When nobody can, it is `named`.
  void read_by_script(ClientId client, uint64_t position, std::vector<std::string> named);
  void script_read(ClientId client, uint64_t position, bool all, std::span<const std::string_view> keys);
  // It changes these, or all keys.
  void write(ClientId client, uint64_t position, std::vector<std::string> keys);
  void write_all(ClientId client, uint64_t position) { clients_.at(client).open[position].writes_all = true; }
  // Nobody will tell of changes of what that request reads.
  void distrust(ClientId client, uint64_t position);
  // What a client is to forget.
  struct Forgotten {
    bool all = false;
    std::vector<std::string> keys;
  };
  // The request was answered; `failed`: by an error, which nobody caches. Returns what to forget behind the reply.
  [[nodiscard]] Forgotten answered(ClientId client, uint64_t position, bool failed);

  // Any key may have changed, also those that are being read.
  void note_all_changed();
  // The key has changed: the clients that have it, or are reading it. They have to read it again to be told again.
  [[nodiscard]] std::vector<ClientId> changed(std::string_view key);
  // The client itself has changed the key. Returns whether it is told behind the reply to a request that is still open.
  [[nodiscard]] bool tells_behind(ClientId client, std::string_view key);
  // The same for all keys.
  [[nodiscard]] bool tells_all_behind(ClientId client);
  // What to tell a client of these keys, message by message: of a single key each, as Redis does, or in BCAST mode of
  // all keys with one prefix. REQUIRES: it tracks.
  [[nodiscard]] std::vector<std::vector<std::string>> messages(ClientId client, std::vector<std::string> keys) const;
  // Clients in BCAST mode that have a prefix of the key.
  [[nodiscard]] std::vector<ClientId> broadcast(std::string_view key) const;
  // The same as changed() for all keys that `gone` names, by client.
  [[nodiscard]] std::map<ClientId, std::vector<std::string>> forget_if(
      const std::function<bool(std::string_view key)>& gone);

 private:
  struct Request {
    std::vector<std::string> reads;
    std::vector<std::string> writes;  // sorted
    bool writes_all = false;
    bool runs_scripts = false;                   // and nobody has told yet what they read
    std::vector<std::string> named;              // by those
    bool distrusted = false;                     // all that it reads is told behind the reply,
    bool all_changed = false;                    // or that all keys have changed,
    std::set<std::string, std::less<>> changed;  // or else these
  };
  struct Client {
    Mode mode;
    std::map<uint64_t, Request> open;  // by the position of the request
  };
  using Readers = std::map<ClientId, uint32_t>;  // with the number of their requests that are reading it now

  [[nodiscard]] std::vector<ClientId> take(std::string_view key, Readers& readers);

  std::unordered_map<ClientId, Client> clients_;
  std::map<std::string, Readers, std::less<>> keys_;
  size_t items_ = 0;
};

}  // namespace chainring::session
