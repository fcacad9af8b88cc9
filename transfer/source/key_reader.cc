#include "transfer/source/key_reader.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/text.h"
#include "base/utf8.h"
#include "engine/keyspace/entry.h"
#include "io/real_clock.h"
#include "protocol/error_kind.h"
#include "transfer/import_totals.h"
#include "transfer/pipeline.h"
#include "transfer/source/old_server.h"
#include "transfer/source/plain_reads.h"
#include "transfer/source/relative_ttl.h"

namespace chainring::transfer {
namespace {

constexpr size_t kDumpBatchKeysMax = 1024;
constexpr size_t kDumpBatchBytes = size_t{256} << 10;
constexpr size_t kKeysPerScan = 1000;  // a reply may have a few more
constexpr int64_t kTtlOfAbsentKey = -2;

// Takes the number with which a reply about `key` begins. A redirection changes the key's state instead.
Result<int64_t> take_header(char type, std::string_view command, std::string_view& reply, DumpedKey& key) {
  if (reply.starts_with('-') && client::error_of_reply(reply).is(ErrorKind::moved, ErrorKind::ask)) {
    key.state = DumpedKey::State::at_other_master;
    return int64_t{0};
  }
  if (const std::optional<int64_t> number = protocol::take_number(type, reply)) return *number;
  const std::string_view line = reply.substr(1, reply.find('\r') - 1);
  return Status(ErrorCode::unavailable,
                concat("it refused ", command, ' ', quoted_name(key.name), ": ", printable(line)));
}

std::string_view deadline_command(bool is_exact) { return is_exact ? "PEXPIRETIME" : "PTTL"; }

Status take_deadline(std::string_view reply, Millis asked_at, DumpedKey& key) {
  const Result<int64_t> time = take_header(':', deadline_command(key.is_deadline_exact), reply, key);
  if (!time) return time.status();
  if (*time == kTtlOfAbsentKey) key.state = DumpedKey::State::absent;
  key.deadline = *time < 0 ? engine::kNoDeadline : *time;
  if (*time < 0 || key.is_deadline_exact) return {};
  const Millis now = io::read_clocks().wall;
  key.deadline = deadline_after(now, *time);
  key.reply_delay = std::max<Millis>(now - asked_at, 0);
  return {};
}

Status take_payload(std::string_view reply, DumpedKey& key) {
  const Result<int64_t> size = take_header('$', "DUMP", reply, key);
  if (!size) return size.status();
  if (*size < 0) key.state = DumpedKey::State::absent;
  if (*size > 0) key.payload = reply.substr(0, static_cast<size_t>(*size));
  return {};
}

}  // namespace

Result<KeyReader> KeyReader::connect(const client::RedisEndpoint& server) {
  Result<client::RedisClient> client = connect_to_old_server(server);
  if (!client) return client.status();
  // From Redis 7.2 on, this keeps the reads from changing which keys the server evicts first.
  const Status told = client->command({"CLIENT", "NO-TOUCH", "ON"}).status();
  // A proxy may hang up instead of refusing it.
  if (!told.ok() && told.code() == ErrorCode::outcome_unknown) client = connect_to_old_server(server);
  if (!client) return client.status();
  return KeyReader(*std::move(client));
}

Status KeyReader::select(uint64_t db) {
  if (std::exchange(db_, db) == db) return {};
  batch_keys_ = 1;
  const Status selected = client_.command({"SELECT", concat(db)}).status();
  return selected.ok() ? Status() : Status(selected.code(), concat("SELECT ", db, " failed: ", selected.message()));
}

Status KeyReader::scan(uint64_t db, const Take& take) {
  if (Status selected = select(db); !selected.ok()) return selected;
  std::string cursor = "0";
  do {
    const Result<client::RedisReply> page = client_.command({"SCAN", cursor, "COUNT", concat(kKeysPerScan)});
    if (!page) return {page.status().code(), concat("SCAN failed: ", page.status().message())};
    if (page->elements.size() != 2) return {ErrorCode::corrupt, "its reply to SCAN is invalid"};
    cursor = page->elements[0].text;
    std::vector<std::string_view> names;
    for (const client::RedisReply& name : page->elements[1].elements) names.emplace_back(name.text);
    if (Status taken = read_batches(names, true, take); !taken.ok()) return taken;
  } while (cursor != "0");
  return {};
}

Status KeyReader::read(uint64_t db, std::span<const std::string_view> names, const Take& take) {
  const Status selected = select(db);
  return selected.ok() ? read_batches(names, false, take) : selected;
}

Status KeyReader::read_batches(std::span<const std::string_view> names, bool falls_back, const Take& take) {
  Status status;
  while (status.ok() && !names.empty()) {
    const size_t count = std::min(names.size(), batch_keys_);
    status = read_batch(names.first(count), falls_back, take);
    names = names.subspan(count);
  }
  return status;
}

Status KeyReader::read_batch(std::span<const std::string_view> names, bool falls_back, const Take& take) {
  if (!tells_deadlines_) tells_deadlines_ = client_.command({"PEXPIRETIME", std::string(names.front())}).ok();
  const bool is_exact = *tells_deadlines_;
  const Millis asked_at = io::read_clocks().wall;
  size_t replies = 0, bytes = 1;
  DumpedKey key;
  std::vector<DumpedKey> unreadable;
  const auto on_reply = [&](std::string_view reply) {
    bytes += reply.size();
    if (replies++ % 2 == 0) {
      key = {.db = db_, .name = names[replies / 2], .is_deadline_exact = is_exact};
      return take_deadline(reply, asked_at, key);
    }
    const bool lacks_dump =
        falls_back && reply.starts_with('-') && protocol::error_kind(reply) == ErrorKind::unknown_command;
    if (Status taken = lacks_dump ? Status() : take_payload(reply, key); !taken.ok()) return taken;
    if (!falls_back || key.state != DumpedKey::State::present || is_readable_payload(key.payload)) return take(key);
    unreadable.push_back(key);
    return Status();
  };
  Pipeline pipeline(client_, on_reply, Pipeline::Peer::old_server);
  for (const std::string_view name : names) {
    pipeline.add(std::array<std::string_view, 2>{deadline_command(is_exact), name});
    pipeline.add(std::array<std::string_view, 2>{"DUMP", name});
  }
  Status status = pipeline.drain();
  if (status.ok() && !unreadable.empty()) status = read_plainly(unreadable, bytes, take);
  const size_t fitting = kDumpBatchBytes * names.size() / bytes;
  batch_keys_ = std::clamp<size_t>(fitting, 1, std::min(2 * batch_keys_, kDumpBatchKeysMax));
  return status;
}

Status KeyReader::read_plainly(std::span<DumpedKey> keys, size_t& bytes, const Take& take) {
  std::vector<std::string_view> names;
  for (const DumpedKey& key : keys) names.push_back(key.name);
  const Result<std::vector<PlainValue>> values = read_plain_values(client_, names);
  if (!values) return values.status();
  for (size_t i = 0; i < keys.size(); ++i) {
    DumpedKey& key = keys[i];
    key.payload = (*values)[i].payload;
    key.unsupported_type = (*values)[i].unsupported_type;
    if (key.payload.empty() && key.unsupported_type.empty()) key.state = DumpedKey::State::absent;
    bytes += key.payload.size();
    if (Status taken = take(key); !taken.ok()) return taken;
  }
  return {};
}

}  // namespace chainring::transfer
