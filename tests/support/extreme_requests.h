// Generates requests from the syntax in the command table, so that new commands and options are covered. Most arguments
// of a request are plausible, so that it passes the first checks. About one in four is extreme.
//
// Thread-safety: none. Lifetime: `random` must outlive the generator.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "protocol/command/command.h"
#include "protocol/command/syntax.h"

namespace chainring::testing {

using Request = std::vector<std::string>;

// clang-format off
inline constexpr std::string_view kExtremeIntegers[] = {
    "0", "-1", "255", "256", "16384", "65536", "2147483647", "2147483648", "-2147483648", "-2147483649", "4294967295",
    "4294967296", "9007199254740993", "9223372036854775", "-9223372036854775", "9223371036854775807",
    "1152921504606846976", "4611686018427387903", "4611686018427387904", "-4611686018427387904", "9223372036854775806",
    "9223372036854775807", "-9223372036854775807", "-9223372036854775808", "9223372036854775808",
    "18446744073709551615", "18446744073709551616"};
inline constexpr std::string_view kExtremeFloats[] = {
    "inf", "-inf", "nan", "-0", "1e308", "-1e308", "5e-324", "1e-9", "1e15", "1e19", "1e4932", "0x1p1023", "180",
    "-180", "85.05112878", "-85.05112878", "(inf", "(1e308"};
inline constexpr std::string_view kExtremeWords[] = {
    "", " ", "\r\n", {"\0\xff", 2}, "-", "+", "(", "[", "$", ">", "*", "\\", "[^", "{}", "*->", "#", "0-0", "(0-0",
    "0-*",
    "18446744073709551615-18446744073709551615", "(18446744073709551615-18446744073709551615", "18446744073709551615-*",
    "1-18446744073709551615", "#9223372036854775807", "#1152921504606846976", "i64", "u63", "u64", "i0", "0-16384",
    "16383-0", "0-18446744073709551615"};
// clang-format on

class ExtremeRequests {
 public:
  // Each key is one of the prefixes, followed by the name of a type. The prefixes decide the slots.
  ExtremeRequests(Random& random, std::vector<std::string> key_prefixes)
      : random_(random), key_prefixes_(std::move(key_prefixes)) {}

  // Requests that give each key a value of its type. Keys that end in "2" get the encoding of large values.
  [[nodiscard]] std::vector<Request> fill() const {
    std::vector<Request> requests;
    for (const std::string& prefix : key_prefixes_) {
      for (const bool large : {false, true}) {
        const auto key = [&](std::string_view type) { return concat(prefix, type, large ? "2" : "1"); };
        const std::string third = large ? std::string(300, 'c') : "3";
        Request remove = {"del"};
        for (const std::string_view type : kTypes) remove.push_back(key(type));
        requests.push_back(std::move(remove));
        requests.push_back({"set", key("string"), large ? "9223372036854775807" : "-2", "ex", "1000"});
        requests.push_back({"set", key("bitmap"), third});
        requests.push_back({"pfadd", key("hyperloglog"), "1", "2", third});
        requests.push_back({"rpush", key("list"), "1", "2", third, "1"});
        requests.push_back({"hset", key("hash"), "1", "-9223372036854775808", "2", "1e308", third, third});
        requests.push_back({"sadd", key("set"), "1", "2", third});
        requests.push_back({"zadd", key("sorted-set"), "-inf", "1", "1e308", "2", "inf", third});
        requests.push_back({"geoadd", key("geo"), "1", "1", "1", "180", "85", "2", "-180", "-85", third});
        requests.push_back({"xadd", key("stream"), "1-0", "1", "2"});
        requests.push_back({"xadd", key("stream"), large ? "18446744073709551615-1" : "2-0", "1", third});
        requests.push_back({"xgroup", "create", key("stream"), "1", "0"});
        requests.push_back({"xreadgroup", "group", "1", "1", "count", "1", "streams", key("stream"), ">"});
      }
    }
    return requests;
  }

  // `syntax` is parse_syntax(command).
  [[nodiscard]] Request next(const protocol::CommandSpec& command, std::span<const protocol::Argument> syntax) {
    command_ = &command;
    const size_t bar = command.name.find('|');
    request_ = {std::string(command.name.substr(0, bar))};
    if (bar != std::string_view::npos) request_.emplace_back(command.name.substr(bar + 1));
    const size_t name_words = request_.size();
    for (const protocol::Argument& argument : syntax) add(argument);
    if (request_.size() > name_words && one_in(20)) request_.pop_back();
    if (one_in(20)) request_.emplace_back(pick(kExtremeIntegers));
    if (command.has(protocol::kWrite)) avoid_huge_strings();
    return request_;
  }

 private:
  using Type = protocol::Argument::Type;
  // As protocol::name_of() calls the groups.
  static constexpr std::string_view kTypes[] = {"string", "bitmap",     "hyperloglog", "list",  "hash",
                                                "set",    "sorted-set", "geo",         "stream"};

  bool one_in(uint64_t count) { return random_.below(count) == 0; }
  std::string_view pick(std::span<const std::string_view> words) { return words[random_.below(words.size())]; }

  void add(const protocol::Argument& argument) {
    if (argument.optional && one_in(2)) return;
    const int times = argument.multiple && one_in(4) ? 2 : 1;
    for (int i = 0; i < times; ++i) {
      if (!argument.token.empty() && (i == 0 || argument.multiple_token)) request_.emplace_back(argument.token);
      if (argument.type == Type::one_of) {
        add(argument.arguments[random_.below(argument.arguments.size())]);
      } else if (argument.type == Type::block) {
        for (const protocol::Argument& part : argument.arguments) add(part);
      } else if (argument.type == Type::key) {
        request_.push_back(key());
      } else if (argument.type != Type::pure_token) {
        request_.emplace_back(one_in(argument.type == Type::string ? 4 : 2) ? extreme(argument) : plausible(argument));
      }
    }
  }

  std::string key() {
    const std::string_view own = protocol::name_of(command_->group);
    const bool fits = std::find(std::begin(kTypes), std::end(kTypes), own) != std::end(kTypes) && !one_in(8);
    const std::string& prefix = key_prefixes_[random_.below(key_prefixes_.size())];
    const std::string_view type = fits ? own : pick(kTypes);
    return concat(prefix, type, one_in(8) ? 0 : 1 + random_.below(2));  // key 0 does not exist at first
  }

  std::string_view extreme(const protocol::Argument& argument) {
    const bool is_integer = argument.type == Type::integer || argument.type == Type::unix_time;
    if ((is_integer && !one_in(8)) || one_in(3)) return pick(kExtremeIntegers);
    return (argument.type == Type::floating && !one_in(8)) || one_in(3) ? pick(kExtremeFloats) : pick(kExtremeWords);
  }

  std::string_view plausible(const protocol::Argument& argument) {
    static constexpr std::string_view kEncodings[] = {"i64", "u63", "i1", "u8"};
    static constexpr std::string_view kLexBounds[] = {"-", "+", "[1", "(2"};
    static constexpr std::string_view kScripts[] = {"return redis.call('incrby', KEYS[1], ARGV[1])",
                                                    "return redis.call('pexpire', KEYS[1], ARGV[1])",
                                                    "return {unpack(KEYS, 0, ARGV[1])}"};
    if (argument.name == "encoding") return pick(kEncodings);
    if (argument.name == "script") return pick(kScripts);
    if (argument.name == "cursor") return "0";
    if (argument.name == "numids") return "1";
    if (command_->name == "xreadgroup" && argument.name == "id" && one_in(2)) return ">";
    if (argument.type == Type::pattern) return "*";
    if (command_->name.find("lex") != std::string_view::npos && argument.type == Type::string) return pick(kLexBounds);
    if (command_->name == "xadd" && argument.name == "id") return "*";
    return one_in(4) ? "2" : "1";
  }

  // Offsets up to 2^32 are valid and make strings of up to 512 MiB, which takes seconds under the sanitizers.
  void avoid_huge_strings() {
    if (command_->group != protocol::Group::bitmap && command_->id != protocol::CommandId::setrange) return;
    for (size_t i = 2; i < request_.size(); ++i) {
      const auto number = parse_uint(request_[i]);
      if (number && *number > 65536 && *number < uint64_t{1} << 32) request_[i] = "65536";
    }
  }

  Random& random_;
  std::vector<std::string> key_prefixes_;
  const protocol::CommandSpec* command_ = nullptr;
  Request request_;
};

// The request on one line, for the report of a failure.
inline std::string request_text(const Request& request) {
  std::string text;
  for (const std::string& word : request) append_text(text, '"', word, "\" ");
  return text;
}

}  // namespace chainring::testing
