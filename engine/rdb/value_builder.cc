#include "engine/rdb/value_builder.h"

#include <utility>

namespace chainring::engine {

ValueBuilder::~ValueBuilder() {
  if (has_value() && store_ != nullptr) store_->free_later(type_, std::exchange(building_.value, {}));
  while (has_value()) type_ops(type_).free_some(building_.value, SIZE_MAX);
}

bool ValueBuilder::add(const RdbValue& piece) {
  type_ = piece.type;
  return type_ops(type_).rdb.add_piece(building_, piece);
}

bool ValueBuilder::set_field_deadlines(const RdbValue& piece) {
  const auto add_deadlines = type_ops(type_).rdb.add_deadlines;
  return add_deadlines != nullptr && add_deadlines(building_, piece);
}

Value ValueBuilder::take() {
  const Value value = std::exchange(building_.value, {});
  const auto finish = type_ops(type_).rdb.finish;
  return finish == nullptr ? value : finish(building_.context, value);
}

OwnedEntry build_entry(std::string_view key, const RdbValue& value, Millis deadline) {
  if (value.type == ValueType::string) return OwnedEntry(Entry::make_string(key, value.text, deadline));
  const ValueContext context;
  ValueBuilder builder(context);
  if (!builder.add(value) || builder.is_empty()) return nullptr;
  return OwnedEntry(Entry::make_value(key, value.type, builder.take(), deadline));
}

}  // namespace chainring::engine
