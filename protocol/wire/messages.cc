#include "protocol/wire/messages.h"

#include "base/bytes.h"

namespace chainring::protocol {

std::string encode_statement(const TableStatement& statement) {
  return encode(statement, static_cast<WireVersion>(statement.wire_version));
}

std::optional<TableStatement> decode_statement(std::string_view bytes) {
  uint32_t version = 0;
  ByteReader{bytes}(version);
  if (version < kGroupsVersion || version > UINT16_MAX) return std::nullopt;
  return decode<TableStatement>(bytes, static_cast<WireVersion>(version));
}

}  // namespace chainring::protocol
