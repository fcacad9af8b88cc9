// The view of a command's handler: its arguments, its keys at the time of this execution, its reply, and the changes
// that it can make. Every change goes into the store and into the ops in one step, so that the two cannot differ. A
// handler may read the store, but changes it only through Call. Finding and changing keys counts as steps, so each
// of these may give way as pace() does. A long change is made in parts.
//
// Thread-safety: none. Lifetime: one execution.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "engine/database.h"
#include "engine/keyspace/key_store.h"
#include "engine/ops.h"
#include "engine/paced_copy.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"

namespace chainring::engine {

inline constexpr std::string_view kStringTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";  // as Redis words it

inline constexpr size_t kElementsPerPace = 1024;  // Call::step() gives way after so many
// Copying so many takes as long as looking at an element.
inline constexpr size_t kBytesPerElement = kBytesPerPace / kElementsPerPace;

struct Call {
  const protocol::CommandSpec& command;
  std::span<const std::string_view> args;
  const ExecContext& context;
  protocol::ReplyWriter& reply;
  KeyStore& store;
  Database::Statistics& statistics;
  Ops& ops;
  std::string& scratch;                     // for payloads; empty when a handler begins
  std::shared_ptr<ScriptRuntime>& scripts;  // made by the first script
  size_t unpaced = 0;                       // elements that step() has counted since the last pace
  // The hash of args[1], if it is known. The commands that this one calls share its context, but not this.
  std::optional<uint64_t> first_hash = {};
  // A key that find() has met for the first time in this second. Unless it gets changed, finish() marks it as read.
  std::optional<KeyPlace> looked_up = {};
  // For the UsageObserver.
  bool writes_followed_key = false;
  uint32_t sample_weight = 0;  // see UsageObserver::draw_command()
  size_t paced = 0;            // the elements that pace() has counted

  // A handler asks it before it accepts a new option, or makes a new op [new-behaviour-waits].
  [[nodiscard]] const ClusterVersion& version() const { return store.version(); }

  [[nodiscard]] Key key(size_t arg) const { return key(arg, context.db); }
  [[nodiscard]] Key key(size_t arg, uint8_t db) const {
    if (arg == 1 && first_hash && context.slot && context.guests == nullptr) {
      return {args[1], *first_hash, *context.slot, db};
    }
    return context.slot ? key_in(*context.slot, args[arg], db) : store.key(args[arg], db);
  }
  [[nodiscard]] Key key_in(Slot slot, std::string_view name, uint8_t db) const {
    return store.key_in(slot, name, context.guests != nullptr && is_guest(name) ? kGuestDatabase : db);
  }

  // The key's entry; nullptr when it is absent or has expired. An expired key is removed, by an op of its own
  // [head-expires]. Lifetime: until the key is next changed or looked up.
  [[nodiscard]] Entry* find(const Key& key);
  // The same for commands that read, with a hit or a miss counted. `touch`: the read counts as a use of the key.
  // `leave`: it does not, and compressed elements stay so (engine/compression/compressed_value.h).
  enum class Use { touch, leave };
  [[nodiscard]] Entry* find_to_read(const Key& key, Use use = Use::touch);
  // Marks a key as read. find_to_read() does that by itself, unless the client has CLIENT NO-TOUCH.
  void note_read(Entry& entry, const Key& key) {
    store.note_read(entry, {key.hash, key.slot, key.db}, context.at_head);
  }
  // Waits until this member knows of the reads that others have answered in the slot [idle-time]. It may give way as
  // pace() does. Returns false if any key of the slot may have been read just now.
  bool await_reads(Slot slot);

  // Writes WRONGTYPE and returns false when there is an entry and it has another type.
  [[nodiscard]] bool is_type_or_absent(const Entry* entry, ValueType type);
  [[nodiscard]] bool is_string_or_absent(const Entry* entry) { return is_type_or_absent(entry, ValueType::string); }

  // Changes of whole keys. A deadline that has passed makes each of set(), put() and set_deadline() a removal.
  void set(const Key& key, std::string_view text, Millis deadline);
  void set_integer(const Key& key, int64_t value, Millis deadline);
  // Takes the value, whatever the key held.
  void put(const Key& key, ValueType type, Value value, Millis deadline);
  // An empty value without a deadline, to add elements to. REQUIRES: the key is absent.
  void create(const Key& key, ValueType type);
  void set_deadline(const Key& key, Millis deadline);  // kNoDeadline: PERSIST. REQUIRES: the key is there.
  void protect(const Key& key);                        // if it is there [protected-keys]
  void set_usage(const Key& key, uint64_t usage);      // Entry::usage(), on all copies. REQUIRES: the key is there.
  void remove(const Key& key);                         // REQUIRES: the key is there.
  void rename(const Key& from, const Key& to);         // KeyStore::rename
  void copy(const Key& from, const Key& to);           // replaces
  void flush(Slot slot, bool all_databases);           // an op only when something was there
  void swap_databases(Slot slot, uint8_t first, uint8_t second);  // the same. REQUIRES: they are different.

  // Changes of elements. REQUIRES: the key is there, with a value of the op's type.
  void change(const Key& key, OpCode code, std::string_view payload);
  // The same for an op that only adds or only removes elements of the key's entry. There is an op only when their
  // number changes. Returns by how much.
  uint64_t change_elements(const Key& key, const Entry& entry, OpCode code, std::string_view payload);
  void remove_if_empty(const Key& key);  // no key has a value without elements, except streams
  // Of a string; zeros fill a gap. REQUIRES: a string is there, and the sum fits.
  void overwrite(const Key& key, size_t offset, std::string_view text);

  // Adds a message of PUBLISH or SPUBLISH to the ops.
  void publish(OpCode code, std::string_view channel, std::string_view message);

  // Announces a change whose size follows from values instead of the arguments (Pacer::expect_large_change). REQUIRES:
  // the command has changed nothing yet.
  void expect_change(uint64_t elements, uint64_t bytes);

  // A command that may look at very many elements says how many it has looked at since the last time. It may be
  // suspended meanwhile, while other slots are served; the keys of its slot stay as they are. Throws when it was given
  // up: whatever the command holds must free itself. Without a pacer nothing happens.
  void pace(size_t elements) {
    paced += elements;
    if (context.pacer == nullptr) return;
    give_way(elements);
    keep_room();
  }
  // The same for each round of a loop: it counts one element of so many bytes, and paces now and then.
  void step(size_t bytes = 0) {
    unpaced += 1 + bytes / kBytesPerElement;
    if (unpaced >= kElementsPerPace) pace(std::exchange(unpaced, 0));
  }
  // Like out.append(), reply.bulk() and ByteWriter, as a step. With a pacer, a long text is copied in parts, and so is
  // a long `out` that has to grow. REQUIRES: nobody else uses `out` meanwhile.
  void append(std::string& out, std::string_view text) {
    if (context.pacer != nullptr) return append_paced(out, text);
    out.append(text);
  }
  void bulk(std::string_view text) {
    if (text.size() > kBytesPerPace) return bulk_paced(text);
    reply.bulk(text);
    step(text.size());
  }
  void append_with_length(std::string& out, std::string_view text) {
    ByteWriter{out}.varint(text.size());
    append(out, text);
  }
  // Ends a command that may be one of many, in a script or a transaction: what it has counted is not lost.
  void finish() {
    constexpr size_t kFewElements = 16;  // whoever runs the commands counts about so many for each
    if (looked_up) note_lookup();
    if (writes_followed_key) store.observation().observer->after_writes();
    if (context.pacer != nullptr) unpaced > kFewElements ? pace(std::exchange(unpaced, 0)) : keep_room();
  }

  // Argument `arg` as an integer; when it is none, writes Redis' error and returns false.
  [[nodiscard]] bool integer(size_t arg, int64_t& value);
  void invalid_expire();  // "ERR invalid expire time in 'set' command"
  [[nodiscard]] bool option(size_t arg, std::string_view name) const;

 private:
  void observe_write(const Key& key) {
    if (store.observation().follows(key.hash)) observe_followed_write(key);
  }
  [[gnu::noinline]] void observe_followed_write(const Key& key);
  void note_lookup();
  void remember_lookup(const Key& key);
  void note_vain_change(const Key& key, uint64_t usage_before);
  void observe_flush(unsigned databases);
  void give_way(size_t elements);
  void keep_room();  // for the reply and the ops
  void make_room(std::string& out, size_t more);
  void append_paced(std::string& out, std::string_view text);
  void bulk_paced(std::string_view text);
  void add_op(const Key& key, OpCode code, std::string_view payload, std::string_view more_payload = {});
  void add_long_op(const Key& key, OpCode code, std::string_view payload);
  [[nodiscard]] auto giving_way() {
    return [this] {
      if (context.pacer != nullptr) give_way(kElementsPerPace);
    };
  }
  void protect_if_found_absent(const Key& key);
  [[nodiscard]] Entry* find_as_stored(const Key& key);
  void change_store(const Key& key, OpCode code, std::string_view payload);
  void change_in_parts(const Key& key, OpCode code, std::string_view payload, const Entry* counted);
  [[nodiscard]] bool is_guest(std::string_view name) const;
  [[nodiscard]] bool holds_keys(Slot slot, uint8_t db) const;
};

// Whether the argument is a time to wait, in seconds; writes Redis' error when it is none. The engine never waits: when
// there is nothing, BLPOP answers null, and who speaks to the client asks again later.
[[nodiscard]] bool check_timeout(Call& call, size_t arg);

}  // namespace chainring::engine
