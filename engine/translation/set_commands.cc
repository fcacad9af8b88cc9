#include "engine/set/set_ops.h"
#include "engine/set/set_value.h"
#include "engine/translation/key_commands.h"

namespace chainring::engine {

Status translate_set_op(const Op& op, KeyCommands& to) {
  if (op.code != kSetAdd && op.code != kSetRemove) return untranslatable_op();
  ByteReader reader(op.payload);
  const std::vector<std::string_view> members = remaining_texts(reader);
  if (reader.failed()) return malformed_op();
  to.send_batches(op.code == kSetAdd ? "SADD" : "SREM", members);
  return {};
}

void send_set(const Value& set, KeyCommands& to) {
  OwnedWords members;
  SetIterator all(set);
  for (std::string_view member; all.next(member);) members.add(member);
  to.send_batches("SADD", members.views());
}

}  // namespace chainring::engine
