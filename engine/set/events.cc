// The keyspace events of sets.
#include "engine/type_events.h"

namespace chainring::engine {
namespace {

EventNames set_event_names(const EventCause& cause) {
  switch (cause.command.id) {
    case protocol::CommandId::smove:
      return {cause.key == cause.args[1] ? "srem" : "sadd"};
    default:
      return {cause.command.name};
  }
}

}  // namespace

extern constexpr TypeEvents kSetEvents = {
    .event_class = kSetEvent,
    .names_of = set_event_names,
    .note_op = nullptr,
    .removes_elements = stores_no_result,
};

}  // namespace chainring::engine
