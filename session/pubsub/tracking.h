// Which clients cache which keys (CLIENT TRACKING), so that they can be told to forget them.
//
// The head of a key's slot tells this process of the key's next change. That message may overtake the reply to a read,
// which may wait for earlier requests. So a key that changes while it is being read is told once more, behind the reply
// [invalidation-order]. What a client changes itself is told behind the reply to that request, as Redis does.
//
// A client with BCAST reads at any member, also through other connections. It is told when a change is committed, and
// once more behind each request that names the key and is in flight then [broadcast-after-commit].
//
// **[own-changes-silent]** With NOLOOP, a client gets no invalidation for its own change. It remains a reader of the
// key, because its script or pipeline may have read the key after that change. If another client changes the key in the
// same turn, `invalidated` names neither of them, so both are told.
//
// Thread-safety: none; owned by the Clients. Limits: kKeysMax keys, and forgetful_table_bytes(). Beyond them, clients
// are told to forget other keys for those that come [state-has-room].
#pragma once

#include <deque>
#include <functional>
#include <tuple>
#include <utility>

#include "protocol/wire/table_messages.h"
#include "session/pubsub/subscriptions.h"

namespace chainring::session {

class Tracking {
 public:
  static constexpr size_t kKeysMax = 1'000'000;
  // A turn looks at about so many keys and readers to find those that have to be forgotten [state-in-steps].
  static constexpr size_t kStepItems = 8192;
  static constexpr std::string_view kNoSuchClient = "ERR The client ID you want redirect to does not exist";

  struct Mode {
    bool broadcasts = false;  // BCAST: it is told of all keys with its prefixes
    bool opts_in = false;
    bool opts_out = false;
    bool no_loop = false;
    bool caching = false;               // CLIENT CACHING came, for the next command
    ClientId redirect = 0;              // who is told instead; 0: the client itself
    bool elsewhere = false;             // that is a client of another process,
    bool broken = false;                // which was not found
    std::vector<std::string> prefixes;  // only for start(); the Subscriptions keep them
  };

  Tracking(const Settings& settings, Connections& connections, Subscriptions& subscriptions)
      : settings_(settings), connections_(connections), subscriptions_(subscriptions) {}

  // Answers CLIENT TRACKING ON. A client of another process is looked for first: on_found() gets the reply.
  void start(Client& client, Mode mode);
  void on_found(Client& client, std::string_view reply);
  void stop(Client& client);
  [[nodiscard]] bool tracks(ClientId client) const { return !clients_.empty() && clients_.contains(client); }
  [[nodiscard]] Mode* mode(ClientId client) { return tracks(client) ? &clients_.at(client).mode : nullptr; }
  // Whether the client that is told instead is gone, as far as is known.
  [[nodiscard]] bool is_broken(const Mode& mode) const;
  [[nodiscard]] size_t clients() const { return clients_.size(); }
  [[nodiscard]] size_t keys() const { return keys_.size(); }
  [[nodiscard]] size_t items() const { return items_; }  // each key counts for each of its readers
  [[nodiscard]] size_t bytes() const;                    // of the keys and their readers

  // Note the keys of a request, and return whether its client caches what it reads. REQUIRES: tracks().
  [[nodiscard]] bool track_request(Ticket ticket, const protocol::CommandSpec& command,
                                   std::span<const std::string_view> args);
  [[nodiscard]] bool track_transaction(Ticket ticket, const protocol::LazyTransaction& lazy);
  // Before the request is completed: what its scripts have read; that nobody tells of changes of what it reads.
  void script_read(Ticket ticket, const protocol::ScriptRan& ran);
  void distrust(Ticket ticket);
  // For a command on Raft locks. Returns whether the leader reports the changes of the locks that it names
  // [locks-tracked]. Otherwise it calls distrust(). REQUIRES: track_request() has returned true.
  bool track_locks(Ticket ticket, const protocol::CommandSpec& command);
  [[nodiscard]] bool ignores_own_changes(ClientId client) const {
    return tracks(client) && clients_.at(client).mode.no_loop;
  }
  // Completes the request, and tells behind its reply what has changed meanwhile. See Connections::complete().
  void complete(Client& client, uint64_t position, std::string_view reply, std::string* written = nullptr);

  // These keys have changed: clients that cache them are told to forget them.
  void invalidate(const protocol::Invalidated& invalidated);
  [[nodiscard]] bool has_redirected() const { return !redirected_.empty(); }
  // What clients of other processes are to be told instead of those here that cache the keys, since the last call.
  [[nodiscard]] std::vector<protocol::Redirected> take_redirected() { return std::exchange(redirected_, {}); }
  // Tells a client of this process. Returns false when it is not here.
  bool tell_redirected(const protocol::Redirected& redirected);
  // The client that was to be told is gone.
  void redirect_is_broken(const protocol::Redirected& redirected);
  // That client was not reached, and may live on. So the client that caches the keys is closed [redirect-closes].
  void redirect_has_failed(const protocol::Redirected& redirected);
  // The same for all clients that redirect to other processes.
  void close_redirected();
  // Tells clients to discard everything, because changes may have gone unreported.
  enum class Whose : uint8_t { all, broadcast };
  void discard_all(Whose whose);
  // Call it for each command that passes neither track_request() nor track_transaction(), and is not queued.
  void note_other_command(ClientId client, const protocol::CommandSpec& command);
  // Call it for each new cluster map. Clients forget their keys if the heads cannot know who has read them.
  void follow_map(const protocol::TableMessage& map);
  // Clients are told to forget the cached keys for which `gone` is true, since nobody tells of their changes any more.
  // If there are many keys, tick() goes on with the rest. So `gone` must stay valid.
  using Gone = std::function<bool(std::string_view key)>;
  void forget_keys(Gone gone);
  void tick();
  [[nodiscard]] Micros next_tick() const { return sweeps_.empty() ? kNever : 0; }

 private:
  struct Request {
    std::set<std::string, std::less<>> reads;
    std::set<std::string, std::less<>> writes;
    bool writes_all = false;
    bool runs_scripts = false;                   // and nobody has told yet what they read
    std::vector<std::string> named;              // by those; with BCAST, by the whole request
    bool reads_unnamed = false;                  // with BCAST: it may read other keys too
    bool distrusted = false;                     // all that it reads is told behind the reply,
    bool all_changed = false;                    // or that all keys have changed,
    std::set<std::string, std::less<>> changed;  // or else these
  };
  struct Tracker {
    Mode mode;
    std::map<uint64_t, Request> open;  // by the position of the request
  };
  using Readers = std::map<ClientId, uint32_t>;  // with the number of their requests that are reading it now
  using Keys = std::map<std::string, Readers, std::less<>>;
  struct Sweep {
    Gone gone;
    std::string next = {};  // the key at which it goes on
  };

  // What a cluster map says about the places of keys, and about losses.
  using Layout = std::tuple<uint64_t, TableVersion, uint64_t, std::vector<std::string>, std::vector<std::string>>;
  using Changes = std::map<std::string_view, ClientId>;  // keys, and who has changed them

  void note_named(Ticket ticket, const protocol::CommandSpec& command, const std::vector<std::string>& keys);
  static void repeat_behind_requests(ClientId client, Tracker& tracker, const Changes& changes);
  void end_reads(ClientId client, const Request& request);
  void drop_surplus(size_t added_bytes);
  void tell_by_prefix(const protocol::Invalidated& invalidated, const Changes& sorted,
                      std::map<ClientId, std::vector<std::string>>& told);
  void begin(Client& client, uint64_t position, Mode mode);
  [[nodiscard]] Request& open(Ticket ticket) { return clients_.at(ticket.client).open[ticket.position]; }
  [[nodiscard]] Request* find_open(Ticket ticket);
  [[nodiscard]] bool caches_reads(ClientId client);
  void note_read(Ticket ticket, std::string key);
  void tell_behind_reply(Ticket ticket, bool failed);
  [[nodiscard]] std::vector<ClientId> take(Keys::iterator at, ClientId spared = 0);
  [[nodiscard]] std::vector<ClientId> take_interested(std::string_view key, ClientId spared);
  [[nodiscard]] bool tells_behind(ClientId client, std::optional<std::string_view> key);
  void tell_changes(ClientId client, std::vector<std::string> keys);
  void tell_to_forget(ClientId client, const std::vector<std::string>* keys);
  void tell_changed(const Client& receiver, bool instead, const std::vector<std::string>* keys);

  const Settings& settings_;
  Connections& connections_;
  Subscriptions& subscriptions_;
  std::unordered_map<ClientId, Tracker> clients_;
  std::map<ClientId, Mode> starting_;  // until on_found()
  std::set<ClientId> broadcasters_;    // those of clients_ that have BCAST
  Keys keys_;
  size_t items_ = 0;
  size_t name_bytes_ = 0;     // of keys_
  std::string next_surplus_;  // the key from which on drop_surplus() goes on
  std::deque<Sweep> sweeps_;
  std::vector<protocol::Redirected> redirected_;
  Layout layout_;
};

}  // namespace chainring::session
