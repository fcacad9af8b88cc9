#include "transfer/scan/scan_copy.h"

#include "base/text.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "engine/script/rdb_libraries.h"
#include "io/real_clock.h"
#include "protocol/command/words.h"
#include "transfer/scan/dump_files.h"

namespace chainring::transfer {
namespace {

constexpr uint64_t kProbedDatabasesMax = 1024;

// A hosted service or the user's rights may allow only one of the two commands.
Result<std::vector<std::string>> libraries_of(OldServer& server) {
  const Result<client::RedisReply> listed = server.ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!listed) {
    const Result<client::RedisReply> dumped = server.ask({"FUNCTION", "DUMP"});
    if (!dumped) return listed.status();
    return engine::read_libraries(dumped->text);
  }
  std::vector<std::string> codes;
  for (const client::RedisReply& library : listed->elements) {
    for (size_t i = 0; i + 1 < library.elements.size(); i += 2) {
      if (library.elements[i].text == "library_code") codes.push_back(library.elements[i + 1].text);
    }
  }
  return codes;
}

Status skip_scanned_key(const DumpedKey& key, bool may_skip) {
  const std::string what = concat("the key ", quoted_name(key.name), " in database ", key.db,
                                  ", which has an unsupported type: ", quoted_name(key.unsupported_type));
  if (!may_skip) {
    return {ErrorCode::invalid_argument,
            concat("cannot copy ", what, "; add --skip-unsupported to leave such keys out")};
  }
  console::print_now(concat("skipping ", what, '\n'));
  return {};
}

// Keys expire by the clock of their server, which may be ahead of ours [expiry-is-no-write].
Millis latest_time(Source& source) {
  Millis latest = io::read_clocks().wall;
  for (OldServer& server : source.servers()) {
    const Result<client::RedisReply> info = server.ask({"INFO", "server"});
    const auto time = info ? parse_int(client::info_field(info->text, "server_time_usec")) : std::nullopt;
    latest = std::max(latest, time.value_or(0) / kMicrosPerMilli);
  }
  return latest;
}

std::string differences_text(const KeyDifferences& found) {
  std::string lines;
  const auto add = [&](std::string_view what, const NamedCount& keys) {
    if (keys.count > 0) append_text(lines, "\n  ", what, found.is_complete ? ": " : ": at least ", keys.text());
  };
  add("new keys, which the cluster lacks", found.added);
  add("changed keys, which have their old value or TTL in the cluster", found.changed);
  add("deleted keys, which the cluster still has", found.deleted);
  if (!found.is_complete) lines += "\n  too many keys have changed to compare them all";
  return lines;
}

}  // namespace

void ScanCopy::warn_once(const std::string& text) {
  if (warnings_.insert(text).second) import_warns(text);
}

Result<ScanCopy::Databases> ScanCopy::databases_of(OldServer& server) {
  Databases found;
  const Result<client::RedisReply> info = server.ask({"INFO", "keyspace"});
  if (info && info->text.find("# Keyspace") != std::string::npos) {
    for (const std::string_view line : protocol::split_words(info->text, '\n')) {  // "db0:keys=1,expires=0"
      if (!line.starts_with("db")) continue;
      const size_t count_at = line.find('=') + 1;
      found.numbers.insert(parse_uint(line.substr(2, line.find(':') - 2)).value_or(0));
      found.keys += parse_uint(line.substr(count_at, line.find(',') - count_at)).value_or(0);
    }
    return found;
  }
  for (uint64_t db = 1; db < kProbedDatabasesMax; ++db) {
    Status selected = server.ask({"SELECT", concat(db)}).status();
    if (selected.is(ErrorKind::no_permission)) {
      warn_once(
          concat("the user may send neither INFO nor SELECT ", db, ", so databases above ", db - 1, " are not copied"));
    }
    if (!selected.ok() && selected.code() == ErrorCode::invalid_argument) break;
    if (!selected.ok()) return selected;
    found.numbers.insert(db);
  }
  return found;
}

Status ScanCopy::scan_all(std::string_view activity, const KeyReader::Take& take) {
  std::vector<std::pair<OldServer*, Databases>> parts;
  uint64_t total = 0, seen = 0;
  for (OldServer& server : source_.servers()) {
    const Result<Databases> databases = databases_of(server);
    if (!databases) return server.fault(databases.status());
    total += databases->keys;
    parts.emplace_back(&server, *databases);
  }
  console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
  const KeyReader::Take take_present = [&](const DumpedKey& key) {
    ++seen;
    target_.keep_alive();
    if (const Micros now = io::read_mono(); display.due(now)) {
      display.show(concat(activity, "  ", seen, total >= seen ? concat(" of ", total) : "", " keys"), now);
    }
    if (key.state == DumpedKey::State::at_other_master) return slots_are_moving();
    return key.state == DumpedKey::State::present ? take(key) : Status();
  };
  for (const auto& [server, databases] : parts) {
    Result<KeyReader> reader = KeyReader::connect(server->endpoint());
    if (!reader) return server->fault(reader.status());
    for (const uint64_t db : databases.numbers) {
      if (Status scanned = reader->scan(db, take_present); !scanned.ok()) return server->fault(scanned);
    }
  }
  return source_.check_slots();
}

std::set<std::string> ScanCopy::read_libraries() {
  std::set<std::string> codes;
  for (OldServer& server : source_.servers()) {
    if (server.is_before_redis_7()) continue;
    if (const Result<std::vector<std::string>> own = libraries_of(server)) {
      codes.insert(own->begin(), own->end());
    } else {
      warn_once(concat("functions are not copied, because FUNCTION LIST failed: ", own.status().message()));
    }
  }
  return codes;
}

// A snapshot or a restart resets the counter of changes, and a replica does not count the keys of a new snapshot.
std::string ScanCopy::write_counters() {
  std::string counters;
  for (OldServer& server : source_.servers()) {
    const Result<client::RedisReply> info = server.ask({"INFO"});
    if (!info || server.is_replica()) return {};
    // A server that has just saved reports 0, and so does a proxy that does not count.
    if (parse_uint(client::info_field(info->text, "rdb_changes_since_last_save")).value_or(0) == 0) return {};
    for (const char* name : {"run_id", "rdb_changes_since_last_save", "rdb_last_save_time", "rdb_saves"}) {
      append_text(counters, client::info_field(info->text, name), ' ');
    }
  }
  return counters;
}

Result<std::vector<InputFile>> ScanCopy::read(bool skip_unsupported) {
  counters_ = write_counters();
  DumpFiles files;
  Status scanned = scan_all("reading", [&](const DumpedKey& key) {
    const Status added = key.unsupported_type.empty() ? files.add(key) : skip_scanned_key(key, skip_unsupported);
    return added.ok() ? digests_.add(key) : added;
  });
  if (!scanned.ok()) return scanned;
  libraries_ = read_libraries();
  for (const std::string& code : libraries_) {
    if (Status added = files.add_library(code); !added.ok()) return added;
  }
  return files.finish();
}

Status ScanCopy::check_unchanged() {
  if (!counters_.empty() && counters_ == write_counters()) return {};
  KeyDigests later;
  const Status scanned = scan_all("comparing", [&](const DumpedKey& key) { return later.add(key); });
  const Result<KeyDifferences> found =
      scanned.ok() ? digests_.compare(later, latest_time(source_)) : Result<KeyDifferences>(scanned);
  if (!found) {
    return {found.status().code(),
            concat("it is unknown whether the old server has changed during the copy: ", found.status().message())};
  }
  std::string lines = differences_text(*found);
  if (libraries_ != read_libraries()) lines += "\n  the function libraries have changed";
  if (lines.empty()) return {};
  return {ErrorCode::unavailable,
          concat("the old server has changed during the copy, so the cluster differs from it:", lines,
                 "\nfor an exact copy, stop the writers and run the import again with --flush")};
}

}  // namespace chainring::transfer
