#include "engine/change/untouched.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/ops.h"
#include "protocol/command/command.h"

namespace chainring::engine {
namespace {

struct EarlierMark {
  uint64_t usage;
  bool is_changed = false;
};
using EarlierMarks = std::map<std::pair<uint8_t, std::string_view>, EarlierMark>;  // by database and key

EarlierMarks marks_of_named_keys(Call& call) {
  EarlierMarks marks;
  std::vector<size_t> positions;
  protocol::key_positions(call.command, call.args, positions);
  for (const size_t position : positions) {
    const Key key = call.key(position);
    call.step(key.text.size());
    const Entry* const entry = call.store.find(key);
    if (entry != nullptr && key.db < kDatabaseCount && !entry->expired(call.context.expiry_time()))
      marks.emplace(std::pair(key.db, key.text), EarlierMark{entry->usage()});
  }
  return marks;
}

// A value takes its mark along when it gets another name. Lifetime: `marks` then refers to the bytes of `op`.
void follow_changed_marks(const Op& op, EarlierMarks& marks) {
  if (changes_whole_slot(op.code) || is_message(op.code)) return;
  const auto source = marks.find({op.db, op.key});
  for_each_changed_key(op, [&](uint8_t db, std::string_view key) {
    if (op.code == OpCode::rename && source != marks.end()) marks[{db, key}].usage = source->second.usage;
    if (const auto mark = marks.find({db, key}); mark != marks.end()) mark->second.is_changed = true;
  });
}

}  // namespace

// The commands that a script calls come here one by one. RESTORE makes a new key.
void run_untouched(Call& call, Handler handler, void (*run)(Call&, Handler)) {
  const protocol::CommandSpec& command = call.command;
  const bool may_change = protocol::may_write(command) || command.id == protocol::CommandId::pfcount;
  if (!may_change || !protocol::takes_keys(command) || protocol::runs_script(command) ||
      command.id == protocol::CommandId::restore || !call.context.slot) {
    return run(call, handler);
  }
  const Slot slot = *call.context.slot;
  EarlierMarks marks = marks_of_named_keys(call);
  const size_t before = call.ops.empty() ? 0 : call.ops.bytes_of(slot).size();
  run(call, handler);
  if (marks.empty() || call.ops.empty()) return;
  std::string made;  // its own copy, because the ops move when they grow
  call.append(made, std::string_view(call.ops.bytes_of(slot)).substr(before));
  for_each_op(made, [&](const Op& op, std::string_view) {
    call.step();
    follow_changed_marks(op, marks);
  });
  for (const auto& [name, mark] : marks) {
    const Key key = call.store.key_in(slot, name.second, name.first);
    if (mark.is_changed && call.store.find(key) != nullptr) call.set_usage(key, mark.usage);
  }
}

}  // namespace chainring::engine
