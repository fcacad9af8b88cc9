#include "engine/value.h"

#include "base/check.h"

namespace chainring::engine {

// Each is defined in the folder of its type.
#define VALUE_TYPE(NAME, NUMBER) const TypeOps* NAME##_ops();
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE

const TypeOps* string_ops() { return nullptr; }

const TypeOps& type_ops(ValueType type) {
  static const TypeOps* const kByType[] = {
#define VALUE_TYPE(NAME, NUMBER) NAME##_ops(),
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE
  };
  const TypeOps* ops = kByType[static_cast<size_t>(type)];
  ASSERT(ops != nullptr, "strings are kept by the keyspace itself");
  return *ops;
}

}  // namespace chainring::engine
