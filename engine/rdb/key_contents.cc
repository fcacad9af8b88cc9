#include "engine/rdb/key_contents.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <optional>

#include "base/text.h"
#include "engine/nested.h"
#include "engine/rdb/stream_contents.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

constexpr size_t kElementsAtOnce = 1024;  // that one command adds

using Words = std::vector<std::string_view>;

bool is_error(std::string_view reply) { return reply.starts_with('-'); }

// The reply to a command, as texts; nullopt when it is an error, which becomes the reply of the outer call.
std::optional<Words> ask(Call& call, Nested& nested, std::initializer_list<std::string_view> args) {
  const std::string_view reply = nested.run(std::span(args.begin(), args.size()));
  if (!is_error(reply)) return bulks_of(call, reply);
  call.reply.raw(reply);
  return std::nullopt;
}

// The fields' deadlines, by HPEXPIRETIME.
void read_deadlines(std::string_view key, Nested& nested, RdbValue& value) {
  for (size_t from = 0; from < value.elements.size(); from += 2 * kElementsAtOnce) {
    const size_t end = std::min(value.elements.size(), from + 2 * kElementsAtOnce);
    const std::string count = std::to_string((end - from) / 2);
    Words args = {"HPEXPIRETIME", key, "FIELDS", count};
    for (size_t i = from; i < end; i += 2) args.push_back(value.elements[i]);
    std::string_view reply = nested.run(args);  // an array of integers; -1 for none
    while (!reply.empty()) {
      const std::string_view line = reply.substr(0, reply.find("\r\n"));
      const int64_t deadline = parse_int(line.substr(1)).value_or(-1);
      if (line.front() == ':') value.deadlines.push_back(deadline < 0 ? kNoDeadline : deadline);
      reply.remove_prefix(line.size() + 2);
    }
  }
}

// Runs a command with the key and all elements, a part of them at once. A score stands before its element.
bool add_all(Nested& nested, std::string_view command, std::string_view key, const RdbValue& value) {
  static_assert(kElementsAtOnce % 2 == 0, "a field stays with its value");
  std::vector<IntegerText> scores(std::min(value.scores.size(), kElementsAtOnce));
  Words args;
  for (size_t from = 0; from < value.elements.size(); from += kElementsAtOnce) {
    args = {command, key};
    for (size_t i = from; i < std::min(value.elements.size(), from + kElementsAtOnce); ++i) {
      if (!scores.empty()) {
        char* const begin = scores[i - from].bytes;
        args.emplace_back(begin, std::to_chars(begin, begin + sizeof(IntegerText), value.scores[i]).ptr);
      }
      args.push_back(value.elements[i]);
    }
    if (is_error(nested.run(args))) return false;
  }
  return true;
}

bool write_hash(Nested& nested, std::string_view key, const RdbValue& value) {
  if (!add_all(nested, "HSET", key, value)) return false;
  for (size_t i = 0; i < value.deadlines.size(); ++i) {
    if (value.deadlines[i] == kNoDeadline) continue;
    const std::string deadline = std::to_string(value.deadlines[i]);
    const std::string_view args[] = {"HPEXPIREAT", key, deadline, "FIELDS", "1", value.elements[2 * i]};
    if (is_error(nested.run(args))) return false;
    nested.pace(1);
  }
  return true;
}

}  // namespace

bool read_contents(Call& call, std::string_view key, const Entry& entry, RdbValue& value) {
  value.type = entry.type();
  const Value stored = value.type == ValueType::string ? Value() : entry.value();
  Nested nested(call);
  std::optional<Words> words;
  switch (value.type) {
    case ValueType::string: {
      TextScratch scratch;
      call.append(value.text, entry.text(scratch));
      return true;
    }
    case ValueType::list:
      words = ask(call, nested, {"LRANGE", key, "0", "-1"});
      break;
    case ValueType::set:
      words = ask(call, nested, {"SMEMBERS", key});
      break;
    case ValueType::hash:
      words = ask(call, nested, {"HGETALL", key});
      break;
    case ValueType::zset:
      words = ask(call, nested, {"ZRANGE", key, "0", "-1", "WITHSCORES"});
      if (!words) return false;
      for (size_t i = 0; i < words->size(); i += 2) {
        call.append(value.elements.emplace_back(), (*words)[i]);
        value.scores.push_back(parse_score((*words)[i + 1]).value_or(0));
      }
      return true;
    case ValueType::stream:
      read_stream_contents(call, entry, value.stream);
      return true;
  }
  if (!words) return false;
  for (const std::string_view word : *words) call.append(value.elements.emplace_back(), word);
  const auto next_deadline = type_ops(value.type).next_deadline;
  const bool some_expire = next_deadline != nullptr && next_deadline(stored) != kNoDeadline;
  if (some_expire) read_deadlines(key, nested, value);
  return true;
}

bool write_contents(Call& call, const Key& key, const RdbValue& value) {
  Nested nested(call, key.db);
  switch (value.type) {
    case ValueType::string:
      call.set(key, value.text, kNoDeadline);
      return true;
    case ValueType::list:
      return add_all(nested, "RPUSH", key.text, value);
    case ValueType::set:
      return add_all(nested, "SADD", key.text, value);
    case ValueType::zset:
      return add_all(nested, "ZADD", key.text, value);
    case ValueType::hash:
      return write_hash(nested, key.text, value);
    case ValueType::stream:
      return write_stream_contents(call, key, value.stream);
  }
  return false;
}

}  // namespace chainring::engine
