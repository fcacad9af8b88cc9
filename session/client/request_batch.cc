#include "session/client/request_batch.h"

namespace chainring::session {
namespace {

constexpr std::string_view kLineEnd = "\r\n";

// Removes `size` bytes and the line end behind them.
inline bool take_line(std::string_view& input, size_t size) {
  if (input.size() < size + kLineEnd.size() || input[size] != '\r' || input[size + 1] != '\n') return false;
  input.remove_prefix(size + kLineEnd.size());
  return true;
}

// Removes "<type><count>\r\n". The count has no leading zero.
inline bool take_count(std::string_view& input, char type, size_t& count) {
  constexpr size_t kDigitsMax = 5;
  if (!input.starts_with(type)) return false;
  count = 0;
  size_t end = 1;
  for (; end < input.size() && end <= kDigitsMax && input[end] >= '0' && input[end] <= '9'; ++end) {
    count = count * 10 + static_cast<size_t>(input[end] - '0');
  }
  return end > 1 && (end == 2 || input[1] != '0') && take_line(input, end);
}

}  // namespace

bool RequestBatch::add(std::string_view& input, uint8_t db) {
  const std::string_view front = input.substr(0, kRequestBytesMax);
  std::string_view rest = front;
  size_t count = 0;
  if (count_ == kRequestsMax || !take_count(rest, '*', count) || count == 0 || count > kArgsMax - arg_count_) {
    return false;
  }
  const std::span<std::string_view> args = std::span(args_).subspan(arg_count_, count);
  for (std::string_view& arg : args) {
    size_t size = 0;
    if (!take_count(rest, '$', size)) return false;
    arg = rest.substr(0, size);
    if (!take_line(rest, size)) return false;
  }
  const std::string_view bytes = front.substr(0, front.size() - rest.size());
  requests_[count_++] = {bytes, args, protocol::find_command(args), db};
  arg_count_ += count;
  input.remove_prefix(bytes.size());
  return true;
}

}  // namespace chainring::session
