// Computes the digest by which equal requests are recognized [crash-once].
//
// Two requests are equal when they have the same commands with the same arguments. The digest ignores everything that
// a router may rewrite or a client may vary without changing the work: the case of command names, the database, the
// RESP version and watched keys. A transaction of one command equals that command. EVAL, EVALSHA and their read-only
// forms are equal when they run the same script. The digest is no cryptographic hash.
//
// Thread-safety: pure functions. They allocate no memory and take no lock, so they are async-signal-safe.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/activity.h"
#include "protocol/wire/transaction.h"

namespace chainring::session {

// A request in the form in which it travels. It does not own its bytes, which may be malformed.
struct RawRequest {
  // `pace` is called after about so many bytes have been hashed.
  static constexpr size_t kPaceBytes = size_t{64} << 10;

  std::string_view bytes;
  bool is_transaction = false;  // the bytes are as in protocol/wire/transaction.h; otherwise they are one RESP request

  // Equals digest().command, but reads only the beginning of the request.
  [[nodiscard]] std::string_view command() const;
  [[nodiscard]] RequestDigest digest(const std::function<void()>& pace = {}) const;
};

// The same digest for a request that has been parsed. The commands of the results point into the command table.
[[nodiscard]] RequestDigest digest_of(std::span<const std::string_view> args);
[[nodiscard]] RequestDigest digest_of(std::span<const protocol::QueuedCommand> commands);

// The same digest for RESP requests that follow each other.
[[nodiscard]] RequestDigest digest_of_requests(std::string_view bytes);
// The command in the digest of a single request.
[[nodiscard]] std::string_view name_in_digest(const protocol::CommandSpec& command);

// A copy of a request, as the subject of an Activity while a script runs. A bug in the interpreter can overwrite much
// of the heap, and the request with it, before the process crashes. Copying is much cheaper than hashing the script. A
// request beyond kBytesMax is not copied. REQUIRES: it is a local variable, and the request outlives it.
class RequestSnapshot {
 public:
  static constexpr size_t kBytesMax = size_t{64} << 10;

  explicit RequestSnapshot(std::span<const std::string_view> args);
  explicit RequestSnapshot(std::span<const protocol::QueuedCommand> commands);

  [[nodiscard]] RequestDigest digest() const;

 private:
  void add(std::span<const std::string_view> args);

  std::span<const std::string_view> args_;  // one of these two is empty
  std::span<const protocol::QueuedCommand> commands_;
  bool is_whole_ = true;
  size_t size_ = 0;
  // For each command the number of its arguments, then each argument after its length. Not initialized beyond size_.
  std::array<char, kBytesMax> bytes_;
};

// A copy of a decoded digest that outlives its frame. It is empty when the command is unknown.
[[nodiscard]] RequestDigest detached(const RequestDigest& decoded);

// The hash as operators see it: 16 hexadecimal digits.
[[nodiscard]] std::string digest_text(uint64_t hash);  // allocates, so it is not async-signal-safe
[[nodiscard]] std::optional<uint64_t> parse_digest(std::string_view text);

}  // namespace chainring::session
