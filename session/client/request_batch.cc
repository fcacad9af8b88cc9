#include "session/client/request_batch.h"

#include <algorithm>

namespace chainring::session {
namespace {

constexpr size_t kLineEndBytes = 2;

// Reads "<type><count>\r\n", and moves `at` behind it. The count has no leading zero.
inline bool take_count(const char*& at, const char* end, char type, size_t& count) {
  constexpr ptrdiff_t kLineBytesMin = 4;
  if (end - at < kLineBytesMin || at[0] != type) return false;
  count = static_cast<unsigned char>(at[1] - '0');
  if (count > 9) return false;
  for (at += 2; *at != '\r'; ++at) {  // two bytes are left at the start of each round
    const auto digit = static_cast<unsigned char>(*at - '0');
    if (digit > 9 || count == 0 || count > RequestBatch::kRequestBytesMax || end - at < 3) return false;
    count = count * 10 + digit;
  }
  at += kLineEndBytes;
  return at[-1] == '\n';
}

}  // namespace

// A pipeline often repeats its command. Comparing two names costs less than looking one up.
const protocol::CommandSpec* RequestBatch::command_of(std::span<const std::string_view> args) const {
  if (count_ > 0) {
    const ParsedRequest& before = requests_[count_ - 1];
    const bool by_name =
        before.command != nullptr && !before.command->has(protocol::kContainer | protocol::kSubcommand);
    if (by_name && before.args[0] == args[0]) return before.command;
  }
  return protocol::find_command(args);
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
    if (at[size] != '\r' || at[size + 1] != '\n') return false;
    arg = {at, size};
    at += size + kLineEndBytes;
  }
  const std::string_view bytes = input.substr(0, static_cast<size_t>(at - begin));
  const protocol::CommandSpec* const command = command_of(args);
  requests_[count_++] = {bytes, args, command, db};
  arg_count_ += count;
  input.remove_prefix(bytes.size());
  return true;
}

}  // namespace chainring::session
