#include "engine/string/events.h"

namespace chainring::engine {
namespace {

EventNames string_event_names(const EventCause& cause) {
  switch (cause.command.id) {
    case protocol::CommandId::set:
    case protocol::CommandId::setnx:
    case protocol::CommandId::setex:
    case protocol::CommandId::psetex:
    case protocol::CommandId::getset:
    case protocol::CommandId::mset:
    case protocol::CommandId::msetex:
    case protocol::CommandId::msetnx:
    case protocol::CommandId::bitop:
      return {"set"};
    case protocol::CommandId::incr:
    case protocol::CommandId::decr:
    case protocol::CommandId::decrby:
      return {"incrby"};
    case protocol::CommandId::increx:
      return {has_word(cause.args, 2, "byfloat") ? "incrbyfloat" : "incrby"};
    case protocol::CommandId::bitfield:
      return {"setbit"};
    case protocol::CommandId::pfmerge:
      return {"pfadd"};
    case protocol::CommandId::getex:
      return {};
    default:
      return {cause.command.name};
  }
}

}  // namespace

bool sets_many_strings(protocol::CommandId id) {
  return id == protocol::CommandId::mset || id == protocol::CommandId::msetnx || id == protocol::CommandId::msetex;
}

bool changes_deadline(const protocol::CommandSpec& command, EventArgs args) {
  switch (command.id) {
    case protocol::CommandId::set:
      return has_word(args, 3, "ex") || has_word(args, 3, "px") || has_word(args, 3, "exat") ||
             has_word(args, 3, "pxat");
    case protocol::CommandId::msetex:  // it has changed something, so its number of keys is valid
      return !has_word(args, 2 + 2 * parse_uint(args[1]).value_or(0), "keepttl");
    case protocol::CommandId::setex:
    case protocol::CommandId::psetex:
    case protocol::CommandId::getex:
      return true;
    default:
      return false;
  }
}

extern constexpr TypeEvents kStringEvents = {
    .event_class = kStringEvent,
    .names_of = string_event_names,
    .note_op = nullptr,
    .removes_elements = nullptr,
};

}  // namespace chainring::engine
