#include "session/client/request_batch.h"

#include <algorithm>
#include <cstring>

#include "protocol/count_line.h"

namespace chainring::session {

using protocol::kLineEndBytes;
using protocol::take_count;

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
