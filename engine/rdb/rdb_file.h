// RDB files, read and written in pieces, without a database. We write version 10, that of Redis 7.0, and read versions
// 1 to 15 of Redis (up to 8.10) and version 80 of Valkey (up to 9.1). What version 10 cannot say stands in AUX fields,
// which redis-server skips.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "engine/pacer.h"
#include "engine/rdb/rdb_value.h"

namespace chainring::engine {

// Which stop a file of slots is from (engine/rdb/slot_file.h).
struct SlotFileHead {
  uint64_t cluster_id = 0;
  uint64_t seal_id = 0;
  Epoch epoch = 0;
  Millis time = 0;
  bool operator==(const SlotFileHead&) const = default;
  void fields(auto& a) { a(cluster_id, seal_id, epoch, time); }
};

// Members that the kind does not name stay as the records before have left them.
struct RdbRecord {
  enum class Kind : uint8_t {
    // `db`, `key`, `deadline`, `value`, `first`, `last`, `payload`. A long value takes several records in a row. Each
    // has the next bytes of a string, or the next elements, if any. Of a stream they have the next entries, then whole
    // groups, and then active times. Its counters are right from the first record with a group on, and in the last one.
    key,
    // Behind a hash, whose `db` and `key` stay: the fields in `value.elements` (no values) have `value.deadlines`.
    field_deadlines,
    // A key whose value has a type that Chainring lacks: `db`, `key`, `deadline`, and the name of the type in `text`,
    // such as "array" or "JSON (module type 'ReJSON-RL')". The reader has passed over the value.
    unsupported,
    module_aux,  // data of a module that belongs to no key; `text` is the nine-character name of the module's type
    function,    // `text`: the code of a library
    aux,         // `key`, `text`
    head,        // `head`; in a file of slots the first record
    slot,        // `slot`, and its state in `text`: the keys up to the next such record are this slot's
    note,        // `key`, `deadline`, `text`: a string in the slot's kNotesDatabase
    end,         // the file is whole, and its checksum right
  };
  Kind kind = Kind::end;
  // Where it begins in the file; the same for all records of one value. To resume, read anew and skip up to there.
  uint64_t offset = 0;
  uint64_t db = 0;  // may be kDatabaseCount or more
  std::string key;
  Millis deadline = kNoDeadline;  // wall time; may have passed
  RdbValue value;
  bool first = true;
  bool last = true;
  std::string payload;  // for RESTORE, when payloads are wanted and the record is both first and last; else empty
  std::string text;
  SlotFileHead head;
  Slot slot = 0;
};

struct RdbReadOptions {
  // A record ends when its elements take about so much memory. Never cut are an element, a compressed string of up
  // to 1 MiB, a listpack, and a stream's group.
  size_t piece_bytes = size_t{256} << 10;
  bool payloads = false;
  bool keeps_packed = false;  // listpacks that the keyspace can take as they are, are not taken apart
  Pacer* pacer = nullptr;     // not owned, may be null
  // Whether other bytes may follow the RDB, as in an append-only file with a preamble. The reader then asks the source
  // for nothing behind the RDB's last byte.
  bool allows_trailing_bytes = false;
};

inline constexpr size_t kRdbKeptAuxFieldsMax = 64;
inline constexpr size_t kRdbKeptAuxBytesMax = 4096;

class RdbFileReader {
 public:
  explicit RdbFileReader(RdbSource source, const RdbReadOptions& options = {});
  ~RdbFileReader();
  RdbFileReader(const RdbFileReader&) = delete;
  RdbFileReader& operator=(const RdbFileReader&) = delete;

  // Reads the next record. An error is the source's, or names the fault and its byte offset. Damage may show only by
  // the checksum at the end. Keys without elements are left out, as in Redis. REQUIRES: no error and no end so far.
  [[nodiscard]] Status next();
  [[nodiscard]] const RdbRecord& record() const;  // always the same object
  [[nodiscard]] uint64_t offset() const;          // how many bytes are read; behind the end, the size of the RDB
  [[nodiscard]] RdbVersion version() const;       // REQUIRES: next() has succeeded

  // The text of an AUX field that has been read. The reader keeps the first kRdbKeptAuxFieldsMax names, unless the name
  // or the text is longer than kRdbKeptAuxBytesMax. Servers write their fields before the first key.
  // Lifetime: until the next call of next().
  [[nodiscard]] std::optional<std::string_view> aux(std::string_view name) const;

  // The bytes behind the RDB that the source has already given. Lifetime: that of the reader.
  // REQUIRES: allows_trailing_bytes, and the record is the end.
  [[nodiscard]] std::string_view trailing_bytes() const;

 private:
  class Parser;
  std::unique_ptr<Parser> parser_;
};

// Gathers the bytes of a file, beginning with its header, until the caller takes them.
class RdbFileWriter {
 public:
  RdbFileWriter();

  void aux(std::string_view name, std::string_view text);
  void function(std::string_view code);
  // Bytes of records that select their database themselves, as RING EXPORT answers them. They may be cut anywhere.
  void records(std::string_view bytes);
  // A key with what our DUMP has answered; kNoDeadline for none. Returns whether it is a hash with deadlines of fields.
  // After an error nothing is written.
  [[nodiscard]] Result<bool> key(uint8_t db, std::string_view name, Millis deadline, std::string_view payload);
  void finish();  // the end and the checksum; only take() may follow

  [[nodiscard]] size_t size() const { return out_.size(); }  // of what is not taken yet
  [[nodiscard]] std::string take();

 private:
  friend class SlotFileWriter;  // writes records into out_, which saves a copy

  std::string out_;
  uint64_t crc_ = 0;  // of what was taken
};

}  // namespace chainring::engine
