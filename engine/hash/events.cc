// The keyspace events of hashes.
#include "engine/hash/hash_ops.h"
#include "engine/type_events.h"

namespace chainring::engine {
namespace {

bool sets_field_deadlines(protocol::CommandId id) {
  return id == protocol::CommandId::hexpire || id == protocol::CommandId::hpexpire ||
         id == protocol::CommandId::hexpireat || id == protocol::CommandId::hpexpireat ||
         id == protocol::CommandId::hgetex || id == protocol::CommandId::hsetex;
}

// The event for an op of such a command; empty if the op does not concern deadlines of fields.
std::string_view field_deadline_event(const Op& op) {
  if (op.code == kHashRemove) return "hdel";
  if (op.code != kHashExpireAt && op.code != kHashSetUntil) return {};
  Millis deadline = 0;
  ByteReader{op.payload}(deadline);
  return deadline == kNoDeadline ? "hpersist" : "hexpire";
}

void note_hash_op(protocol::CommandId id, const Op& op, std::string_view& op_event) {
  if (op.code != OpCode::drop && sets_field_deadlines(id)) op_event = field_deadline_event(op);
}

EventNames hash_event_names(const EventCause& cause) {
  switch (cause.command.id) {
    case protocol::CommandId::hmset:
    case protocol::CommandId::hsetnx:
    case protocol::CommandId::hsetex:
      return {"hset", cause.op_event};
    case protocol::CommandId::hgetdel:
      return {"hdel"};
    default:
      return {cause.op_event.empty() ? cause.command.name : cause.op_event};
  }
}

}  // namespace

extern constexpr TypeEvents kHashEvents = {
    .event_class = kHashEvent,
    .names_of = hash_event_names,
    .note_op = note_hash_op,
    .removes_elements = stores_no_result,
};

}  // namespace chainring::engine
