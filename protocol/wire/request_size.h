// Decides whether a request or transaction is too large once it is parsed [parsed-size-counts]. An empty argument takes
// only six bytes on the wire, so the length of a request says little about the memory and time that it needs.
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/command/command.h"

namespace chainring::protocol {

// The memory that so many arguments of this command need beside their own bytes.
[[nodiscard]] size_t parsed_bytes(const CommandSpec& command, size_t args);
// A lower bound of that memory for a request or for the payload of a transaction. It stores no arguments.
[[nodiscard]] size_t declared_parsed_bytes(std::string_view payload, bool is_transaction);

struct RequestSize {
  size_t bytes = 0;
  size_t parsed_bytes = 0;
  size_t args = 0;      // of a single command
  size_t commands = 0;  // of a transaction
};

// Returns the error for a request that is too large, or an empty text. `budget` is the part of the process's
// MemoryBudget that pays for the request.
[[nodiscard]] std::string size_refusal(const RequestSize& size, int64_t budget);

}  // namespace chainring::protocol
