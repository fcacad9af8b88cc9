#include "protocol/wire/transaction.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "protocol/resp.h"

namespace chainring::protocol {
namespace {

Status malformed(std::string_view why) { return {ErrorCode::corrupt, std::string(why)}; }

}  // namespace

uint64_t Transaction::flags() const {
  uint64_t flags = 0;
  for (const QueuedCommand& command : commands) flags |= command.spec->flags;
  return flags;
}

Result<Transaction> parse_transaction(std::string_view payload, uint8_t db, const std::function<void()>& pace) {
  TransactionHead head;
  ByteReader reader(payload);
  reader(head);
  if (reader.failed()) return malformed("its header is malformed");
  if (head.commands > kTransactionCommandsMax) return malformed("it has too many commands");
  Transaction transaction;
  transaction.marks = std::move(head.marks);
  transaction.commands.reserve(std::min<size_t>(head.commands, payload.size()));
  auto change = head.databases.begin();
  std::string_view bytes = reader.rest();
  RequestParser parser;
  for (uint32_t index = 0; index < head.commands; ++index) {
    for (; change != head.databases.end() && change->from <= index; ++change) db = change->db;
    if (parser.parse(bytes) != RequestParser::State::ready || parser.args().empty() || bytes.front() != '*') {
      return malformed("one of its commands is truncated");
    }
    const auto args = parser.args();
    const CommandSpec* spec = find_command(args);
    if (spec == nullptr || !arity_fits(*spec, args.size()))
      return malformed("it has an unknown command, or one with a wrong number of arguments");
    transaction.commands.push_back({spec, parser.take_args(), db});
    bytes.remove_prefix(parser.size());
    parser.next();
    if (pace) pace();
  }
  if (!bytes.empty()) return malformed("it has extra bytes after its commands");
  return transaction;
}

const Result<Transaction>& LazyTransaction::parsed() const {
  if (!parsed_.has_value()) parsed_.emplace(parse_transaction(payload_, db_));
  return *parsed_;
}

}  // namespace chainring::protocol
