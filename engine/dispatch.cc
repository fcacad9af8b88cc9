#include "engine/dispatch.h"

#include "base/check.h"

namespace chainring::engine {

void Dispatch::add(protocol::CommandId id, Handler handler) {
  ASSERT(id < protocol::CommandId::count_, "ids come from the command table");
  Handler& place = handlers_[static_cast<size_t>(id)];
  ASSERT(place == nullptr, "two handlers for one command");
  place = handler;
}

Dispatch make_dispatch() {
  Dispatch made;
  for (const auto register_commands :
       {register_bitmap_commands, register_counter_commands, register_dump_commands, register_expire_commands,
        register_geo_commands, register_hyperloglog_commands, register_key_commands, register_keyspace_commands,
        register_object_commands, register_publish_commands, register_script_commands, register_sort_commands}) {
    register_commands(made);
  }
#define VALUE_TYPE(NAME, NUMBER) register_##NAME##_commands(made);
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE
  return made;
}

}  // namespace chainring::engine
