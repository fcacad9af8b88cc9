// What the translations of all types share: writing commands on one key, and reading payloads.
//
// Thread-safety: none. Lifetime: a KeyCommands must not outlive the arguments of its constructor.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/text.h"
#include "engine/value.h"
#include "protocol/resp.h"

namespace chainring::engine {

using CommandWords = std::span<const std::string_view>;

// Lua's unpack() fails at about 8,000 values. The number is even, so that pairs stay together.
inline constexpr size_t kBatchWordsMax = 1000;

// Calls send(batch) for consecutive parts of the words. There is no part of no words.
template <class Send>
void in_batches(CommandWords words, const Send& send) {
  for (size_t at = 0; at < words.size(); at += kBatchWordsMax)
    send(words.subspan(at, std::min(kBatchWordsMax, words.size() - at)));
}

class KeyCommands {
 public:
  using Fixed = std::initializer_list<std::string_view>;

  KeyCommands(std::string& out, std::string_view name) : key(name), out_(out) {}

  // The words of the first two forms include the command's name and the key.
  void send(Fixed words) { protocol::append_request(out_, words); }
  void send(Fixed head, CommandWords middle, Fixed tail = {}) {
    words_.assign(head);
    send_with(middle, tail);
  }
  // Sends `command key words...` once for each batch.
  void send_batches(std::string_view command, CommandWords words) {
    in_batches(words, [&](CommandWords batch) { send({command, key}, batch); });
  }
  // The script has the key as KEYS[1].
  void run(std::string_view script, Fixed arguments, CommandWords more = {}) {
    words_.assign({"EVAL", script, "1", key});
    words_.insert(words_.end(), arguments);
    send_with(more, {});
  }
  void expire_at(Millis deadline) { send({"PEXPIREAT", key, concat(deadline)}); }

  const std::string_view key;

 private:
  void send_with(CommandWords middle, Fixed tail) {
    words_.insert(words_.end(), middle.begin(), middle.end());
    words_.insert(words_.end(), tail);
    protocol::append_request(out_, words_);
  }

  std::string& out_;
  std::vector<std::string_view> words_;
};

// Owns words that are no part of a payload, such as numbers.
class OwnedWords {
 public:
  void add(std::string_view word) { texts_.emplace_back(word); }
  [[nodiscard]] bool empty() const { return texts_.empty(); }
  [[nodiscard]] std::vector<std::string_view> views() const { return {texts_.begin(), texts_.end()}; }  // until add()

 private:
  std::vector<std::string> texts_;
};

// Reads the rest of a payload as texts with their lengths. The reader fails if they are malformed.
[[nodiscard]] inline std::vector<std::string_view> remaining_texts(ByteReader& reader) {
  std::vector<std::string_view> texts;
  while (!reader.failed() && !reader.rest().empty()) reader(texts.emplace_back());
  return texts;
}

[[nodiscard]] inline Status malformed_op() { return {ErrorCode::corrupt, "an op is malformed"}; }
[[nodiscard]] inline Status untranslatable_op() { return {ErrorCode::corrupt, "an op has no translation"}; }

// Each type has these two. The first translates one of its own ops. The second gives an absent key the elements of a
// value that the op `put` has described.
[[nodiscard]] Status translate_list_op(const Op& op, KeyCommands& to);
void send_list(const Value& list, KeyCommands& to);
[[nodiscard]] Status translate_hash_op(const Op& op, KeyCommands& to);
void send_hash(const Value& hash, KeyCommands& to);
[[nodiscard]] Status translate_set_op(const Op& op, KeyCommands& to);
void send_set(const Value& set, KeyCommands& to);
[[nodiscard]] Status translate_zset_op(const Op& op, KeyCommands& to);
void send_zset(const Value& zset, KeyCommands& to);

}  // namespace chainring::engine
