// The keyspace events of streams.
#include "engine/stream/changes.h"
#include "engine/type_events.h"

namespace chainring::engine {
namespace {

void note_stream_op(protocol::CommandId, const Op& op, std::string_view& op_event) {
  if (op.code == stream_op(StreamOp::trim) || op.code == stream_op(StreamOp::erase)) op_event = "xtrim";
}

EventNames stream_event_names(const EventCause& cause) {
  switch (cause.command.id) {
    case protocol::CommandId::xackdel:
    case protocol::CommandId::xdelex:
    case protocol::CommandId::xdel:  // without such an op, it has only changed what is pending
      return {cause.op_event.empty() ? "" : "xdel"};
    case protocol::CommandId::xadd:
      return {"xadd", cause.op_event};
    case protocol::CommandId::xreadgroup:
    case protocol::CommandId::xnack:
    case protocol::CommandId::xack:
    case protocol::CommandId::xclaim:
    case protocol::CommandId::xautoclaim:
    case protocol::CommandId::xgroup_createconsumer:  // its marked op has the event
      return {};
    default:
      return {cause.command.name};
  }
}

}  // namespace

extern constexpr TypeEvents kStreamEvents = {
    .event_class = kStreamEvent,
    .names_of = stream_event_names,
    .note_op = note_stream_op,
    .removes_elements = nullptr,
};

}  // namespace chainring::engine
