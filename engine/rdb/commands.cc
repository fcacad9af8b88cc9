// DUMP, RESTORE and RING EXPORT.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/call.h"
#include "engine/dispatch.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/value_builder.h"
#include "engine/rdb/value_writer.h"
#include "protocol/error_kind.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// Of compressed strings, which are longer than the arguments that they came in.
constexpr size_t kInflatedBytesMax = kStringBytesMax;

// One answer of RING EXPORT ends behind the key with which it has so many bytes, or so much work: some 0.2 ms.
constexpr size_t kExportBytes = size_t{64} << 10;
constexpr size_t kExportElements = 768;

// Makes work the steps of a command.
class CallPacer final : public Pacer {
 public:
  explicit CallPacer(Call& call) : call_(call) {}
  void pace(size_t elements) override {
    elements_ += elements;
    call_.step(elements * kBytesPerElement);
  }
  [[nodiscard]] size_t elements() const { return elements_; }

 private:
  Call& call_;
  size_t elements_ = 0;
};

// A bulk string that is gathered in pieces, since its length has to stand before it.
class RdbBulk {
 public:
  struct TooLong {};  // thrown as soon as it cannot be a reply

  explicit RdbBulk(Call& call) : call_(call), pacer_(call), writer_(last_, &pacer_, [this] { drain(); }) {}
  RdbBulk(const RdbBulk&) = delete;
  RdbBulk& operator=(const RdbBulk&) = delete;

  [[nodiscard]] RdbWriter& writer() { return writer_; }
  [[nodiscard]] size_t size() const { return drained_ + last_.size(); }
  [[nodiscard]] size_t work() const { return pacer_.elements(); }
  void check_size() const {
    if (size() > call_.context.reply_bytes_max) throw TooLong();
  }
  void add_footer(uint16_t version) {
    uint64_t crc = 0;
    for (const std::string& piece : pieces_) crc = crc64(piece, crc, writer_.steps());
    write_footer(last_, version, crc);
  }
  void reply() {
    call_.reply.raw(concat('$', size(), "\r\n"));
    for (std::string& piece : pieces_) call_.append(call_.reply.out(), std::exchange(piece, {}));
    call_.append(call_.reply.out(), last_);
    call_.reply.raw("\r\n");
  }

 private:
  void drain() {
    check_size();
    drained_ += last_.size();
    pieces_.push_back(std::exchange(last_, {}));
  }

  Call& call_;
  CallPacer pacer_;
  std::vector<std::string> pieces_;
  size_t drained_ = 0;
  std::string last_;
  RdbWriter writer_;
};

FieldClock field_clock(const Call& call) { return {call.context.expiry_time(), call.context.wall_ahead}; }

void dump(Call& call) {
  const Key key = call.key(1);
  Entry* const entry = call.find_to_read(key, Call::Use::leave);  // compressed elements stay so
  if (entry == nullptr) return call.reply.null();
  if (!call.context.no_touch) call.note_read(*entry, key);
  RdbBulk bulk(call);
  try {
    bulk.add_footer(write_dumped(bulk.writer(), *entry, field_clock(call)));
    bulk.check_size();
  } catch (const RdbBulk::TooLong&) {
    return call.reply.error(protocol::errors::kReplyTooLong);
  }
  bulk.reply();
}

// A cursor is a database and a position in the order of hashes. An answer has exactly the keys between two cursors,
// however the member's table is cut into buckets. So no key comes twice.
class SlotExport {
 public:
  static constexpr uint64_t kEnd = kDatabaseCount * kEndPosition;

  explicit SlotExport(Call& call) : call_(call), bulk_(call) {}

  void run(Slot slot, uint64_t cursor) {
    try {
      while (cursor < kEnd && !stopped_) {
        const auto db = static_cast<uint8_t>(cursor / kEndPosition);
        const Keyspace* keys = call_.store.keyspace(slot, db);
        cursor = db * kEndPosition + (keys == nullptr ? kEndPosition : add(keys->table, db, cursor % kEndPosition));
      }
    } catch (const RdbBulk::TooLong&) {
      return call_.reply.error(concat("ERR the key ", quoted_key(key_), " in database ", cursor / kEndPosition,
                                      " is too long to be exported: more than ", call_.context.reply_bytes_max,
                                      " bytes"));
    }
    call_.reply.array(4);
    call_.reply.bulk(concat(cursor % kEnd));
    bulk_.reply();
    call_.reply.integer(keys_);
    call_.reply.integer(timed_hashes_);
  }

 private:
  // Adds some keys from this position on, and returns the next one.
  uint64_t add(const Table& table, uint8_t db, uint64_t from) {
    const uint64_t next = scan_ahead(table, from, found_);
    placed_.clear();
    for (const Entry* entry : found_) {
      const uint64_t position = call_.store.hash_of(entry->key()) >> (64 - kPositionBits);
      if (position >= from) placed_.emplace_back(position, entry);
    }
    std::ranges::sort(placed_, {}, &Placed::first);
    uint64_t last = kEndPosition;
    for (const auto& [position, entry] : placed_) {
      stopped_ = position != last && (bulk_.size() >= kExportBytes || bulk_.work() >= kExportElements);
      if (stopped_) return position;
      last = position;
      bulk_.writer().steps().step();
      if (entry->expired(call_.context.expiry_time())) continue;
      if (std::exchange(selected_, db) != db) write_select(bulk_.writer(), db);
      key_ = entry->key();
      ++keys_;
      if (entry->is_protected()) write_aux(bulk_.writer(), kAuxProtected, {});  // [protection-travels]
      timed_hashes_ += write_record(bulk_.writer(), *entry, field_clock(call_));
      bulk_.check_size();
    }
    return next;
  }

  using Placed = std::pair<uint64_t, const Entry*>;
  Call& call_;
  RdbBulk bulk_;
  std::vector<Entry*> found_;
  std::vector<Placed> placed_;
  std::string_view key_;  // that is being written
  uint8_t selected_ = kDatabaseCount;
  bool stopped_ = false;
  int64_t keys_ = 0;
  int64_t timed_hashes_ = 0;
};

void ring_export(Call& call) {
  const std::optional<uint64_t> slot = parse_uint(call.args[2]);
  if (!slot || *slot >= kSlotCount) return call.reply.error("ERR Invalid or out of range slot");
  const std::optional<uint64_t> cursor = parse_uint(call.args[3]);
  if (!cursor || *cursor >= SlotExport::kEnd) return call.reply.error("ERR invalid cursor");
  SlotExport(call).run(call.context.slot.value_or(static_cast<Slot>(*slot)), *cursor);
}

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  int64_t idle_seconds = -1;
  int64_t frequency = -1;
};

bool parse_restore_options(Call& call, RestoreOptions& options) {
  for (size_t i = 4; i < call.args.size(); ++i) {
    const bool has_value = i + 1 < call.args.size();
    if (call.option(i, "replace")) {
      options.replace = true;
    } else if (call.option(i, "absttl")) {
      options.absolute = true;
    } else if (call.option(i, "idletime") && has_value && options.frequency == -1) {
      if (!call.integer(++i, options.idle_seconds)) return false;
      if (options.idle_seconds < 0) return refuse(call, "ERR Invalid IDLETIME value, must be >= 0");
    } else if (call.option(i, "freq") && has_value && options.idle_seconds == -1) {
      if (!call.integer(++i, options.frequency)) return false;
      if (options.frequency < 0 || options.frequency > 255) {
        return refuse(call, "ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  return true;
}

// Reads the deadline. Writes the error when it is none.
bool parse_ttl(Call& call, const RestoreOptions& options, Millis& deadline) {
  if (!call.integer(2, deadline)) return false;
  if (deadline < 0) return refuse(call, "ERR Invalid TTL value, must be >= 0");
  if (deadline == 0) {
    deadline = kNoDeadline;
  } else if (__builtin_add_overflow(deadline, options.absolute ? -call.context.wall_ahead : call.context.now,
                                    &deadline)) {
    deadline = kNoDeadline;
  }
  return true;
}

// Reads a string into `value`, and anything else into `builder`. Writes the error when it is no value.
bool parse_value(Call& call, Pacer& pacer, RdbValue& value, ValueBuilder& builder) {
  if (const Status verified = verify_payload(call.args[3], &pacer); !verified) {
    return refuse(call, concat("ERR ", verified.message()));
  }
  const RdbFault fault =
      read_payload(call.args[3], kInflatedBytesMax, value, &pacer, [&] { return builder.add(value); });
  if (fault == RdbFault::malformed) call.reply.error("ERR Bad data format");
  if (fault == RdbFault::too_long) call.reply.error(kStringTooLong);
  if (fault == RdbFault::unsupported || fault == RdbFault::unknown)
    call.reply.error(concat(protocol::phrases::kUnsupportedType, ": ", value.text));
  return fault == RdbFault::none;
}

void restore(Call& call) {
  RestoreOptions options;
  if (!parse_restore_options(call, options)) return;
  const Key key = call.key(1);
  // A late hint for the former value must not count as a use of the new one.
  if (options.idle_seconds >= 0 || options.frequency >= 0) call.await_reads(key.slot);
  const bool present = call.find(key) != nullptr;
  if (present && !options.replace) return call.reply.error("BUSYKEY Target key name already exists.");
  Millis deadline = kNoDeadline;
  if (!parse_ttl(call, options, deadline)) return;
  RdbValue value;
  CallPacer pacer(call);
  ValueBuilder builder(call.store, pacer, field_clock(call));
  if (!parse_value(call, pacer, value, builder)) return;
  const bool is_string = value.type == ValueType::string;
  call.expect_change(is_string ? 0 : builder.elements(), is_string ? value.text.size() : builder.bytes());
  if (present) call.remove(key);
  if (deadline <= call.context.expiry_time() || (!is_string && builder.is_empty())) return call.reply.ok();
  if (is_string) {
    call.set(key, value.text, deadline);
  } else {
    call.put(key, value.type, builder.take(), deadline);
  }
  Entry& entry = *call.store.find(key);
  const KeyUses& uses = call.store.uses();
  const bool counts = counts_frequency(uses.policy());
  if (options.idle_seconds >= 0 && !counts)
    uses.set_idle_seconds(entry, static_cast<uint32_t>(std::min<int64_t>(options.idle_seconds, UINT32_MAX)));
  if (options.frequency >= 0 && counts) uses.set_frequency(entry, static_cast<uint32_t>(options.frequency));
  if ((counts ? options.frequency : options.idle_seconds) >= 0) call.set_usage(key, entry.usage());
  call.reply.ok();
}

}  // namespace

void register_dump_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::dump, dump);
  dispatch.add(CommandId::restore, restore);
  dispatch.add(CommandId::ring_export, ring_export);
}

}  // namespace chainring::engine
