#include "engine/list/events.h"

namespace chainring::engine {
namespace {

bool names_both_ends(protocol::CommandId id) {
  return id == protocol::CommandId::lmove || id == protocol::CommandId::blmove;
}

std::string_view pop_event(protocol::CommandId id, EventArgs args) {
  return names_both_ends(id) && equals_ignoring_case(args[3], "left") ? "lpop" : "rpop";
}

EventNames list_event_names(const EventCause& cause) {
  if (const protocol::CommandId id = cause.command.id; moves_list_element(id)) {
    return {cause.key == cause.args[1] ? pop_event(id, cause.args) : push_event(id, cause.args)};
  }
  switch (cause.command.id) {
    case protocol::CommandId::lpushx:
      return {"lpush"};
    case protocol::CommandId::rpushx:
      return {"rpush"};
    case protocol::CommandId::blpop:
      return {"lpop"};
    case protocol::CommandId::brpop:
      return {"rpop"};
    case protocol::CommandId::lmpop:
    case protocol::CommandId::blmpop:
      return {pops_at(cause.args, "left") ? "lpop" : "rpop"};
    default:
      return {cause.command.name};
  }
}

}  // namespace

bool moves_list_element(protocol::CommandId id) {
  return names_both_ends(id) || id == protocol::CommandId::rpoplpush || id == protocol::CommandId::brpoplpush;
}

std::string_view push_event(protocol::CommandId id, EventArgs args) {
  return names_both_ends(id) && equals_ignoring_case(args[4], "right") ? "rpush" : "lpush";
}

extern constexpr TypeEvents kListEvents = {
    .event_class = kListEvent,
    .names_of = list_event_names,
    .note_op = nullptr,
    .removes_elements = stores_no_result,
};

}  // namespace chainring::engine
