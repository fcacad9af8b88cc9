#include "engine/rdb/rdb_file.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/hash_templates.h"
#include "engine/rdb/unsupported.h"
#include "engine/rdb/value_builder.h"
#include "engine/rdb/value_writer.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kMagic = "REDIS";
constexpr std::string_view kValkeyMagic = "VALKEY";
constexpr size_t kHeaderBytes = 9;  // either of these, and the digits of the version
constexpr uint16_t kChecksumVersionMin = 5;
constexpr uint8_t kLikelyOpcodeMin = 128;  // types are numbered upward from 0, and opcodes downward from 255
constexpr size_t kEndMarkBytes = 40;       // of SYNC: `redis-cli --rdb -` cannot cut it off

}  // namespace

class RdbFileReader::Parser {
 public:
  Parser(RdbSource source, const RdbReadOptions& options)
      : reader_(std::move(source), options.pacer), options_(options) {}

  Status next() {
    if (version_.number == 0) read_header();
    if (value_ && !value_->done()) {
      read_piece(false);
    } else {
      while (!reader_.failed() && !read_record()) reader_.steps().step();
    }
    if (!reader_.failed()) return {};
    const Status& fault = reader_.status();
    std::string message(fault.message());
    if (in_key_) append_text(message, ", in the key ", quoted_key(record_.key));
    if (version_.is_newer()) append_text(message, "; ", newer_version_text(version_));
    return {fault.code(), std::move(message), fault.kind()};
  }
  [[nodiscard]] const RdbRecord& record() const { return record_; }
  [[nodiscard]] uint64_t offset() const { return reader_.offset(); }
  [[nodiscard]] RdbVersion version() const { return version_; }
  [[nodiscard]] std::string_view trailing_bytes() const { return reader_.unread(); }
  [[nodiscard]] std::optional<std::string_view> aux(std::string_view name) const {
    const auto kept = aux_.find(name);
    return kept == aux_.end() ? std::nullopt : std::optional<std::string_view>(kept->second);
  }

 private:
  using Kind = RdbRecord::Kind;

  void read_header() {
    const std::string_view header = reader_.raw(kHeaderBytes);
    const bool of_valkey = header.starts_with(kValkeyMagic);
    const std::string_view magic = of_valkey ? kValkeyMagic : kMagic;
    if (!header.starts_with(magic) || header.find_first_not_of("0123456789", magic.size()) != std::string::npos) {
      return reader_.fail("not an RDB file: invalid header");
    }
    version_.dialect = of_valkey ? RdbDialect::valkey : RdbDialect::redis;
    for (const char digit : header.substr(magic.size())) {
      version_.number = static_cast<uint16_t>(version_.number * 10 + digit - '0');
    }
    if (version_.number > 0 && version_.is_valid()) return;
    reader_.fail(concat("unsupported RDB version ", quoted_key(header), " (supported: ", kRdbSupportedServers, ")"),
                 ErrorCode::invalid_argument);
  }

  // Returns false after what is no record for the caller.
  bool read_record() {
    value_.reset();
    in_key_ = false;
    record_.offset = reader_.offset();
    Millis deadline = kNoDeadline;
    const uint8_t first = read_attributes(deadline);
    const bool behind_hash = std::exchange(behind_hash_, false);
    if (version_.dialect == RdbDialect::valkey && RdbOpcode{first} == kValkeySlotImport) {
      refuse_slot_import();
      return false;
    }
    if (version_.dialect == RdbDialect::redis && RdbOpcode{first} == RdbOpcode::hash_template) {
      templates_.read_template(reader_);
      return false;
    }
    switch (RdbOpcode{first}) {
      case RdbOpcode::select:
        record_.db = reader_.length();
        return false;
      case RdbOpcode::slot_sizes:
        reader_.length();
        [[fallthrough]];
      case RdbOpcode::database_sizes:
        reader_.length();
        reader_.length();
        return false;
      case RdbOpcode::function:
        record_.kind = Kind::function;
        reader_.string(record_.text);
        return true;
      case RdbOpcode::function_first:
        reader_.fail("functions of a release candidate of Redis 7.0 are not supported", ErrorCode::invalid_argument);
        return false;
      case RdbOpcode::module_aux:
        record_.kind = Kind::module_aux;
        record_.text = skip_module_data(reader_);
        return true;
      case RdbOpcode::aux:
        read_aux(behind_hash);
        return true;
      case RdbOpcode::end:
        read_end();
        return true;
      case RdbOpcode::key_metadata: {
        std::string unsupported = skip_key_metadata(reader_);
        return read_key(RdbForm{reader_.byte()}, deadline, std::move(unsupported));
      }
      default:
        return read_key(RdbForm{first}, deadline, {});
    }
  }

  // Another node still serves these slots, and this file may have old copies of some of their keys.
  void refuse_slot_import() {
    reader_.fail("the server was receiving slots when it saved the file; save again when the slot migration has ended",
                 ErrorCode::invalid_argument);
  }

  // What may stand before a key. Returns the byte behind it.
  uint8_t read_attributes(Millis& deadline) {
    for (;; reader_.steps().step()) {
      switch (const uint8_t first = reader_.byte(); RdbOpcode{first}) {
        case RdbOpcode::deadline:
          deadline = static_cast<Millis>(reader_.little_endian(8));
          break;
        case RdbOpcode::deadline_seconds:
          deadline = static_cast<Millis>(reader_.little_endian(4)) * kMillisPerSecond;
          break;
        case RdbOpcode::idle:
          reader_.length();
          break;
        case RdbOpcode::frequency:
          reader_.byte();
          break;
        default:
          return first;
      }
    }
  }

  // `unsupported` is what skip_key_metadata() has returned for the key.
  bool read_key(RdbForm form, Millis deadline, std::string unsupported) {
    // No key follows an opcode, and an error in reading one would hide the number [reads-newer-rdb].
    if (const int number = static_cast<int>(form); number >= kLikelyOpcodeMin) {
      reader_.fail(concat("a record has the unknown type or opcode ", number));
      return false;
    }
    record_.kind = Kind::key;
    record_.deadline = deadline;
    reader_.string(record_.key);
    if (reader_.failed()) return false;
    in_key_ = true;
    if (is_unsupported(form, version_.dialect)) return report_unsupported(skip_unsupported_value(reader_, form));
    value_.emplace(reader_, form, version_.dialect, options_.keeps_packed, &templates_);
    if (!unsupported.empty()) {
      while (!value_->done()) read_piece(false);
      return report_unsupported(std::move(unsupported));
    }
    if (options_.payloads) {
      record_.payload.assign(1, static_cast<char>(form));
      reader_.capture(&record_.payload);
    }
    read_piece(true);
    if (options_.payloads) {
      reader_.capture(nullptr);
      record_.last ? write_footer(record_.payload, version_.known_number()) : record_.payload.clear();
      // RESTORE does not know the templates of this file.
      if (has_template(form) && record_.last && !reader_.failed()) record_.payload = write_payload(record_.value);
    }
    if (record_.last && value_->is_empty()) return false;
    behind_hash_ = record_.value.type == ValueType::hash;
    return true;
  }

  bool report_unsupported(std::string type) {
    record_.kind = Kind::unsupported;
    record_.text = std::move(type);
    return true;
  }

  void read_piece(bool first) {
    value_->read(record_.value, options_.piece_bytes);
    record_.first = first;
    record_.last = value_->done();
  }

  void read_aux(bool behind_hash) {
    std::string name = reader_.string();
    const std::string text = reader_.string(kRdbPackedBytesMax);
    if (name == kAuxRedisSlotTask && text.find(":import:") != std::string::npos) return refuse_slot_import();
    ByteReader in(text);
    if (name == kAuxHead) {
      record_.kind = Kind::head;
      in(record_.head);
      of_slots_ = true;
    } else if (name == kAuxSlot) {
      record_.kind = Kind::slot;
      in(record_.slot);
      if (record_.slot >= kSlotCount) in.fail();
    } else if (name == kAuxNote) {
      record_.kind = Kind::note;
      in(record_.key, record_.deadline);
      if (record_.key.size() > kStringBytesMax || in.rest().size() > kNoteBytesMax) in.fail();
    } else if (name == kAuxFieldDeadlines) {
      behind_hash_ = true;
      if (!behind_hash) in.fail();
      record_.value.clear_elements();
      read_field_deadlines(in);
    } else if (name == kAuxActiveTimes) {
      in.fail();  // behind a stream it is read as a part of the value
    } else {
      record_.kind = Kind::aux;
      record_.key = name;
      keep_aux(name, text);
    }
    if (in.failed()) return reader_.fail(concat("the field ", name, " is malformed"));
    record_.text.clear();
    reader_.steps().append(record_.text, in.rest());
  }

  void keep_aux(const std::string& name, const std::string& text) {
    if (std::max(name.size(), text.size()) > kRdbKeptAuxBytesMax) return;
    if (aux_.size() < kRdbKeptAuxFieldsMax || aux_.contains(name)) aux_[name] = text;
  }

  void read_field_deadlines(ByteReader& in) {
    record_.kind = Kind::field_deadlines;
    for (RdbValue& value = record_.value; !in.rest().empty(); reader_.steps().step()) {
      in(value.elements.emplace_back(), value.deadlines.emplace_back());
      if (value.deadlines.back() <= 0 || value.deadlines.back() > kFieldDeadlineMax) in.fail();
    }
  }

  void read_end() {
    record_.kind = Kind::end;
    if (version_.number >= kChecksumVersionMin) {
      const uint64_t computed = reader_.checksum();
      const uint64_t told = reader_.little_endian(8);
      const bool has_none = told == 0 && !of_slots_;  // Redis with `rdbchecksum no`
      if (told != computed && !has_none) reader_.fail("the file is damaged: its checksum does not match");
    }
    // An append-only file may begin like this, and its later writes must not get lost silently.
    if (options_.allows_trailing_bytes || reader_.at_end()) return;
    const uint64_t end = reader_.offset();
    const bool is_mark = reader_.has(kEndMarkBytes) && !reader_.has(kEndMarkBytes + 1) && reader_.byte() != '*';
    if (!is_mark) reader_.fail(concat("the file has extra data after its ", end, " bytes of RDB"));
  }

  RdbReader reader_;
  const RdbReadOptions options_;
  RdbRecord record_;
  HashTemplates templates_;
  std::optional<RdbValueReader> value_;  // of the record's key
  std::map<std::string, std::string, std::less<>> aux_;
  RdbVersion version_{.number = 0};
  bool in_key_ = false;       // a fault belongs to the record's key
  bool behind_hash_ = false;  // the deadlines of its fields may follow
  bool of_slots_ = false;
};

RdbFileReader::RdbFileReader(RdbSource source, const RdbReadOptions& options)
    : parser_(std::make_unique<Parser>(std::move(source), options)) {}
RdbFileReader::~RdbFileReader() = default;

Status RdbFileReader::next() { return parser_->next(); }
const RdbRecord& RdbFileReader::record() const { return parser_->record(); }
uint64_t RdbFileReader::offset() const { return parser_->offset(); }
RdbVersion RdbFileReader::version() const { return parser_->version(); }
std::optional<std::string_view> RdbFileReader::aux(std::string_view name) const { return parser_->aux(name); }
std::string_view RdbFileReader::trailing_bytes() const { return parser_->trailing_bytes(); }

RdbFileWriter::RdbFileWriter() : out_(concat(kMagic, "00", kRdbVersion)) {}

void RdbFileWriter::aux(std::string_view name, std::string_view text) {
  RdbWriter writer(out_);
  write_aux(writer, name, text);
}

void RdbFileWriter::function(std::string_view code) {
  RdbWriter writer(out_);
  writer.opcode(RdbOpcode::function);
  writer.string(code);
}

void RdbFileWriter::records(std::string_view bytes) { out_.append(bytes); }

Result<bool> RdbFileWriter::key(uint8_t db, std::string_view name, Millis deadline, std::string_view payload) {
  RdbValue value;
  const bool is_value = verify_payload(payload).ok() && read_payload(payload, kStringBytesMax, value) == RdbFault::none;
  const OwnedEntry entry = is_value ? build_entry(name, value, deadline) : nullptr;
  if (entry == nullptr) {
    return Status(ErrorCode::corrupt,
                  concat("the value of the key ", quoted_key(name), " is not a valid DUMP payload"));
  }
  RdbWriter writer(out_);
  write_select(writer, db);
  return write_record(writer, *entry, {});
}

void RdbFileWriter::finish() {
  RdbWriter writer(out_);
  writer.opcode(RdbOpcode::end);
  writer.little_endian(crc64(out_, crc_), 8);
}

std::string RdbFileWriter::take() {
  crc_ = crc64(out_, crc_);
  return std::exchange(out_, {});
}

}  // namespace chainring::engine
