#include "engine/rdb/unsupported.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/text.h"

namespace chainring::engine {
namespace {

// A module writes one of these before each number or string, so that its data can be passed over without the module.
enum class ModuleItem : uint64_t { end, signed_number, unsigned_number, short_float, long_float, string };

enum class ArrayItem : uint64_t { string, integer, floating, short_string };

// The types of widely used modules.
constexpr std::pair<std::string_view, std::string_view> kModuleTypes[] = {
    {"vectorset", "vector set"},       {"ReJSON-RL", "JSON"},         {"TSDB-TYPE", "time series"},
    {"MBbloom--", "Bloom filter"},     {"bloomfltr", "Bloom filter"}, {"MBbloomCF", "cuckoo filter"},
    {"CMSk-TYPE", "count-min sketch"}, {"TopK-TYPE", "top-k"},        {"TDIS-TYPE", "t-digest"},
};

// Modules give names of six bits per character. The last character is in the lowest bits.
constexpr std::string_view kTypeCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr std::string_view kMetadataCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";

std::string unpacked_name(uint64_t bits, int characters, std::string_view alphabet) {
  std::string name;
  for (int shift = 6 * (characters - 1); shift >= 0; shift -= 6) name.push_back(alphabet[(bits >> shift) & 63]);
  return name;
}

// A reader that has failed gives 0, which ends the loop.
void skip_module_items(RdbReader& reader) {
  while (true) {
    switch (ModuleItem{reader.length()}) {
      case ModuleItem::end:
        return;
      case ModuleItem::signed_number:
      case ModuleItem::unsigned_number:
        reader.length();
        break;
      case ModuleItem::short_float:
        reader.raw(4);
        break;
      case ModuleItem::long_float:
        reader.raw(8);
        break;
      case ModuleItem::string:
        reader.skip_string();
        break;
      default:
        return reader.fail("the data of a module is malformed");
    }
  }
}

// [elements][whether an index for inserting follows][that index], and then [index][ArrayItem][value] for each element.
void skip_array(RdbReader& reader) {
  uint64_t elements = reader.length();
  if (reader.length() != 0) reader.length();
  for (; elements > 0 && !reader.failed(); --elements) {
    reader.length();
    switch (ArrayItem{reader.length()}) {
      case ArrayItem::string:
      case ArrayItem::short_string:
        reader.skip_string();
        break;
      case ArrayItem::integer:
      case ArrayItem::floating:
        reader.raw(8);
        break;
      default:
        reader.fail("an array is malformed");
    }
  }
}

}  // namespace

bool is_unsupported(RdbForm form, RdbDialect dialect) {
  return form == RdbForm::module || (form == RdbForm::array && dialect == RdbDialect::redis);
}

std::string skip_unsupported_value(RdbReader& reader, RdbForm form) {
  if (form == RdbForm::array) {
    skip_array(reader);
    return "array";
  }
  const std::string name = skip_module_data(reader);
  for (const auto& [known, for_people] : kModuleTypes) {
    if (known == name) return concat(for_people, " (module type '", name, "')");
  }
  return concat("module type '", name, "'");
}

std::string skip_module_data(RdbReader& reader) {
  constexpr int kVersionBits = 10;
  const uint64_t id = reader.length();
  skip_module_items(reader);
  return unpacked_name(id >> kVersionBits, 9, kTypeCharacters);
}

// Each class of metadata begins with 32 bits: a name of four characters, five bits of its version, and three flags.
std::string skip_key_metadata(RdbReader& reader) {
  constexpr uint64_t kMayBeIgnored = 1;
  std::string type;
  for (uint64_t classes = reader.length(); classes > 0 && !reader.failed(); --classes) {
    const uint64_t bits = reader.little_endian(4);
    skip_module_items(reader);
    if ((bits & kMayBeIgnored) == 0) {
      type = concat("value with the module metadata '", unpacked_name(bits >> 8, 4, kMetadataCharacters), "'");
    }
  }
  return type;
}

}  // namespace chainring::engine
