#include "transfer/file_survey.h"

#include <algorithm>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "transfer/import_totals.h"
#include "transfer/input/manifest.h"
#include "transfer/logged_command.h"

namespace chainring::transfer {
namespace {

constexpr size_t kEndMarkBytes = 40;  // of SYNC: `redis-cli --rdb -` cannot cut it off
constexpr size_t kNotedModulesMax = 64;
// Exports of earlier releases do not state a bound for their fencing tokens. A token and a version of the cluster map
// both have the cluster's generation above these bits, and the first generation is 1.
constexpr uint64_t kTokensOfGeneration = (uint64_t{1} << 40) - 1;
constexpr uint64_t kFirstGenerationTokenMax = 2 * kTokensOfGeneration + 1;

constexpr char kOnlyOnePart[] =
    "it is only one part of an append-only directory, so the data would be incomplete or outdated; import the whole "
    "directory";

bool is_selected(const engine::RdbRecord& record, const KeySelection& selection) {
  using Kind = engine::RdbRecord::Kind;
  if (record.kind == Kind::key || record.kind == Kind::field_deadlines || record.kind == Kind::unsupported)
    return selection.has(record.db, record.key);
  return record.kind != Kind::function || selection.is_all();
}

}  // namespace

Result<RdbEnd> read_records(const ImportFile& file, const engine::RdbSource& source, bool payloads,
                            const TakeRecord& take) {
  using Kind = engine::RdbRecord::Kind;
  engine::RdbFileReader reader(source, {.payloads = payloads, .allows_trailing_bytes = true});
  const engine::RdbRecord& record = reader.record();
  std::optional<engine::RdbRecord> protection;  // it stands before its key
  for (bool wanted = true;;) {
    if (Status read = reader.next(); !read.ok()) return in_file(file.input.path, read);
    if (record.kind == Kind::slot) wanted = !file.left_out[record.slot];
    if (!wanted && record.kind != Kind::end) continue;
    if (record.kind == Kind::aux && record.key == engine::kAuxProtected) {
      protection.emplace().kind = Kind::aux;
      protection->key = record.key;
      continue;
    }
    const std::optional<engine::RdbRecord> mark = std::exchange(protection, std::nullopt);
    if (!is_selected(record, file.selection)) continue;
    if (Status taken = mark ? take(*mark) : Status(); !taken.ok()) return taken;
    if (Status taken = take(record); !taken.ok()) return taken;
    if (record.kind == Kind::end)
      return RdbEnd{reader.offset(), std::string(reader.trailing_bytes()), reader.version()};
  }
}

Status FileSurvey::fault(ErrorCode code, std::string message) const {
  return in_file(file.input.path, {code, std::move(message)});
}

Status FileSurvey::read(const engine::RdbSource& source) {
  if (role_ == FileRole::alone && !file.input.copy && is_part_of_append_only_directory(file.input.path)) {
    return fault(ErrorCode::invalid_argument, kOnlyOnePart);
  }
  Result<std::string> first = source();
  if (!first) return in_file(file.input.path, first.status());
  has_commands = role_ == FileRole::part || role_ == FileRole::last_part;
  if ((has_commands && first->empty()) || ((has_commands || role_ == FileRole::alone) && begins_commands(*first))) {
    file.has_rdb = false;
    return read_commands({0, *std::move(first)}, source);
  }
  const auto whole = [&]() -> Result<std::string> { return first->empty() ? source() : std::exchange(*first, {}); };
  Result<RdbEnd> end = read_records(file, whole, false, [this](const auto& record) { return take(record); });
  return end ? read_after_rdb(*std::move(end), source) : end.status();
}

Status FileSurvey::read_after_rdb(RdbEnd end, const engine::RdbSource& source) {
  note_version(end.version);
  while (end.bytes_after.size() <= kEndMarkBytes) {
    const Result<std::string> piece = source();
    if (!piece) return in_file(file.input.path, piece.status());
    if (piece->empty()) break;
    end.bytes_after += *piece;
  }
  if (begins_commands(end.bytes_after)) {
    if (role_ != FileRole::slots && role_ != FileRole::snapshot) return read_commands(std::move(end), source);
  } else if (end.bytes_after.empty() || end.bytes_after.size() == kEndMarkBytes) {
    return is_base_ && role_ == FileRole::alone ? fault(ErrorCode::invalid_argument, kOnlyOnePart) : Status();
  }
  return fault(ErrorCode::corrupt, concat("the file has extra data after its ", end.offset, " bytes of RDB"));
}

Status FileSurvey::read_commands(RdbEnd begin, const engine::RdbSource& source) {
  has_commands = true;
  CommandReader reader(begin.offset);
  if (limit != nullptr) {
    reader.follow_timestamps([this](Millis time) {
      limit->note_timestamp(time);
      return !limit->is_reached();
    });
  }
  const auto is_reached = [this] { return limit != nullptr && limit->is_reached(); };
  for (std::string bytes = std::move(begin.bytes_after); !bytes.empty() && !is_reached();) {
    Status fed = reader.feed(bytes, [this](std::span<const std::string_view> words) { return take_command(words); });
    if (!fed.ok()) return in_file(file.input.path, fed);
    Result<std::string> piece = source();
    if (!piece) return in_file(file.input.path, piece.status());
    bytes = *std::move(piece);
  }
  file.commands_end = reader.committed();
  if (reader.committed() == reader.fed() || is_reached()) return {};
  const std::string torn = concat("it ends with an incomplete command or transaction at byte ", reader.committed());
  if (role_ == FileRole::part) return fault(ErrorCode::corrupt, concat(torn, ", but it is not the last file"));
  warnings.push_back(concat(printable(file.input.path), ": ", torn, "; the import leaves out the last ",
                            quantity_text(reader.fed() - reader.committed(), "byte"), ", as Redis does"));
  return {};
}

Status FileSurvey::take(const engine::RdbRecord& record) {
  using Kind = engine::RdbRecord::Kind;
  if (record.kind == Kind::key) return take_key(record);
  if (record.kind == Kind::slot) {
    slots.set(record.slot);
    token_bound = std::max(token_bound, kFirstGenerationTokenMax);  // the file of a node does not state a bound
  }
  if (record.kind == Kind::note) {
    noted.set(record.slot);
    transactions.add_note(record.slot, record.key);
  }
  if (record.kind == Kind::aux) take_aux(record.key, record.text);
  if (record.kind == Kind::module_aux && modules.size() < kNotedModulesMax) modules.insert(record.text);
  if (record.kind != Kind::unsupported || !is_selected(record, checks_.selection)) return {};
  const std::string key = concat("the key ", quoted_name(record.key), " in database ", record.db);
  if (!checks_.skip_unsupported) {
    return fault(ErrorCode::invalid_argument, concat(key, " has a type that Chainring does not support: ", record.text,
                                                     "; add --skip-unsupported to leave such keys out"));
  }
  checks_.on_skipped(concat("skipping ", key, ", which has an unsupported type: ", record.text));
  return {};
}

Status FileSurvey::take_key(const engine::RdbRecord& record) {
  if (record.value.type == engine::ValueType::stream && !(record.first && record.last)) {
    file.long_streams[record.offset].add_without_entries(record.value.stream);  // commands may need any key
  }
  if (!is_selected(record, checks_.selection)) return {};
  if (record.db >= engine::kDatabaseCount) {
    return fault(ErrorCode::invalid_argument,
                 concat("the key at byte ", record.offset, " is in database ", record.db,
                        ", but the highest database of Chainring is ", engine::kDatabaseCount - 1));
  }
  if (record.first) ++keys;
  const bool is_lock = record.first && checks_.selection.is_all() && checks_.locks.has(record.key);
  if (is_lock && record.deadline > checks_.now && !checks_.locks.fits(record)) {
    if (!checks_.skip_unsupported) return in_file(file.input.path, checks_.locks.too_large(record.key));
    checks_.on_skipped(concat("skipping the key ", quoted_name(record.key), " in database ", record.db,
                              ", which is too large for a lock"));
  }
  return {};
}

void FileSurvey::take_aux(std::string_view name, std::string_view text) {
  uint64_t bound = 0;
  if (name == "aof-base") {
    is_base_ = text == "1";
  } else if (name == "ctime" && limit != nullptr) {
    if (const std::optional<Millis> made_at = parse_seconds(text)) limit->note_snapshot(*made_at);
  } else if (name == "repl-stream-db") {
    file.stream_db = parse_uint(text).value_or(0);
  } else if (name == "chainring-token-bound") {
    bound = parse_uint(text).value_or(0);
  } else if (name == "chainring-origin") {  // "cluster_id version last_loss"
    text.remove_prefix(text.find(' ') + 1);
    bound = parse_uint(text.substr(0, text.find(' '))).value_or(0) | kTokensOfGeneration;
  } else if (name == "chainring-keys") {
    bound = kFirstGenerationTokenMax;
  }
  token_bound = std::max(token_bound, bound);
}

void FileSurvey::note_version(engine::RdbVersion version) {
  if (!version.is_newer() || std::exchange(has_newer_version_, true)) return;
  warnings.push_back(concat(printable(file.input.path), ": ", engine::newer_version_text(version),
                            "; the import reads it like version ", version.known_number()));
}

// The cluster would refuse an unknown type only after the earlier commands have been written [reads-newer-rdb].
Status FileSurvey::take_restore(std::string_view key, std::string_view payload) {
  if (!engine::verify_payload(payload).ok()) return {};
  const engine::RdbVersion version = engine::version_of_payload(payload);
  note_version(version);
  if (!version.is_newer() || checks_.skip_unsupported) return {};
  engine::RdbValue piece;
  if (engine::read_payload(payload, 0, piece, nullptr, [] { return false; }) != engine::RdbFault::unknown) return {};
  return {ErrorCode::invalid_argument, concat("the key ", quoted_name(key), " has the ", piece.text,
                                              "; add --skip-unsupported to leave such keys out")};
}

Status FileSurvey::take_command(std::span<const std::string_view> words) {
  if (limit != nullptr) limit->note_command();
  const Result<LoggedCommand> command = classify_logged(words, file.scripts());
  if (!command) return command.status();
  if (command->kind == LoggedCommand::Kind::unsupported && !checks_.skip_unsupported) return unsupported_command(words);
  if (command->kind != LoggedCommand::Kind::write) return {};
  if (command->spec->id == protocol::CommandId::restore) return take_restore(words[1], words[3]);
  if (follows_other_server_ && protocol::covers_keyspace(*command->spec)) {
    return {ErrorCode::invalid_argument,
            concat(to_upper(command->spec->name),
                   " would also change the keys of the files before this one; let the "
                   "old server rewrite its file with BGREWRITEAOF, or import its RDB file")};
  }
  // The size of a lock that other commands build is known only at the end of the replay.
  const bool is_large = command->spec->id == protocol::CommandId::set && checks_.selection.is_all() &&
                        checks_.locks.has(words[1]) && !checks_.locks.fits(words[1], words[2]);
  return is_large && !checks_.skip_unsupported ? checks_.locks.too_large(words[1]) : Status();
}

}  // namespace chainring::transfer
