// The keyspace events of sorted sets.
#include "engine/type_events.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

// The options of ZADD end at the first score.
bool increments_score(EventArgs args) {
  const auto is_score = [](std::string_view word) { return parse_score(word).has_value(); };
  return has_word({args.begin(), std::find_if(args.begin() + 2, args.end(), is_score)}, 2, "incr");
}

EventNames zset_event_names(const EventCause& cause) {
  switch (cause.command.id) {
    case protocol::CommandId::zadd:
      return {increments_score(cause.args) ? "zincr" : "zadd"};
    case protocol::CommandId::zincrby:
      return {"zincr"};
    case protocol::CommandId::geoadd:
      return {"zadd"};
    case protocol::CommandId::georadius:
    case protocol::CommandId::georadiusbymember:
      return {"georadiusstore"};
    case protocol::CommandId::bzpopmax:
      return {"zpopmax"};
    case protocol::CommandId::bzpopmin:
      return {"zpopmin"};
    case protocol::CommandId::zmpop:
    case protocol::CommandId::bzmpop:
      return {pops_at(cause.args, "min") ? "zpopmin" : "zpopmax"};
    default:
      return {cause.command.name};
  }
}

bool removes_members(const protocol::CommandSpec& command) {
  const bool may_store =
      command.id == protocol::CommandId::georadius || command.id == protocol::CommandId::georadiusbymember;
  return !may_store && stores_no_result(command);
}

}  // namespace

extern constexpr TypeEvents kZsetEvents = {
    .event_class = kZsetEvent,
    .names_of = zset_event_names,
    .note_op = nullptr,
    .removes_elements = removes_members,
};

}  // namespace chainring::engine
