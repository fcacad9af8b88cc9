#include "engine/rdb/file_conversion.h"

#include <algorithm>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/text.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_file.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::engine {
namespace {

std::string rdb_header(RdbVersion version) {
  return concat(version.dialect == RdbDialect::redis ? "REDIS00" : "VALKEY0", version.number);
}

class FileConversion {
 public:
  FileConversion(const RdbSource& source, RdbVersion version, const RdbSink& sink)
      : source_(source), sink_(sink), dialect_(version.dialect), out_(rdb_header(version)), taken_(out_.size()) {}

  Status run() {
    RdbFileReader reader([this] { return fetch(); }, {.keeps_packed = true});
    const RdbRecord& record = reader.record();
    while (status_.ok()) {
      if (Status read = reader.next(); !read.ok()) return read;
      if (record.kind == RdbRecord::Kind::field_deadlines) {
        note_deadlines(record.value, reader.offset());
        continue;
      }
      if (!deadlines_.empty()) rewrite_hash();
      if (record.kind == RdbRecord::Kind::end) return finish(record.offset);
      // A hash waits, because deadlines may follow it.
      const bool is_hash = record.kind == RdbRecord::Kind::key && record.value.type == ValueType::hash;
      writer_.raw(take_until(is_hash ? record.offset : reader.offset()));
    }
    return status_;
  }

 private:
  Result<std::string> fetch() {
    const uint64_t needless = std::min<uint64_t>(taken_ - input_begin_, input_.size());
    input_.erase(0, needless);
    input_begin_ += needless;
    Result<std::string> more = source_();
    if (more) input_.append(*more);
    return more;
  }

  std::string_view take_until(uint64_t end) {
    const uint64_t begin = std::exchange(taken_, end);
    return std::string_view(input_).substr(begin - input_begin_, end - begin);
  }

  void note_deadlines(const RdbValue& fields, uint64_t end) {
    for (size_t i = 0; i < fields.elements.size(); ++i) deadlines_.emplace(fields.elements[i], fields.deadlines[i]);
    deadlines_end_ = end;
  }

  // Reads the hash as write_record() has written it.
  void rewrite_hash() {
    RdbReader hash(take_until(deadlines_end_), kStringBytesMax);
    uint8_t first = hash.byte();
    if (RdbOpcode{first} == RdbOpcode::deadline) {
      writer_.byte(first);
      writer_.raw(hash.raw(sizeof(Millis)));
      first = hash.byte();
    }
    if (RdbForm{first} != RdbForm::hash) hash.fail("a hash with field TTLs has an unexpected encoding");
    writer_.form(dialect_ == RdbDialect::redis ? RdbForm::hash_expiring : kValkeyHashExpiring);
    writer_.string(hash.string());
    rewrite_fields(hash, std::exchange(deadlines_, {}));
    if (status_.ok()) status_ = hash.status();
  }

  void rewrite_fields(RdbReader& hash, const std::unordered_map<std::string, Millis>& deadlines) {
    const bool for_redis = dialect_ == RdbDialect::redis;
    Millis earliest = kNoDeadline;
    for (const auto& [field, deadline] : deadlines) earliest = std::min(earliest, deadline);
    if (for_redis) writer_.little_endian(static_cast<uint64_t>(earliest), sizeof(Millis));
    const uint64_t fields = hash.length();
    writer_.length(fields);
    for (uint64_t i = 0; i < fields && !hash.failed(); ++i) {
      const std::string field = hash.string();
      const auto found = deadlines.find(field);
      const bool expires = found != deadlines.end();
      if (for_redis) writer_.length(expires ? static_cast<uint64_t>(found->second - earliest) + 1 : 0);
      writer_.string(field);
      writer_.string(hash.string());
      if (!for_redis) writer_.little_endian(static_cast<uint64_t>(expires ? found->second : -1), sizeof(Millis));
    }
  }

  Status finish(uint64_t end) {
    writer_.raw(take_until(end));
    writer_.opcode(RdbOpcode::end);
    writer_.little_endian(crc64(out_, crc_), sizeof crc_);
    drain();
    return status_;
  }

  void drain() {
    crc_ = crc64(out_, crc_);
    if (status_.ok()) status_ = sink_(out_);
    out_.clear();
  }

  const RdbSource& source_;
  const RdbSink& sink_;
  const RdbDialect dialect_;
  std::string out_;
  RdbWriter writer_{out_, nullptr, [this] { drain(); }};
  uint64_t crc_ = 0;  // of what the sink has
  Status status_;
  std::string input_;
  // These three are offsets in the source's file. Its header counts as taken, and all headers have the same size.
  uint64_t input_begin_ = 0;
  uint64_t taken_;
  uint64_t deadlines_end_ = 0;
  std::unordered_map<std::string, Millis> deadlines_;  // of the hash that begins at taken_
};

}  // namespace

Status convert_file(const RdbSource& source, RdbVersion version, const RdbSink& sink) {
  return FileConversion(source, version, sink).run();
}

}  // namespace chainring::engine
