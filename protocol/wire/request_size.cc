#include "protocol/wire/request_size.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/wire/transaction.h"

namespace chainring::protocol {
namespace {

// The limits of releases up to 0.5.0.
constexpr size_t kEarlierArgsMax = size_t{1} << 20;
constexpr size_t kEarlierCommandsMax = 65'536;

// It stops at the first malformed byte.
size_t count_arguments(std::string_view commands) {
  size_t count = 0;
  while (take_number('*', commands)) {
    while (const std::optional<int64_t> size = take_number('$', commands)) {
      commands.remove_prefix(std::min(static_cast<size_t>(*size) + kLineEndBytes, commands.size()));
      ++count;
    }
  }
  return count;
}

}  // namespace

size_t parsed_bytes(const CommandSpec& command, size_t args) {
  return args * (takes_keys(command) && !command.has(kOneKey) ? kParsedKeyBytes : kParsedArgumentBytes);
}

size_t declared_parsed_bytes(std::string_view payload, bool is_transaction) {
  if (!is_transaction) {
    const int64_t args = std::clamp<int64_t>(take_number('*', payload).value_or(0), 0, kRequestArgsMax);
    return static_cast<size_t>(args) * kParsedArgumentBytes;
  }
  TransactionHead head;
  ByteReader reader(payload);
  reader(head);
  if (reader.failed()) return 0;
  return head.commands * kParsedCommandBytes + count_arguments(reader.rest()) * kParsedArgumentBytes;
}

std::string size_refusal(const RequestSize& size, int64_t budget) {
  if (size.commands > 0 && size.bytes > kTransactionBytesMax)
    return concat("ERR a transaction may have at most ", kTransactionBytesMax, " bytes");
  // What earlier releases took is limited only by its bytes and by the budget.
  const bool is_beyond_earlier = size.args > kEarlierArgsMax || size.commands > kEarlierCommandsMax;
  if (is_beyond_earlier && size.parsed_bytes > kParsedBytesMax) {
    return concat("ERR a request or transaction may take at most ", kParsedBytesMax,
                  " bytes to parse; send fewer arguments or commands at once");
  }
  if ((size.bytes + size.parsed_bytes) / 2 > static_cast<uint64_t>(budget))
    return "OOM there is too little memory for so many arguments or commands; the request was not executed";
  return {};
}

}  // namespace chainring::protocol
