#include "session/client/request_batch.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace chainring::session {
namespace {

constexpr size_t kLineEndBytes = 2;

// Reads "<type><count>\r\n", and moves `at` behind it. The count has no leading zero.
inline bool take_count(const char*& at, const char* end, char type, size_t& count) {
  uint32_t line = 0;
  if (end - at < static_cast<ptrdiff_t>(sizeof line)) return false;
  // Most counts have one digit. It is all that is left when the line for 0 is subtracted.
  std::memcpy(&line, at, sizeof line);
  count = std::rotr(line - (static_cast<uint32_t>(type) | '0' << 8 | '\r' << 16 | '\n' << 24), 8);
  if (count <= 9) [[likely]] {
    at += sizeof line;
    return true;
  }
  count = static_cast<unsigned char>(at[1] - '0');
  if (at[0] != type || count > 9) return false;
  if (const auto second = static_cast<unsigned char>(at[2] - '0');
      second <= 9 && count != 0 && end - at > 4 && std::memcmp(at + 3, "\r\n", kLineEndBytes) == 0) {
    count = count * 10 + second;
    at += 3 + kLineEndBytes;
    return true;
  }
  for (at += 2; *at != '\r'; ++at) {  // two bytes are left at the start of each round
    const auto digit = static_cast<unsigned char>(*at - '0');
    if (digit > 9 || count == 0 || count > RequestBatch::kRequestBytesMax || end - at < 3) return false;
    count = count * 10 + digit;
  }
  at += kLineEndBytes;
  return at[-1] == '\n';
}

}  // namespace

// Clients use few commands, and most names fit a number. Two lines stand before a name, so that number can be read.
const protocol::CommandSpec* RequestBatch::command_of(std::span<const std::string_view> args) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  uint64_t name = 0;
  const size_t size = args[0].size();
  if (size >= sizeof name) return protocol::find_command(args);
  std::memcpy(&name, args[0].data() + size - sizeof name, sizeof name);
  name = (name & ~(UINT64_MAX >> (8 * size))) | size;
  KnownName& known = known_[(name ^ name >> 32) * kGoldenRatio >> (64 - kKnownNameBits)];
  if (known.name == name) return known.command;
  const protocol::CommandSpec* const command = protocol::find_command(args);
  if (command != nullptr && !command->has(protocol::kContainer | protocol::kSubcommand)) known = {name, command};
  return command;
}

[[gnu::flatten]] bool RequestBatch::add(std::string_view& input, uint8_t db) {
  const char* const begin = input.data();
  const char* at = begin;
  const char* const end = at + std::min(input.size(), kRequestBytesMax);
  size_t count = 0;
  if (count_ == kRequestsMax || !take_count(at, end, '*', count) || count == 0 || count > kArgsMax - arg_count_) {
    return false;
  }
  const std::span<std::string_view> args = std::span(args_).subspan(arg_count_, count);
  for (std::string_view& arg : args) {
    size_t size = 0;
    if (!take_count(at, end, '$', size) || static_cast<size_t>(end - at) < size + kLineEndBytes) return false;
    if (std::memcmp(at + size, "\r\n", kLineEndBytes) != 0) return false;
    arg = {at, size};
    at += size + kLineEndBytes;
  }
  const std::string_view bytes(begin, static_cast<size_t>(at - begin));
  const protocol::CommandSpec* const command = command_of(args);
  ParsedRequest& request = requests_[count_++];
  request.bytes = bytes;
  request.args = args;
  request.command = command;
  request.db = db;
  request.key_hash.reset();
  request.is_placed = false;
  arg_count_ += count;
  input.remove_prefix(bytes.size());
  return true;
}

}  // namespace chainring::session
