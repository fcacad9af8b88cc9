// Reads keys from the old server with SCAN and DUMP, over a connection of its own. It sends no command that writes.
//
// Replies wait in the server's memory, where they would make a full cache evict. So a batch has only as many keys as
// fit into a few hundred KiB, judged by the batch before it. The reader itself holds one value at a time,
// or one batch if it reads with ordinary commands.
//
// Thread-safety: none; the calls block. After an error, no further call is allowed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "client/redis_client.h"

namespace chainring::transfer {

// The views are valid during the call that gets them.
struct DumpedKey {
  enum class State : uint8_t { present, absent, at_other_master };
  State state = State::present;
  uint64_t db = 0;
  std::string_view name{};
  std::string_view payload{};
  Millis deadline = 0;                  // a time of day, or kNoDeadline
  bool is_deadline_exact = true;        // false if it was computed from a TTL
  Millis reply_delay = 0;               // such a deadline is too late by at most this time
  std::string_view unsupported_type{};  // if it is set, there is no payload; only scan() sets it
};

class KeyReader {
 public:
  using Take = std::function<Status(const DumpedKey&)>;

  [[nodiscard]] static Result<KeyReader> connect(const client::RedisEndpoint& server);

  // Gives `take` each key that the database has during the whole call, at least once. It may give others too.
  // A value whose payload Chainring cannot read comes from ordinary commands [scan-reads-plainly].
  [[nodiscard]] Status scan(uint64_t db, const Take& take);
  // Gives `take` each of these keys.
  [[nodiscard]] Status read(uint64_t db, std::span<const std::string_view> names, const Take& take);

 private:
  explicit KeyReader(client::RedisClient client) : client_(std::move(client)) {}

  [[nodiscard]] Status select(uint64_t db);
  [[nodiscard]] Status read_batches(std::span<const std::string_view> names, bool falls_back, const Take& take);
  [[nodiscard]] Status read_batch(std::span<const std::string_view> names, bool falls_back, const Take& take);
  // Adds the size of the values to `bytes`.
  [[nodiscard]] Status read_plainly(std::span<DumpedKey> keys, size_t& bytes, const Take& take);

  client::RedisClient client_;
  uint64_t db_ = 0;
  size_t batch_keys_ = 1;
  std::optional<bool> tells_deadlines_;  // whether PEXPIRETIME works
};

}  // namespace chainring::transfer
