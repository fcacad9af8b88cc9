#include "session/sender/divided_commands.h"

#include <algorithm>
#include <array>

#include "protocol/reply.h"
#include "protocol/resp.h"

namespace chainring::session {

bool DividedCommands::add(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                          std::span<const Place> places) {
  if (std::ranges::count(places, places.front()) == std::ssize(places)) {
    add_piece(places.front(), args);
    commands_.push_back({command.routing, 1});
    return true;
  }
  if (command.routing != protocol::Routing::split_values && command.routing != protocol::Routing::split_sum)
    return false;
  for (size_t key = 0; key < places.size(); ++key) add_piece(places[key], std::array{args[0], args[key + 1]});
  commands_.push_back({command.routing, static_cast<uint32_t>(places.size())});
  return true;
}

void DividedCommands::add_piece(Place place, std::span<const std::string_view> args) {
  const size_t begin = requests_.size();
  protocol::append_request(requests_, args);
  pieces_.push_back({place, static_cast<uint32_t>(begin), static_cast<uint32_t>(requests_.size() - begin)});
}

std::string DividedCommands::joined(std::span<const std::string_view> replies, bool is_single) const {
  constexpr size_t kHeaderBytesMax = 16;
  size_t bytes = kHeaderBytesMax;
  for (const std::string_view reply : replies) bytes += reply.size();
  std::string out;
  out.reserve(bytes);
  protocol::ReplyWriter writer(out, protocol::RespVersion::resp2);  // arrays and integers are the same in both versions
  if (!is_single) writer.array(commands_.size());
  for (const Command& command : commands_) {
    const std::span<const std::string_view> own = replies.first(command.pieces);
    replies = replies.subspan(own.size());
    const bool has_values = command.routing == protocol::Routing::split_values;
    const char mark = has_values ? '*' : ':';
    const auto odd = std::ranges::find_if_not(own, [mark](std::string_view reply) { return reply.starts_with(mark); });
    if (own.size() == 1 || odd != own.end()) {
      out.append(own.size() == 1 ? own.front() : *odd);
      continue;
    }
    if (has_values) writer.array(own.size());
    int64_t sum = 0;
    for (std::string_view reply : own) {
      sum += protocol::take_number(mark, reply).value_or(0);
      out.append(reply);
    }
    if (!has_values) writer.integer(sum);
  }
  return out;
}

}  // namespace chainring::session
