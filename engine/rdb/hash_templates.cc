#include "engine/rdb/hash_templates.h"

#include <utility>

#include "base/text.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kMalformedTemplate = "a hash template of Redis 8.10 is malformed";
constexpr uint64_t kNamesInListpack = 0, kCountedNames = 1;
constexpr uint64_t kTemplateFieldsMax = uint64_t{1} << 22;

Texts read_template_texts(RdbReader& reader, uint64_t count) {
  if (count == 0) reader.fail(kMalformedTemplate);
  if (count > kTemplateFieldsMax) reader.fail("a hash template of Redis 8.10 has too many fields");
  Texts texts;
  for (; count > 0 && !reader.failed(); --count, reader.steps().step()) reader.string(texts.emplace_back());
  return texts;
}

Texts read_template_listpack(RdbReader& reader) {
  Texts texts;
  if (!read_listpack(reader.string(), texts, reader.steps()) || texts.empty()) reader.fail(kMalformedTemplate);
  return texts;
}

Texts read_inline_names(RdbReader& reader) {
  const uint64_t layout = reader.length();
  if (layout == kNamesInListpack) return read_template_listpack(reader);
  if (layout != kCountedNames) reader.fail(kMalformedTemplate);
  return read_template_texts(reader, reader.length());
}

}  // namespace

void HashTemplates::read_template(RdbReader& reader) {
  const uint64_t id = reader.length();
  const Texts names = read_template_texts(reader, reader.length());
  for (const std::string& name : names) bytes_ += 2 * sizeof(std::string) + name.size();
  if (bytes_ > kRdbPackedBytesMax) return reader.fail("the hash templates of Redis 8.10 take more than 1 GiB");
  if (!names_.try_emplace(id, names.begin(), names.end()).second) reader.fail(kMalformedTemplate);
}

Texts HashTemplates::names_of(uint64_t id, RdbReader& reader) const {
  if (const auto found = names_.find(id); found != names_.end()) return {found->second.begin(), found->second.end()};
  reader.fail("a hash template of Redis 8.10 is missing");
  return {};
}

Texts HashTemplates::read_hash(RdbReader& reader, RdbForm form) const {
  using enum RdbForm;
  Texts names, values, pairs;
  if (form == hash_template_listpack || form == hash_template_array) names = read_inline_names(reader);
  if (form == hash_template_array_ref) names = names_of(reader.length(), reader);
  if (form == hash_template_array || form == hash_template_array_ref) {
    values = read_template_texts(reader, names.size());
  } else if (values = read_template_listpack(reader); !reader.failed()) {
    if (form == hash_template_listpack_ref) names = names_of(parse_uint(values.front()).value_or(UINT64_MAX), reader);
    values.pop_front();
  }
  if (names.size() != values.size()) reader.fail(kMalformedTemplate);
  for (; !reader.failed() && !names.empty(); names.pop_front(), values.pop_front()) {
    pairs.push_back(std::move(names.front()));
    pairs.push_back(std::move(values.front()));
    reader.steps().step();
  }
  return pairs;
}

}  // namespace chainring::engine
