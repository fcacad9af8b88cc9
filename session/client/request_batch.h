// Pipelined requests, parsed before the first of them runs, so that their keys can be loaded from memory together.
//
// It takes only complete, short arrays of bulk strings, and reports no errors. All else is left to
// protocol::RequestParser. It consumes no input, so the rest of a batch may be dropped at any time.
//
// Thread-safety: none. Lifetime of all views: that of the input, and until clear().
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "protocol/command/command.h"

namespace chainring::session {

struct ParsedRequest {
  std::string_view bytes;
  std::span<const std::string_view> args;
  const protocol::CommandSpec* command = nullptr;  // nullptr: unknown
  uint8_t db = 0;                                  // a hint for loading the key
  // Set by a node that looks ahead: the request names only one key, which has this hash and is served in `slot`.
  std::optional<uint64_t> key_hash = {};
  Slot slot = 0;
  bool is_placed = false;  // set by a router that looks ahead: the command has one key, whose place is in `slot`
};

class RequestBatch {
 public:
  static constexpr size_t kRequestsMax = 16;
  static constexpr size_t kArgsMax = 512;                // of all requests
  static constexpr size_t kRequestBytesMax = 64 * 1024;  // no setting refuses so little

  RequestBatch() = default;
  RequestBatch(const RequestBatch&) = delete;
  RequestBatch& operator=(const RequestBatch&) = delete;

  // Moves one request from the front of `input` to the batch. Returns false, and changes nothing, when it cannot.
  [[nodiscard]] bool add(std::string_view& input, uint8_t db);
  [[nodiscard]] std::span<ParsedRequest> requests() { return {requests_.data(), count_}; }
  void clear() { count_ = arg_count_ = 0; }

 private:
  static constexpr int kKnownNameBits = 6;
  struct KnownName {
    uint64_t name = 0;  // its bytes and its length
    const protocol::CommandSpec* command = nullptr;
  };

  [[nodiscard]] const protocol::CommandSpec* command_of(std::span<const std::string_view> args);

  std::array<KnownName, size_t{1} << kKnownNameBits> known_;
  std::array<ParsedRequest, kRequestsMax> requests_;
  std::array<std::string_view, kArgsMax> args_;
  size_t count_ = 0;
  size_t arg_count_ = 0;
};

}  // namespace chainring::session
