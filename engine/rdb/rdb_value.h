// Reads values in Redis' RDB format, as any server up to Redis 8.10 and Valkey 9.1 has written them: in files, and in
// the payloads that DUMP and RESTORE exchange: [form][value][version u16][CRC-64 of all before].
//
// Thread-safety: none.
#pragma once

#include <any>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "engine/rdb/compact.h"
#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_stream.h"
#include "engine/value.h"

namespace chainring::engine {

class HashTemplates;

// A value, or a piece of one.
struct RdbValue {
  ValueType type = ValueType::string;
  std::string text;               // of a string
  Texts elements;                 // of a list, set or sorted set; of a hash each field with its value behind it
  std::vector<double> scores;     // of a sorted set, one for each element
  std::vector<Millis> deadlines;  // of a hash, one for each field, kNoDeadline for none; empty when no field expires
  RdbStream stream;
  std::string packed;  // instead of all elements, when listpacks are kept: one, or a set's intset; not checked yet
  uint64_t size = 0;   // of the whole value, as far as that is told ahead: bytes of a string, else elements; or 0

  void clear_elements();
};

// How the deadlines of fields go between the keyspace and RDB.
struct FieldClock {
  Millis now = INT64_MIN;  // fields that have expired by then are left out
  Millis wall_ahead = 0;   // ExecContext::wall_ahead
};

// One value that is being read, as its type sees it (engine/rdb/type_rdb.h).
struct RdbReading {
  RdbReader& reader;
  RdbForm form;
  RdbDialect dialect;
  bool keeps_packed;
  const HashTemplates* templates;
  uint64_t left = 1;  // the parts that are not read yet, such as elements or listpacks; of a string, its bytes
  uint64_t unpacked_bytes = 0;  // memory that the parts so far take beside what the reader has produced
  std::any state = {};          // whatever else the type keeps between parts

  // These add elements to the piece, and return false when the bytes are malformed. With `may_keep` and
  // `keeps_packed`, the bytes stay in RdbValue::packed instead.
  bool read_texts(RdbValue& piece, int count);
  bool read_packed(RdbValue& piece, const std::function<bool(std::string_view, Texts&)>& unpack, bool may_keep = false);
  bool read_listpack(RdbValue& piece, bool may_keep = false);
};

// Lifetime: that of the reader.
class RdbValueReader {
 public:
  // REQUIRES: the reader stands at the value, and !is_unsupported().
  // With `keeps_packed`, listpacks that the keyspace can take are not taken apart.
  // `templates` are those of the file. They are not owned, and may be null.
  RdbValueReader(RdbReader& reader, RdbForm form, RdbDialect dialect, bool keeps_packed = false,
                 const HashTemplates* templates = nullptr)
      : in_{reader, form, dialect, keeps_packed, templates} {}

  // Makes `piece` the next elements, until they take about `bytes` of memory. A fault is the reader's. REQUIRES:
  // !done(), and the same `piece` each time.
  void read(RdbValue& piece, size_t bytes);
  [[nodiscard]] bool done() const { return (begun_ && in_.left == 0) || in_.reader.failed(); }
  // Whether a list, set, sorted set or hash has had no element so far. No key has such a value.
  [[nodiscard]] bool is_empty() const { return empty_; }

 private:
  void begin(RdbValue& piece);

  RdbReading in_;
  const TypeRdb* type_ = nullptr;  // stays nullptr for a string
  bool begun_ = false;
  bool empty_ = false;
};

// The beginning of a key, for one line of an error.
[[nodiscard]] std::string quoted_key(std::string_view key);

// What DUMP gives for a key with this whole value; empty when no key can have it.
[[nodiscard]] std::string write_payload(const RdbValue& value);

// What stands behind every payload: the version and a checksum. `crc`: of a beginning that is not in `payload`.
void write_footer(std::string& payload, uint16_t version = kRdbVersion, uint64_t crc = 0);
[[nodiscard]] std::string_view without_footer(std::string_view payload);  // REQUIRES: verify_payload()

[[nodiscard]] RdbVersion version_of_payload(std::string_view payload);  // REQUIRES: verify_payload()
// Says for an error or a warning that this version is newer than the known ones.
[[nodiscard]] std::string newer_version_text(RdbVersion version);

// Returns an error with the text for a client, without "ERR", when the checksum differs or the version is invalid.
[[nodiscard]] Status verify_payload(std::string_view payload, Pacer* pacer = nullptr);

// With `unsupported`, Chainring lacks the type of the value, and the name of that type is in RdbValue::text.
// With `unknown`, the payload has a type of a newer RDB version, and RdbValue::text names both by their numbers.
enum class RdbFault { none, malformed, too_long, unsupported, unknown };
// Reads the value into `value`: all of it, or its elements piece by piece for `take`, which may refuse them by false.
// `inflated_bytes_max` bounds what compressed strings may become. REQUIRES: verify_payload().
[[nodiscard]] RdbFault read_payload(std::string_view payload, size_t inflated_bytes_max, RdbValue& value,
                                    Pacer* pacer = nullptr, const std::function<bool()>& take = {});

}  // namespace chainring::engine
