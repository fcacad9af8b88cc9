// SLOWLOG and MONITOR: what operators see of commands. LATENCY is in latency_commands.cc.

#include <algorithm>
#include <optional>
#include <string>

#include "session/commands/commands.h"
#include "session/session.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

// ---- SLOWLOG ----------------------------------------------------------------------------------------------------

void slowlog_get(CommandContext& call) {
  constexpr int64_t kDefaultCount = 10;
  const auto count = call.args.size() > 2 ? parse_int(call.args[2]) : kDefaultCount;
  if (call.args.size() > 3) {
    return call.reply.error("ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.");
  }
  if (!count || *count < -1) return call.reply.error("ERR count should be greater than or equal to -1");
  const std::deque<SlowLog::Entry>& entries = call.session.slow_log().entries();
  const size_t shown = *count < 0 ? entries.size() : std::min(entries.size(), static_cast<size_t>(*count));
  call.reply.array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const SlowLog::Entry& entry = entries[i];
    call.reply.array(6);
    call.reply.id(entry.id);
    call.reply.integer(entry.at / 1000);
    call.reply.integer(entry.duration);
    call.reply.array(entry.args.size());
    for (const std::string& arg : entry.args) call.reply.bulk(arg);
    call.reply.bulk(entry.address);
    call.reply.bulk(entry.name);
  }
}

void slowlog_len(CommandContext& call) {
  call.reply.integer(static_cast<int64_t>(call.session.slow_log().entries().size()));
}

void slowlog_reset(CommandContext& call) {
  call.session.slow_log().clear();
  call.reply.ok();
}

// ---- MONITOR ----------------------------------------------------------------------------------------------------

void monitor(CommandContext& call) {
  call.session.add_monitor(call.client);
  call.reply.ok();
}

}  // namespace

void add_observing_commands(HandlerTable& table) {
  set_handler(table, CommandId::slowlog_get, slowlog_get);
  set_handler(table, CommandId::slowlog_len, slowlog_len);
  set_handler(table, CommandId::slowlog_reset, slowlog_reset);
  set_handler(table, CommandId::monitor, monitor);
}

}  // namespace chainring::session
