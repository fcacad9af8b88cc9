#include "engine/nested.h"

#include <charconv>

#include "base/check.h"
#include "engine/dispatch.h"

namespace chainring::engine {
namespace {

// The number behind the first byte of a line, and the rest behind the line.
int64_t take_header(std::string_view& reply) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(reply.data() + 1, reply.data() + reply.size(), number);
  reply.remove_prefix(static_cast<size_t>(end - reply.data()));
  ASSERT(error == std::errc() && reply.starts_with("\r\n"), "our own replies are well-formed");
  reply.remove_prefix(2);
  return number;
}

}  // namespace

Nested::Nested(Call& call) : call_(call), context_(call.context) {
  context_.reply_bytes_max = protocol::kReplyBytesMax;
}

std::string_view Nested::run(std::span<const std::string_view> args) {
  const protocol::CommandSpec* command = protocol::find_command(args);
  const Handler handler = command == nullptr ? nullptr : dispatch().find(command->id);
  reply_.clear();
  scratch_.clear();
  protocol::ReplyWriter reply(reply_, protocol::RespVersion::resp2);
  if (handler == nullptr) {
    reply.error(protocol::errors::unknown_command(args[0], nullptr, 0));
    return reply_;
  }
  ASSERT(protocol::arity_fits(*command, args.size()), "the outer command gives it all arguments");
  Call inner{*command, args, context_, reply, call_.store, call_.statistics, call_.ops, scratch_, call_.scripts};
  handler(inner);
  inner.finish();
  return reply_;
}

std::vector<std::string_view> bulks_of(Call& call, std::string_view reply) {
  std::vector<std::string_view> out;
  int64_t count = 1;
  if (reply.starts_with('*')) count = take_header(reply);
  out.reserve(count < 0 ? 0 : static_cast<size_t>(count));
  for (; count > 0; --count, call.step()) {
    ASSERT(reply.starts_with('$'), "only bulk strings are expected");
    const int64_t size = take_header(reply);
    if (size < 0) {
      out.emplace_back();
      continue;
    }
    out.push_back(reply.substr(0, static_cast<size_t>(size)));
    reply.remove_prefix(static_cast<size_t>(size) + 2);
  }
  return out;
}

}  // namespace chainring::engine
