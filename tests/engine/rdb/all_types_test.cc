// What every type of value has to do. A new type needs a row in kTypeExamples.
#include <algorithm>
#include <set>
#include <string>

#include "base/text.h"
#include "engine/op_layout.h"
#include "engine/rdb/type_rdb.h"
#include "engine/type_events.h"
#include "protocol/slot.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

struct TypeExample {
  ValueType type;
  std::string_view element;  // the arguments of the appending command, with a number in the place of "#"
};
constexpr TypeExample kTypeExamples[] = {
    {ValueType::string, "x#"},   {ValueType::list, "x#"},   {ValueType::set, "x#"},
    {ValueType::zset, "1.5 x#"}, {ValueType::hash, "x# y"}, {ValueType::stream, "* x y#"},
};
static_assert(std::size(kTypeExamples) == kValueTypeCount, "each type needs an example");

void append_examples(Session& session, const TypeExample& example, int count) {
  const char* command = example.type == ValueType::string ? "APPEND" : type_ops(example.type).rdb.append_command.value;
  for (int i = 0; i < count; ++i) {
    std::string line = concat(command, " key ", example.element);
    line.replace(line.find('#'), 1, concat(i));
    REQUIRE_FALSE(session.Line(line).starts_with('-'));
  }
}

TEST_CASE("TypeOps: a small and a large value of each type survive DUMP and a file") {
  const Slot slots[] = {protocol::slot_of("key")};
  for (const TypeExample& example : kTypeExamples) {
    for (const int count : {3, 2000}) {
      INFO(type_name(example.type) << " with " << count);
      Session source, restored, loaded;
      append_examples(source, example, count);
      const std::string dump = source.Line("DUMP key");
      const size_t begin = dump.find('\n') + 1;
      REQUIRE(restored.Run({"RESTORE", "key", "0", dump.substr(begin, dump.size() - begin - 2)}) == "+OK\r\n");
      const std::string file = saved_slots(source.database, slots);
      REQUIRE(load_slots(loaded.database, source_of(file)).ok());
      for (Session* copy : {&restored, &loaded}) {
        CHECK(copy->Line("TYPE key") == concat('+', type_name(example.type), "\r\n"));
        CHECK(copy->database.digest(slots[0]) == source.database.digest(slots[0]));
        if (example.type == ValueType::string) continue;
        CHECK(copy->Run({type_ops(example.type).rdb.length_command.value, "key"}) == concat(':', count, "\r\n"));
        CHECK(copy->Line(type_ops(example.type).rdb.read_request.value).starts_with('*'));
      }
    }
  }
}

TEST_CASE("TypeOps: each type has its own RDB forms, event class and group of commands") {
  std::set<RdbForm> forms = {RdbForm::string};
  std::set<KeyspaceEvent> classes = {kStringEvent};
  for (const ValueType type : kValueTypes) {
    INFO(type_name(type));
    CHECK(std::ranges::count(kTypeExamples, type, &TypeExample::type) == 1);
    if (type == ValueType::string) continue;
    const TypeOps& ops = type_ops(type);
    for (const RdbForm form : ops.rdb.forms.value) CHECK(forms.insert(form).second);
    CHECK(classes.insert(ops.events.event_class.value).second);
    const protocol::CommandSpec* append = protocol::find_command(std::string_view(ops.rdb.append_command.value));
    REQUIRE(append != nullptr);
    CHECK(append->type == type);
    for (uint8_t index = 0; index < kOpsPerType; ++index) {
      const OpLayout layout = ops.layout_of(element_op(type, index));
      CHECK((layout.skip_element != nullptr) == (layout.element_nanos > 0));
    }
  }
}

}  // namespace
}  // namespace chainring::engine
