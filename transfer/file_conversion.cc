#include "transfer/file_conversion.h"

#include <algorithm>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/text.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_file.h"
#include "engine/rdb/rdb_writer.h"
#include "transfer/spill_buffer.h"

namespace chainring::transfer {
namespace {

using engine::RdbDialect;
using engine::RdbForm;
using engine::RdbOpcode;
using engine::RdbReader;
using engine::RdbRecord;
using engine::RdbSource;
using engine::RdbVersion;

constexpr size_t kHashPartsMax = 256;       // each takes two file descriptors
constexpr size_t kDeadlineEntryBytes = 80;  // in memory, without the name of the field

// Appends a field with its value or its deadline, as two RDB strings.
void append_field(SpillBuffer& to, std::string_view field, std::string_view text) {
  std::string bytes;
  engine::RdbWriter writer(bytes);
  writer.string(field);
  writer.string(text);
  to.append(bytes);
}

std::string rdb_header(RdbVersion version) {
  return concat(version.dialect == RdbDialect::redis ? "REDIS00" : "VALKEY0", version.number);
}

class FileConversion {
 public:
  FileConversion(const RdbSource& source, RdbVersion version, const RdbSink& sink, size_t memory_bytes)
      : source_(source),
        sink_(sink),
        dialect_(version.dialect),
        memory_bytes_(memory_bytes),
        out_(rdb_header(version)),
        taken_(out_.size()) {}

  Status run() {
    engine::RdbFileReader reader([this] { return fetch(); }, {.keeps_packed = true});
    const RdbRecord& record = reader.record();
    while (status_.ok()) {
      if (Status read = reader.next(); !read.ok()) return read;
      if (record.kind == RdbRecord::Kind::field_deadlines) {
        note_deadlines(record.value);
        taken_ = reader.offset();
        continue;
      }
      // A hash waits, because deadlines may follow it.
      const bool is_hash = record.kind == RdbRecord::Kind::key && record.value.type == engine::ValueType::hash;
      if (!hash_.empty() && (!is_hash || record.first)) deadlines_.empty() ? copy_hash() : rewrite_hash();
      if (record.kind == RdbRecord::Kind::end) return finish(record.offset);
      if (is_hash && record.first) writer_.raw(take_until(record.offset));
      const std::string_view bytes = take_until(reader.offset());
      is_hash ? hash_.append(bytes) : writer_.raw(bytes);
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

  void keep_first_error(const Status& status) {
    if (status_.ok()) status_ = status;
  }

  void note_deadlines(const engine::RdbValue& fields) {
    for (size_t i = 0; i < fields.elements.size(); ++i) {
      append_field(deadlines_, fields.elements[i], concat(fields.deadlines[i]));
      earliest_ = std::min(earliest_, fields.deadlines[i]);
      deadline_bytes_ += kDeadlineEntryBytes + fields.elements[i].size();
    }
  }

  void copy_hash() {
    keep_first_error(pass_unchanged(hash_.take(), [this](std::string_view piece) {
      writer_.raw(piece);
      return status_;
    }));
  }

  // Reads the hash as write_record() has written it.
  void rewrite_hash() {
    RdbReader hash(hash_.take(), nullptr), deadlines(deadlines_.take(), nullptr);
    uint8_t first = hash.byte();
    if (RdbOpcode{first} == RdbOpcode::deadline) {
      writer_.byte(first);
      writer_.raw(hash.raw(sizeof(Millis)));
      first = hash.byte();
    }
    if (RdbForm{first} != RdbForm::hash) hash.fail("a hash with field TTLs has an unexpected encoding");
    writer_.form(dialect_ == RdbDialect::redis ? RdbForm::hash_expiring : engine::kValkeyHashExpiring);
    writer_.string(hash.string());
    if (dialect_ == RdbDialect::redis) writer_.little_endian(static_cast<uint64_t>(earliest_), sizeof(Millis));
    writer_.length(hash.length());
    const size_t parts = std::min(deadline_bytes_ / memory_bytes_ + 1, kHashPartsMax);
    parts == 1 ? join(hash, deadlines) : join_in_parts(hash, deadlines, parts);
    earliest_ = engine::kNoDeadline;
    deadline_bytes_ = 0;
  }

  // A partitioned hash join. The deadlines may come in any order, and the order of the fields does not matter.
  void join_in_parts(RdbReader& hash, RdbReader& deadlines, size_t count) {
    std::vector<SpillBuffer> hash_parts = partition(hash, count), deadline_parts = partition(deadlines, count);
    for (size_t i = 0; i < count; ++i) {
      RdbReader some_fields(hash_parts[i].take(), nullptr), their_deadlines(deadline_parts[i].take(), nullptr);
      join(some_fields, their_deadlines);
    }
  }

  std::vector<SpillBuffer> partition(RdbReader& fields, size_t count) {
    std::vector<SpillBuffer> parts(count, SpillBuffer(memory_bytes_ / kHashPartsMax));
    each_field(fields, [&](const std::string& field, std::string_view text) {
      append_field(parts[std::hash<std::string>()(field) % count], field, text);
    });
    return parts;
  }

  void join(RdbReader& hash, RdbReader& deadlines) {
    std::unordered_map<std::string, Millis> by_field;
    each_field(deadlines, [&](const std::string& field, std::string_view text) {
      by_field.emplace(field, parse_int(text).value_or(earliest_));
    });
    const bool for_redis = dialect_ == RdbDialect::redis;
    each_field(hash, [&](const std::string& field, std::string_view value) {
      const auto found = by_field.find(field);
      const bool expires = found != by_field.end();
      if (for_redis) writer_.length(expires ? static_cast<uint64_t>(found->second - earliest_) + 1 : 0);
      writer_.string(field);
      writer_.string(value);
      if (!for_redis) writer_.little_endian(static_cast<uint64_t>(expires ? found->second : -1), sizeof(Millis));
    });
  }

  void each_field(RdbReader& fields, const std::function<void(const std::string&, std::string_view)>& visit) {
    for (std::string field, text; status_.ok() && fields.has(1);) {
      fields.string(field);
      fields.string(text);
      visit(field, text);
    }
    keep_first_error(fields.status());
  }

  Status finish(uint64_t end) {
    writer_.raw(take_until(end));
    writer_.opcode(RdbOpcode::end);
    writer_.little_endian(engine::crc64(out_, crc_), sizeof crc_);
    drain();
    return status_;
  }

  void drain() {
    crc_ = engine::crc64(out_, crc_);
    if (status_.ok()) status_ = sink_(out_);
    out_.clear();
  }

  const RdbSource& source_;
  const RdbSink& sink_;
  const RdbDialect dialect_;
  const size_t memory_bytes_;
  std::string out_;
  engine::RdbWriter writer_{out_, nullptr, [this] { drain(); }};
  uint64_t crc_ = 0;  // of what the sink has
  Status status_;
  std::string input_;
  // These two are offsets in the source's file. Its header counts as taken, and all headers have the same size.
  uint64_t input_begin_ = 0;
  uint64_t taken_;
  // The hash that waits, and the deadlines that have followed it.
  SpillBuffer hash_{memory_bytes_};
  SpillBuffer deadlines_{memory_bytes_};
  Millis earliest_ = engine::kNoDeadline;
  size_t deadline_bytes_ = 0;  // that they would take in memory
};

}  // namespace

Status convert_file(const RdbSource& source, RdbVersion version, const RdbSink& sink, size_t memory_bytes) {
  return FileConversion(source, version, sink, memory_bytes).run();
}

Status pass_unchanged(const engine::RdbSource& source, const RdbSink& sink) {
  for (;;) {
    const Result<std::string> piece = source();
    if (!piece || piece->empty()) return piece.status();
    if (Status written = sink(*piece); !written.ok()) return written;
  }
}

}  // namespace chainring::transfer
