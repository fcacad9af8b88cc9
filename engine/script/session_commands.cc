#include "engine/script/session_commands.h"

#include <string>

#include "base/check.h"
#include "base/text.h"
#include "engine/script/host.h"
#include "protocol/command/blocking.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

void select(Call& call, ExecContext& context) {
  const auto index = parse_int(call.args[1]);
  if (!index) return call.reply.error(protocol::errors::kNotInteger);
  if (*index < 0 || *index >= kDatabaseCount) return call.reply.error(protocol::errors::kDbIndex);
  context.db = static_cast<uint8_t>(*index);
  call.reply.ok();
}

void ping(Call& call) {
  if (call.args.size() > 2) return call.reply.error(protocol::errors::wrong_arity("ping"));
  if (call.args.size() == 2) return call.reply.bulk(call.args[1]);
  call.reply.simple("PONG");
}

// It never blocks. The script's own reply waits until the replicas have its writes [reply-waits].
void wait_for_replicas(Call& call) {
  const std::string_view error = protocol::wait_error(call.args, call.context.now + call.context.wall_ahead);
  if (!error.empty()) return call.reply.error(error);
  const ScriptHost* const host = call.context.scripts;
  call.reply.integer(host == nullptr ? 0 : static_cast<int64_t>(host->replicas()));
}

}  // namespace

bool runs_in_session(CommandId id) {
  return id == CommandId::echo || id == CommandId::ping || id == CommandId::select || id == CommandId::time ||
         id == CommandId::wait;
}

void run_in_session(Call& call, ExecContext& context, uint64_t microseconds) {
  switch (call.command.id) {
    case CommandId::echo:
      return call.reply.bulk(call.args[1]);
    case CommandId::ping:
      return ping(call);
    case CommandId::select:
      return select(call, context);
    case CommandId::time:
      call.reply.array(2);
      call.reply.bulk_integer(static_cast<int64_t>(microseconds / 1'000'000));
      return call.reply.bulk_integer(static_cast<int64_t>(microseconds % 1'000'000));
    case CommandId::wait:
      return wait_for_replicas(call);
    default:
      ASSERT(false, "runs_in_session() says no");
  }
}

}  // namespace chainring::engine
