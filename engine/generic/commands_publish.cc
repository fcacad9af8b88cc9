// PUBLISH and SPUBLISH within transactions and scripts.
#include "engine/audience.h"
#include "engine/dispatch.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

void publish(Call& call) {
  const bool sharded = call.command.id == CommandId::spublish;
  Audience* const audience = call.context.audience;
  const int64_t clients = audience == nullptr ? 0 : audience->listeners(call.args[1], sharded);
  if (clients > 0 || (audience != nullptr && audience->takes_all())) {
    call.publish(sharded ? OpCode::publish_sharded : OpCode::publish, call.args[1], call.args[2]);
  }
  call.reply.integer(clients);
}

}  // namespace

void register_publish_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::publish, publish);
  dispatch.add(CommandId::spublish, publish);
}

}  // namespace chainring::engine
