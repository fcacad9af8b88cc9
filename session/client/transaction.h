// The commands that one client has queued since MULTI, and the keys that it watches.
//
// The queue holds the client's own bytes. At EXEC the commands for the cluster go to their place as one request.
// Commands that the session answers itself (PING, SELECT, CLIENT GETNAME ...) run when the reply is put together, in
// their positions among the others. SCRIPT, FUNCTION and INFO concern the whole cluster (*wide*). They are asked one
// after the other before the commands of the place run, and their replies are put in their positions as well.
//
// Thread-safety: none; owned by its Client. Limits: protocol/wire/transaction.h.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/activity.h"
#include "protocol/command/command.h"
#include "protocol/wire/request_size.h"
#include "protocol/wire/transaction.h"
#include "session/client/place.h"
#include "session/client/watch_counts.h"

namespace chainring::session {

class Transaction {
 public:
  // ---- MULTI to EXEC
  [[nodiscard]] bool open() const { return open_; }
  void open_queue();
  // An error came while queueing, so EXEC will not run the transaction.
  void fail() { failed_ = open_; }
  [[nodiscard]] bool failed() const { return failed_; }

  // The place of the first key that was watched or queued.
  [[nodiscard]] std::optional<Place> first_place() const { return place_; }
  // Whether its keys are at several places.
  [[nodiscard]] bool spans() const { return spans_; }
  // The placement rules have changed, so the keys that it has so far may be in any slots.
  void distrust_place() { spans_ = spans_ || (place_ && *place_ < kSlotCount); }
  // The size that it would have with one more command.
  [[nodiscard]] protocol::RequestSize size_with(const protocol::CommandSpec& command,
                                                std::span<const std::string_view> args) const;
  // Queues a command. `own`: the session answers it. `spans`: its keys are at several places. REQUIRES: open(),
  // and size_with() is within the limits.
  void queue(const protocol::CommandSpec& command, std::span<const std::string_view> args, bool own,
             std::optional<Place> place, bool spans = false);

  // Queues a SCRIPT or FUNCTION command. REQUIRES: the same, and refuse_wide() is empty.
  void queue_wide(const protocol::CommandSpec& command, std::span<const std::string_view> args);
  // The error for a wide command whose effect would be seen by what stands before it, or would stay although a watched
  // key has changed; else empty.
  [[nodiscard]] std::string refuse_wide(const protocol::CommandSpec& command) const;
  // The bytes of the first wide command that has no reply yet; empty when all have.
  [[nodiscard]] std::string_view next_wide() const;
  void answer_wide(std::string_view reply) { wide_replies_.emplace_back(reply); }
  [[nodiscard]] const std::vector<std::string>& wide_replies() const { return wide_replies_; }

  [[nodiscard]] size_t count() const { return commands_.size(); }
  [[nodiscard]] std::vector<protocol::CommandId> command_ids() const;
  // The digest of all queued commands, and its command [router-crash-once]. Both are empty if the queue is, or if
  // take_payload() has moved it. They are async-signal-safe.
  [[nodiscard]] RequestDigest digest() const;
  [[nodiscard]] std::string_view command() const;
  // The sum of TurnLine::cost_of_report() for the commands that the session answers.
  [[nodiscard]] size_t own_cost() const { return own_cost_; }
  void add_own_cost(size_t cost) { own_cost_ += cost; }
  [[nodiscard]] size_t bytes() const { return memory_bytes_; }         // the memory of the queue
  [[nodiscard]] size_t parsed_bytes() const { return parsed_bytes_; }  // [parsed-size-counts]
  [[nodiscard]] bool writes() const { return writes_; }
  [[nodiscard]] bool publishes() const { return publishes_; }
  [[nodiscard]] bool covers_keyspace() const { return covers_keyspace_; }  // one of its commands does
  // Whether `fits` is true for a queued command. It parses the queue again. REQUIRES: take_payload() was not called.
  using Fits = std::function<bool(const protocol::CommandSpec& command, std::span<const std::string_view> args)>;
  [[nodiscard]] bool any_command(const Fits& fits) const;
  [[nodiscard]] bool runs_scripts() const { return runs_scripts_; }
  // Whether it causes no other work than routine commands do (protocol::is_routine). A read of several slots
  // may cause more, and the Backend then calls Clients::note_unusual().
  [[nodiscard]] bool is_routine() const { return !has_unusual_command_ && !(spans_ && writes_) && watched_ == 0; }
  // Whether the session answers some of the commands, and whether a request to the cluster is needed at all.
  [[nodiscard]] bool has_own() const { return own_ > 0; }
  [[nodiscard]] bool asks_place() const { return own_ < commands_.size() || !marks_.empty(); }
  [[nodiscard]] std::optional<Place> place() const { return place_ ? place_ : suggested_; }
  // Where the transaction runs if none of its commands names a key.
  void suggest(Place place) { suggested_ = place; }

  // The payload for the place, as protocol/wire/transaction.h has it: the commands that are not own, each in its
  // database. `db` is the client's database when the first of them runs, `databases` is how many there are. Unless
  // has_own(), the commands are moved into it.
  [[nodiscard]] std::string take_payload(uint8_t db, int64_t databases);

  // Combines the reply. The place's reply is an array of the replies to the commands that are not own. For each own
  // command `run` returns its reply. When `reply` is no such array, it is the answer to the whole transaction.
  // As in Redis, each part is left out if `is_muted` is true after its command, and the length of the array stays.
  using Run = std::function<std::string(const protocol::CommandSpec& command, std::span<const std::string_view> args)>;
  [[nodiscard]] std::string merge(std::string_view reply, const Run& run, const std::function<bool()>& is_muted) const;

  // ---- WATCH
  [[nodiscard]] size_t watched() const { return watched_; }                   // a key counts as often as it was named
  [[nodiscard]] size_t watched_keys() const { return watched_keys_.size(); }  // each key counts once
  [[nodiscard]] size_t watched_bytes() const { return watched_keys_.bytes(); }
  // Counts the memory for a WATCH that is being sent. Lifetime of `counts`: it outlives the transaction.
  void reserve_watched(size_t keys, WatchCounts& counts) { watched_keys_.reserve(counts, keys); }
  // `key_hashes` are those of WatchCounts::hash_of(). REQUIRES: reserve_watched() was called for them.
  void watch(const std::vector<std::string>& marks, std::span<const uint64_t> key_hashes, Place place);
  // A WATCH has failed. The client may not have noticed, so no transaction may rely on it.
  void lose_watch() { watch_lost_ = true; }
  [[nodiscard]] bool watch_lost() const { return watch_lost_; }
  void unwatch();

 private:
  void add_place(Place place, bool spans);

  struct Command {
    const protocol::CommandSpec* spec;
    size_t size;  // size of its bytes
    bool own;
  };
  bool open_ = false;
  bool failed_ = false;
  bool writes_ = false;
  bool publishes_ = false;
  bool covers_keyspace_ = false;
  bool watch_lost_ = false;
  bool spans_ = false;
  std::optional<Place> place_;
  std::optional<Place> suggested_;
  std::vector<Command> commands_;
  std::string bytes_;  // room for the payload's head, then the commands' bytes
  size_t head_bytes_ = 0;
  size_t memory_bytes_ = 0;
  size_t parsed_bytes_ = 0;
  size_t own_ = 0;  // wide ones included
  size_t own_cost_ = 0;
  struct Extent {
    size_t begin, size;
  };
  std::vector<Extent> wide_;  // in bytes_
  std::vector<std::string> wide_replies_;
  bool runs_scripts_ = false;
  bool has_unusual_command_ = false;
  std::vector<std::string> marks_;
  size_t watched_ = 0;  // how many keys
  WatchCounts::OfClient watched_keys_;
};

}  // namespace chainring::session
