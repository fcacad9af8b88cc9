#include "session/commands/debug_commands.h"

#include "protocol/command/blocking.h"
#include "protocol/command/describing_script.h"
#include "session/commands/commands.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using protocol::RespVersion;

// A reply of each type.
bool write_example(std::string_view type, ReplyWriter& reply) {
  const bool resp3 = reply.version() == RespVersion::resp3;
  const auto is = [type](std::string_view name) { return equals_ignoring_case(type, name); };
  const auto count_to = [&reply](int64_t end) {
    for (int64_t i = 0; i < end; ++i) reply.integer(i);
  };
  if (is("string")) {
    reply.bulk("Hello World");
  } else if (is("integer")) {
    reply.integer(12345);
  } else if (is("double")) {
    reply.number(3.141);
  } else if (is("null")) {
    reply.null();
  } else if (is("array")) {
    reply.array(3);
    count_to(3);
  } else if (is("set")) {
    reply.set(3);
    count_to(3);
  } else if (is("map")) {
    reply.map(3);
    for (int64_t i = 0; i < 3; ++i) {
      reply.integer(i);
      reply.boolean(i == 1);
    }
  } else if (is("attrib")) {
    if (resp3) reply.raw("|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n");
    reply.bulk("Some real reply following the attribute");
  } else if (is("push") && !resp3) {
    reply.error("ERR RESP2 is not supported by this command");
  } else if (is("push")) {
    reply.push(2);
    reply.bulk("server-cpu-usage");
    reply.integer(42);
    reply.bulk("Some real reply following the push reply");
  } else if (is("true") || is("false")) {
    reply.boolean(is("true"));
  } else if (is("verbatim")) {
    reply.verbatim("This is a verbatim\nstring");
  } else if (is("bignum")) {
    constexpr std::string_view kNumber = "1234567999999999999999999999999999999";
    resp3 ? reply.raw(concat('(', kNumber, "\r\n")) : reply.bulk(kNumber);
  } else {
    return false;
  }
  return true;
}

void debug(CommandContext& call) {
  const std::string_view what = call.args[1];
  const size_t count = call.args.size();
  const auto is = [what](std::string_view name) { return equals_ignoring_case(what, name); };
  if (is("protocol") && count == 3) {
    if (write_example(call.args[2], call.reply)) return;
    return call.reply.error(
        "ERR Wrong protocol type name. Please use one of the following: "
        "string|integer|double|null|array|set|map|attrib|push|verbatim|true|false");
  }
  if (is("error") && count == 3) return call.reply.error(call.args[2]);
  // Test suites send these for what they do to Redis' files, replicas or encodings. The data is as before.
  const bool takes_one = is("set-active-expire") || is("quicklist-packed-threshold") || is("log");
  const bool takes_none = is("reload") || is("loadaof") || is("change-repl-id");
  if ((takes_one && count == 3) || (takes_none && count >= 2)) return call.reply.ok();
  call.reply.error(
      "ERR DEBUG supports RELOAD, and OBJECT, SLEEP, PROTOCOL, ERROR, LOG or SET-ACTIVE-EXPIRE with one argument");
}

}  // namespace

void add_debug_commands(HandlerTable& table) { set_handler(table, CommandId::debug, debug); }

std::array<std::string_view, 4> describe_value(std::string_view key) {
  return {"EVAL_RO", protocol::kDescribingScript, "1", key};
}

void Sleepers::add(Client& client, std::string_view seconds) {
  constexpr Micros kSleepMax = 3600 * kMicrosPerSecond;
  std::optional<Micros> length = protocol::parse_timeout(seconds);
  if (length == kNever) length = 0;
  if (!length || *length > kSleepMax) return connections_.answer_error(client, protocol::errors::kNotFloat);
  const Ticket ticket{client.id, connections_.open_position(client)};
  sleeping_.emplace(env_.now.mono + *length, Sleeping{ticket, *length, std::string(seconds)});
}

void Sleepers::tick(SlowLog& slow_log) {
  while (!sleeping_.empty() && sleeping_.begin()->first <= env_.now.mono) {
    const Sleeping woken = sleeping_.begin()->second;
    sleeping_.erase(sleeping_.begin());
    const int64_t slow_after = env_.settings.number(Setting::slowlog_log_slower_than);
    if (slow_after >= 0 && woken.length >= slow_after) {
      slow_log.note(woken.ticket, std::vector<std::string_view>{"DEBUG", "SLEEP", woken.seconds}, woken.length, {});
    }
    Client* const client = connections_.find_alive(woken.ticket.client);
    if (client != nullptr) connections_.complete(*client, woken.ticket.position, "+OK\r\n");
  }
}

}  // namespace chainring::session
