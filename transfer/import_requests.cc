#include "transfer/import_requests.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "base/bytes.h"
#include "base/text.h"
#include "base/utf8.h"
#include "engine/absent_keys.h"
#include "engine/rdb/rdb_format.h"
#include "engine/rdb/type_rdb.h"
#include "protocol/error_kind.h"
#include "protocol/resp.h"

namespace chainring::transfer {
namespace {

using engine::kNoDeadline;
using engine::RdbRecord;
using engine::ValueType;

constexpr size_t kKeysPerScript = 128;
static_assert(kKeysPerScript <= engine::AbsentKeys::kKeysMax);
// A script that begins like this has found its keys absent, so it protects them when it creates them [protected-keys].
constexpr std::string_view kProtectsKeys =
    "for _, key in ipairs(KEYS) do while redis.call('EXISTS', key) == 1 do redis.call('UNLINK', key) end end ";
constexpr std::string_view kWritesKeys =
    "for i, key in ipairs(KEYS) do "
    "local command, value, deadline = ARGV[3 * i - 2], ARGV[3 * i - 1], ARGV[3 * i] "
    "if command == 'SET' and deadline == '0' then redis.call('SET', key, value) "
    "elseif command == 'SET' then redis.call('SET', key, value, 'PXAT', deadline) "
    "else redis.call('RESTORE', key, deadline, value, 'ABSTTL', 'REPLACE') end end";
constexpr size_t kElementsPerRequest = 1024;
constexpr size_t kStringPieceBytes = size_t{512} << 10;
constexpr size_t kGatheredKeyBytesMax = 1024;           // of its name and its value
constexpr size_t kGatheredBytesMax = size_t{32} << 20;  // in memory, and in the file since the oldest
// A slot with so much fills its requests. If it has all keys, the cluster would be idle while more are gathered.
constexpr size_t kGatheredSlotBytesMax = size_t{256} << 10;
constexpr std::string_view kLargeLocks = "keys with the name of a lock that are too large for a lock";

std::string shortest_text(double score) {
  char digits[32];
  return {digits, std::to_chars(digits, digits + sizeof digits, score).ptr};
}

std::string_view length_command(ValueType type) {
  return type == ValueType::string ? "STRLEN" : engine::type_ops(type).rdb.length_command.value;
}

// `fields` is the value of a record of kind `field_deadlines`.
void merge_field_deadlines(const engine::RdbValue& fields, RdbRecord& hash) {
  std::map<std::string_view, Millis> deadlines;
  for (size_t i = 0; i < fields.deadlines.size(); ++i) deadlines[fields.elements[i]] = fields.deadlines[i];
  engine::RdbValue& value = hash.value;
  value.deadlines.resize(value.elements.size() / 2, kNoDeadline);
  for (size_t i = 0; i < value.deadlines.size(); ++i) {
    if (const auto at = deadlines.find(value.elements[2 * i]); at != deadlines.end()) value.deadlines[i] = at->second;
  }
  hash.payload = engine::write_payload(value);
}

}  // namespace

std::optional<ImportPosition> parse_import_progress(std::string_view text, uint64_t fingerprint) {
  const std::string files = concat(hex(fingerprint), ' ');
  if (!text.starts_with(files)) return std::nullopt;
  text.remove_prefix(files.size());
  const size_t space = text.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  const auto keys = parse_uint(text.substr(0, space)), lasting = parse_uint(text.substr(space + 1));
  if (!keys || !lasting) return std::nullopt;
  return ImportPosition{*keys, *lasting};
}

ImportRequests::ImportRequests(ImportOptions options, ImportTotals& totals, Send send)
    : options_(std::move(options)),
      totals_(totals),
      send_(std::move(send)),
      sent_(options_.from),
      acknowledged_(options_.from) {}

void ImportRequests::add(const RdbRecord& record, const ImportFile& file) {
  switch (record.kind) {
    case RdbRecord::Kind::key: {
      if (record.first) begin_key(record);
      if (!writes_) return;
      if (record.value.type == ValueType::hash && !record.value.deadlines.empty()) fields_expire_ = true;
      const bool is_string = record.value.type == ValueType::string;
      const size_t bytes = is_string ? record.value.text.size() : 0;
      if (!record.first || !record.last || bytes > kStringPieceBytes) return write_piece(record, file);
      const size_t gathered_bytes = name_.size() + (is_string ? bytes : record.payload.size());
      if (gathered_bytes <= kGatheredKeyBytesMax) return gather(record, slot_of_key());
      return write_whole(record, Check::no_error);
    }
    case RdbRecord::Kind::field_deadlines:
      fields_expire_ = true;
      if (lock_) merge_field_deadlines(record.value, *lock_);
      if (!writes_) return;
      while (!by_slot_[slot_of_key()].empty()) write_oldest_gathered();  // the hash may be among them
      return write_field_deadlines(record.value, 1);
    case RdbRecord::Kind::function:
      end_key();
      if (keys_seen_ >= options_.from.keys) write_library(record.text);
      return;
    case RdbRecord::Kind::end:
      while (!gathered_.empty()) write_oldest_gathered();
      end_key();
      return select(0);
    case RdbRecord::Kind::unsupported:
      end_key();
      return totals_.skip(kUnsupportedKeys, record.key);
    case RdbRecord::Kind::aux:
      protects_next_ = record.key == engine::kAuxProtected;
      return;
    default:  // no command sets what the others say
      return;
  }
}

void ImportRequests::begin_key(const RdbRecord& record) {
  end_key();
  const bool is_protected = std::exchange(protects_next_, false);
  if (++keys_seen_ <= options_.from.keys) return;
  while (!gathered_.empty() &&
         (std::max(gathered_bytes_, record.offset - gathered_.front().offset) > kGatheredBytesMax ||
          by_slot_[gathered_.front().slot].size() > kGatheredSlotBytesMax)) {
    write_oldest_gathered();
  }
  enter_database(record.db);
  name_ = record.key;
  if (record.deadline <= options_.now) return totals_.skip("keys that have expired", name_);
  if (record.db == 0 && name_ == kImportProgressKey) return totals_.skip("the progress of another import", name_);
  if (name_ == kStandbyNoteKey) return totals_.skip("the note of a standby", name_);
  if (options_.locks.has(name_)) {
    if (options_.skips_locks) return totals_.skip("locks, which --db and --match leave alone", name_);
    if (options_.stand_ins == nullptr) {
      if (!options_.locks.fits(record)) return totals_.skip(kLargeLocks, name_);  // the plan has allowed that
      lock_ = record;
      return;
    }
    options_.stand_ins->add(record.db, name_);
    name_ = LockStandIns::name_for(name_);
  }
  writes_ = true;
  protects_ = is_protected;
  lasts_ = record.deadline == kNoDeadline;
  ++totals_.keys;
}

void ImportRequests::end_key() {
  if (lock_) write_whole(*lock_, Check::lock);
  lock_.reset();
  sent_.keys = std::max(sent_.keys, keys_seen_);
  if (lasts_ && !fields_expire_) ++sent_.lasting;
  writes_ = protects_ = lasts_ = fields_expire_ = false;
  length_ = 0;
}

void ImportRequests::gather(const RdbRecord& record, Slot slot) {
  std::string& strings = by_slot_[slot];
  const size_t before = strings.size();
  if (before == 0) gathered_.push_back({slot, record.offset, sent_});
  ByteWriter writer(strings);
  const bool is_string = record.value.type == ValueType::string;
  writer(name_, is_string, is_string ? std::string_view(record.value.text) : std::string_view(record.payload),
         record.deadline, protects_);
  gathered_bytes_ += strings.size() - before;
}

void ImportRequests::write_oldest_gathered() {
  const std::string strings = std::exchange(by_slot_[gathered_.front().slot], {});
  for (ByteReader reader(strings); !reader.complete();) {
    words_ = {"MSET"};
    std::vector<GatheredKey> others, protected_keys;
    while (!reader.complete() && words_.size() < kElementsPerRequest &&
           others.size() + protected_keys.size() < kKeysPerScript) {
      GatheredKey key;
      reader(key.name, key.is_string, key.value, key.deadline, key.is_protected);
      if (key.is_protected) {
        protected_keys.push_back(key);
      } else if (key.is_string && key.deadline == kNoDeadline) {
        words_.insert(words_.end(), {key.name, key.value});
      } else {
        others.push_back(key);
      }
    }
    write_together(others);
    write_together(protected_keys);
    if (words_.size() > 1) send_words(words_);
  }
  gathered_bytes_ -= strings.size();
  gathered_.pop_front();
}

// A node remembers the answer to each request that was in flight in a slot, until the slot's next write [run-once].
// With a request for each key, these answers would take much of the memory that the keys need.
// REQUIRES: all of the keys are protected, or none is.
void ImportRequests::write_together(std::span<const GatheredKey> keys) {
  std::vector<std::string> deadlines;
  for (const GatheredKey& key : keys) deadlines.push_back(concat(key.deadline == kNoDeadline ? 0 : key.deadline));
  if (keys.size() == 1 && !keys[0].is_protected) {
    const GatheredKey& key = keys[0];
    return key.is_string ? send({"SET", key.name, key.value, "PXAT", deadlines[0]})
                         : send({"RESTORE", key.name, deadlines[0], key.value, "ABSTTL", "REPLACE"});
  }
  if (keys.empty()) return;
  const std::string count = concat(keys.size());
  const std::string script = concat(keys[0].is_protected ? kProtectsKeys : "", kWritesKeys);
  Words words = {"EVAL", script, count};
  for (const GatheredKey& key : keys) words.push_back(key.name);
  for (size_t i = 0; i < keys.size(); ++i) {
    words.insert(words.end(), {keys[i].is_string ? "SET" : "RESTORE", keys[i].value, deadlines[i]});
  }
  send_words(words);
}

// Sends a command that creates the key at hand, or adds to its value.
void ImportRequests::send_value(std::span<const std::string_view> words, Check check) {
  if (!std::exchange(protects_, false)) return send_words(words, check);
  const std::string script = concat(kProtectsKeys, "return redis.call(unpack(ARGV))");
  Words call = {"EVAL", script, "1", name_};
  call.insert(call.end(), words.begin(), words.end());
  send_words(call, check);
}

void ImportRequests::write_whole(const RdbRecord& record, Check check) {
  const bool expires = record.deadline != kNoDeadline;
  const std::string deadline = concat(expires ? record.deadline : 0);
  if (record.value.type == ValueType::string) {
    words_ = {"SET", name_, record.value.text};
    if (expires) words_.insert(words_.end(), {"PXAT", deadline});
    if (check == Check::lock) words_.emplace_back("NX");
  } else {
    words_ = {"RESTORE", name_, deadline, record.payload, "ABSTTL"};
    if (check != Check::lock) words_.emplace_back("REPLACE");
  }
  send_value(words_, check);
}

void ImportRequests::write_piece(const RdbRecord& record, const ImportFile& file) {
  const engine::RdbValue& value = record.value;
  if (record.first) send({"UNLINK", name_});
  if (value.type == ValueType::string) {
    write_string(value.text);
  } else if (value.type == ValueType::stream) {
    write_entries(record, file);
  } else {
    write_elements(value);
  }
  if (value.type == ValueType::hash) write_field_deadlines(value, 2);
  if (!record.last) return;
  if (!fields_expire_) send({length_command(value.type), name_}, Check::length);
  if (record.deadline != kNoDeadline) send({"PEXPIREAT", name_, concat(record.deadline)});
}

void ImportRequests::write_string(std::string_view text) {
  for (size_t at = 0; at < text.size(); at += kStringPieceBytes)
    send_value(Words{"APPEND", name_, text.substr(at, kStringPieceBytes)});
  length_ += text.size();
}

void ImportRequests::write_elements(const engine::RdbValue& value) {
  const engine::TypeRdb& type = engine::type_ops(value.type).rdb;
  const size_t texts_max = kElementsPerRequest - kElementsPerRequest % type.texts_per_element;
  const size_t count = value.elements.size();
  for (size_t i = 0; i < count;) {
    std::deque<std::string> scores;
    words_ = {type.append_command.value, name_};
    for (const size_t end = std::min(count, i + texts_max); i < end; ++i) {
      if (!value.scores.empty()) words_.emplace_back(scores.emplace_back(shortest_text(value.scores[i])));
      words_.emplace_back(value.elements[i]);
    }
    send_value(words_);
  }
  length_ += count / type.texts_per_element;
}

void ImportRequests::write_entries(const RdbRecord& record, const ImportFile& file) {
  if (record.first) {
    static const engine::RdbStream unplanned;  // the file has changed, so read_planned() will fail
    const auto whole = file.long_streams.find(record.offset);
    stream_.emplace(name_, whole == file.long_streams.end() ? unplanned : whole->second,
                    [this](std::span<const std::string_view> words) { send_value(words); });
    stream_->create();
  }
  ASSERT(stream_.has_value(), "the first piece of a stream comes first");
  stream_->add(record.value.stream.entries);
  length_ += record.value.stream.entries.size();
  if (record.last) stream_->finish();
}

// Of the elements, each `stride`th is a field.
void ImportRequests::write_field_deadlines(const engine::RdbValue& value, size_t stride) {
  for (size_t i = 0; i < value.deadlines.size(); ++i) {
    if (value.deadlines[i] == kNoDeadline) continue;
    send({"HPEXPIREAT", name_, concat(value.deadlines[i]), "FIELDS", "1", value.elements[stride * i]});
  }
}

void ImportRequests::write_library(std::string_view code) {
  name_ = code.substr(0, code.find('\n'));
  if (options_.replace_functions) return send({"FUNCTION", "LOAD", "REPLACE", code}, Check::library);
  send({"FUNCTION", "LOAD", code}, Check::library);
}

void ImportRequests::note_progress() {
  const uint64_t db = db_;
  select(0);
  send({"SET", kImportProgressKey,
        concat(hex(options_.fingerprint), ' ', acknowledged_.keys, ' ', acknowledged_.lasting)});
  select(db);
}

void ImportRequests::forget_progress() {
  select(0);
  send({"DEL", kImportProgressKey});
}

void ImportRequests::enter_database(uint64_t db) {
  while (db != db_ && !gathered_.empty()) write_oldest_gathered();
  select(db);
}

void ImportRequests::select(uint64_t db) {
  if (std::exchange(db_, db) != db) send({"SELECT", concat(db)});
}

void ImportRequests::send(std::initializer_list<std::string_view> words, Check check) {
  send_words({words.begin(), words.size()}, check);
}

void ImportRequests::send_words(std::span<const std::string_view> words, Check check) {
  const std::string_view name = check == Check::library ? std::string_view(name_) : words[words[0] == "EVAL" ? 3 : 1];
  const ImportPosition before = gathered_.empty() ? sent_ : gathered_.front().before;
  expected_.push_back({check, length_, before, std::string(name.substr(0, kShownNameBytesMax))});
  send_(words);
}

Status ImportRequests::on_reply(std::string_view reply) {
  const auto [check, length, before, name] = std::move(expected_.front());
  expected_.pop_front();
  acknowledged_ = before;
  const ErrorKind error = reply.starts_with('-') ? protocol::error_kind(reply) : ErrorKind::none;
  if (check == Check::lock && (reply.starts_with("$-1") || error == ErrorKind::busy_key)) {
    totals_.skip("locks that are held", name);
  } else if (check == Check::lock && options_.skip_unsupported && error == ErrorKind::lock_too_large) {
    totals_.skip(kLargeLocks, name);
  } else if (check == Check::library && error == ErrorKind::function_exists) {
    totals_.skip("libraries whose name or functions exist", name);
  } else if (reply.starts_with('-')) {
    reply.remove_suffix(protocol::kLineEndBytes);
    return {ErrorCode::unavailable, concat(quoted_name(name), ": ", printable(reply.substr(1)))};
  } else if (check == Check::length && protocol::take_number(':', reply) != static_cast<int64_t>(length)) {
    return {ErrorCode::unavailable,
            concat(quoted_name(name), " is incomplete: it was evicted or changed while it was being imported")};
  } else if (check == Check::lock) {
    ++totals_.locks;
  } else if (check == Check::library) {
    ++totals_.libraries;
  }
  return {};
}

}  // namespace chainring::transfer
