#include "engine/value_type.h"

#include <iterator>

namespace chainring::engine {

#define VALUE_TYPE(NAME, NUMBER) static_assert(kValueTypes[NUMBER] == ValueType::NAME, "the numbers index tables");
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE

std::string_view type_name(ValueType type) {
  constexpr std::string_view kNames[] = {
#define VALUE_TYPE(NAME, NUMBER) #NAME,
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE
  };
  return kNames[static_cast<size_t>(type)];
}

std::string_view encoding_name(Encoding encoding) {
  constexpr std::string_view kNames[] = {"int",        "embstr", "raw",       "raw",      "listpack",
                                         "quicklist",  "intset", "hashtable", "skiplist", "stream",
                                         "listpackex", "raw",    "listpack"};
  static_assert(std::size(kNames) == static_cast<size_t>(Encoding::count_));
  return kNames[static_cast<size_t>(encoding)];
}

}  // namespace chainring::engine
