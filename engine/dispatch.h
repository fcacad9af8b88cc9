// The handlers of the commands that run in the engine. Each file of commands has one function that registers its
// handlers. The ids come from the command table, so a handler without a row does not compile.
//
// Thread-safety: constant after its first use.
#pragma once

#include <array>

#include "base/check.h"
#include "engine/call.h"
#include "protocol/command/command.h"

namespace chainring::engine {

using Handler = void (*)(Call& call);

class Dispatch {
 public:
  // REQUIRES: no handler for this id yet.
  void add(protocol::CommandId id, Handler handler);
  // nullptr when the engine does not run it.
  [[nodiscard]] Handler find(protocol::CommandId id) const {
    ASSERT(id < protocol::CommandId::count_, "ids come from the command table");
    return handlers_[static_cast<size_t>(id)];
  }

 private:
  std::array<Handler, protocol::kCommandCount> handlers_{};
};

// keyspace/
void register_expire_commands(Dispatch& dispatch);
void register_key_commands(Dispatch& dispatch);
void register_keyspace_commands(Dispatch& dispatch);
void register_object_commands(Dispatch& dispatch);
void register_publish_commands(Dispatch& dispatch);
void register_sort_commands(Dispatch& dispatch);
// string/
void register_bitmap_commands(Dispatch& dispatch);
void register_counter_commands(Dispatch& dispatch);
void register_hyperloglog_commands(Dispatch& dispatch);
// The folder of each type has one of these.
#define VALUE_TYPE(NAME, NUMBER) void register_##NAME##_commands(Dispatch& dispatch);
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE
void register_geo_commands(Dispatch& dispatch);   // zset/
void register_dump_commands(Dispatch& dispatch);  // rdb/
void register_script_commands(Dispatch& dispatch);

[[nodiscard]] Dispatch make_dispatch();
[[nodiscard]] inline const Dispatch& dispatch() {
  static const Dispatch all = make_dispatch();
  return all;
}

}  // namespace chainring::engine
