// The replies to a command with many keys that ran in several parts, as the one reply that its client gets.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/resp.h"

namespace chainring::protocol {

// An array with the elements of all replies, in the order of the command's keys. `keys_of_part[i]`: which of them part
// i had. nullopt when a reply does not fit. `Replies` holds strings or views.
template <class Replies, class Keys>
[[nodiscard]] std::optional<std::string> merge_values(const Replies& replies, const std::vector<Keys>& keys_of_part) {
  size_t key_count = 0;
  for (const Keys& keys : keys_of_part) key_count += keys.size();
  std::vector<std::string_view> values(key_count);
  size_t bytes = 0;  // the headers of the parts leave room for that of the result
  for (size_t part = 0; part < keys_of_part.size(); ++part) {
    std::string_view reply = replies[part];
    bytes += reply.size();
    const std::optional<int64_t> count = take_number('*', reply);
    if (!count || *count != static_cast<int64_t>(keys_of_part[part].size())) return std::nullopt;
    for (const uint32_t key : keys_of_part[part]) {
      const std::optional<std::string_view> value = take_reply(reply);
      if (!value) return std::nullopt;
      values[key] = *value;
    }
  }
  std::string merged;
  merged.reserve(bytes);
  ReplyWriter writer(merged, RespVersion::resp2);  // arrays are the same in both versions
  writer.array(key_count);
  for (const std::string_view value : values) writer.raw(value);
  return merged;
}

// The text of the bulk string at the front of `replies`, which loses it. nullopt for null and all else.
[[nodiscard]] inline std::optional<std::string_view> take_bulk(std::string_view& replies) {
  std::string_view bulk = take_reply(replies).value_or("");
  const int64_t size = take_number('$', bulk).value_or(-1);
  return size < 0 ? std::nullopt : std::optional(bulk.substr(0, static_cast<size_t>(size)));
}

// One array, or one map, with the elements of all these. REQUIRES: there is one.
[[nodiscard]] inline std::string join_aggregates(const std::vector<std::string>& replies) {
  const char type = replies.front().front();
  int64_t count = 0;
  std::string all;
  for (std::string_view reply : replies) {
    count += take_number(type, reply).value_or(0);
    all.append(reply);
  }
  return concat(type, count, "\r\n", all);
}

}  // namespace chainring::protocol
