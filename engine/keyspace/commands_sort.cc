// SORT and SORT_RO: the elements of a list, set or sorted set in the order of their own texts or numbers, or of those
// of other keys that a pattern names.
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/dispatch.h"
#include "engine/nested.h"
#include "engine/script/host.h"
#include "protocol/slot.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

constexpr size_t kStoredAtOnce = 1024;  // elements
constexpr size_t kComparedAtOnce = 1024;

struct SortOptions {
  std::string_view by;  // empty: the elements themselves
  bool keeps_order = false;
  bool descending = false;
  bool by_text = false;
  int64_t offset = 0;
  int64_t count = -1;
  std::vector<std::string_view> get;
  std::optional<size_t> store;  // the argument that names the destination
};

// A pattern names keys of this slot only when its tag says so. The tag has to stand before the star, because an element
// in its place may have braces, too.
bool stays_in_slot(const Call& call, std::string_view pattern) {
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos || pattern == "#") return true;  // it names no key
  const size_t open = pattern.find('{');
  const size_t close = open == std::string_view::npos ? open : pattern.find('}', open);
  if (close == std::string_view::npos || close == open + 1 || star < close) return false;
  return protocol::slot_of(pattern.substr(open, close - open + 1)) == call.key(1).slot;
}

void refuse_pattern(Call& call, std::string_view option) {
  call.reply.error(concat("ERR ", option,
                          " option of SORT denied in cluster mode when keys formed by the pattern may be in different "
                          "slots."));
}

// With a host, which keys may be used turns out when they are looked up.
bool accept_pattern(Call& call, std::string_view option, std::string_view pattern) {
  if (call.context.scripts != nullptr || stays_in_slot(call, pattern)) return true;
  refuse_pattern(call, option);
  return false;
}

// Returns false after an error.
bool parse_option(Call& call, size_t& i, SortOptions& options) {
  const size_t values = call.args.size() - i - 1;
  if (call.option(i, "asc") || call.option(i, "desc")) {
    options.descending = call.option(i, "desc");
  } else if (call.option(i, "alpha")) {
    options.by_text = true;
  } else if (call.option(i, "limit") && values >= 2) {
    if (!call.integer(i + 1, options.offset) || !call.integer(i + 2, options.count)) return false;
    i += 2;
  } else if (call.option(i, "store") && values >= 1 && call.command.id == CommandId::sort) {
    options.store = ++i;
  } else if (call.option(i, "by") && values >= 1) {
    options.by = call.args[++i];
    // Without a star all elements would have the same weight, so they stay as they are.
    options.keeps_order = options.by.find('*') == std::string_view::npos;
    return options.keeps_order || accept_pattern(call, "BY", options.by);
  } else if (call.option(i, "get") && values >= 1) {
    options.get.push_back(call.args[++i]);
    return accept_pattern(call, "GET", options.get.back());
  } else {
    call.reply.error(protocol::errors::kSyntax);
    return false;
  }
  return true;
}

// What patterns lead to: "weight_*" to a string, "object_*->field" to a field of a hash. Keys that the host does not
// admit count as missing, so that it hears of all that are needed; then the command fails.
class Lookup {
 public:
  explicit Lookup(Call& call) : call_(call), slot_(call.key(1).slot), nested_(call) {}

  std::optional<std::string> find(std::string_view pattern, std::string_view element) {
    if (pattern == "#") return std::string(element);
    const size_t star = pattern.find('*');
    if (star == std::string_view::npos) return std::nullopt;
    size_t arrow = pattern.find("->", star + 1);
    if (arrow != std::string_view::npos && arrow + 2 == pattern.size()) arrow = std::string_view::npos;
    const std::string_view name = pattern.substr(0, arrow);
    const std::string key = concat(name.substr(0, star), element, name.substr(star + 1));
    if (call_.context.scripts != nullptr && !call_.context.scripts->admit(key, call_.context.db).ok()) {
      refused_ = true;
      return std::nullopt;
    }
    Entry* entry = call_.find_to_read(call_.key_in(slot_, key, call_.context.db));
    if (entry == nullptr) return std::nullopt;
    if (arrow != std::string_view::npos) {
      return entry->type() == ValueType::hash ? field(key, pattern.substr(arrow + 2)) : std::nullopt;
    }
    if (entry->type() != ValueType::string) return std::nullopt;
    TextScratch scratch;
    return std::string(entry->text(scratch));
  }

  [[nodiscard]] bool refused() const { return refused_; }

 private:
  std::optional<std::string> field(std::string_view key, std::string_view name) {
    const std::string_view args[] = {"HGET", key, name};
    const std::string_view value = bulks_of(nested_.run(args)).front();
    if (value.data() == nullptr) return std::nullopt;
    return std::string(value);
  }

  Call& call_;
  const Slot slot_;
  Nested nested_;
  bool refused_ = false;
};

struct Element {
  std::string text;
  std::optional<std::string> by;  // with ALPHA and BY
  double score = 0;
};

// The elements in their own order; a list's or a sorted set's can be asked for from its end.
std::optional<std::vector<Element>> read_elements(Call& call, const SortOptions& options) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (entry == nullptr) return std::vector<Element>();
  const ValueType type = entry->type();
  if (type != ValueType::list && type != ValueType::set && type != ValueType::zset) {
    call.reply.error(protocol::errors::kWrongType);
    return std::nullopt;
  }
  Nested nested(call);
  const std::string_view range[] = {type == ValueType::list ? "LRANGE" : "ZRANGE", call.args[1], "0", "-1"};
  const std::string_view members[] = {"SMEMBERS", call.args[1]};
  const std::string_view reply = type == ValueType::set ? nested.run(members) : nested.run(range);
  if (reply.starts_with('-')) {
    call.reply.raw(reply);
    return std::nullopt;
  }
  std::vector<Element> elements;
  for (const std::string_view text : bulks_of(reply)) elements.push_back({std::string(text), {}});
  const bool from_end = options.keeps_order && options.descending && type != ValueType::set;
  if (from_end) std::reverse(elements.begin(), elements.end());
  return elements;
}

// As strtod reads the whole text, which ends at a zero byte.
std::optional<double> parse_weight(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double weight = std::strtod(text.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(weight)) return std::nullopt;
  return weight;
}

// Finds what each element is sorted by. Returns false after an error.
bool weigh(Call& call, const SortOptions& options, Lookup& lookup, std::vector<Element>& elements) {
  for (Element& element : elements) {
    call.pace(1);
    std::optional<std::string> weight;
    if (!options.by.empty()) weight = lookup.find(options.by, element.text);
    if (options.by_text) {
      element.by = std::move(weight);
      continue;
    }
    if (!weight && !options.by.empty()) continue;  // what is missing weighs 0
    const std::optional<double> score = parse_weight(weight ? *weight : element.text);
    if (!score) {
      call.reply.error("ERR One or more scores can't be converted into double");
      return false;
    }
    element.score = *score;
  }
  return true;
}

void sort_elements(Call& call, const SortOptions& options, std::vector<Element>& elements) {
  const auto before = [&](const Element& a, const Element& b) {
    if (!options.by_text) return a.score != b.score ? a.score < b.score : a.text < b.text;
    return options.by.empty() ? a.text < b.text : a.by < b.by;  // a missing text comes first
  };
  size_t compared = 0;
  std::stable_sort(elements.begin(), elements.end(), [&](const Element& a, const Element& b) {
    if (++compared % kComparedAtOnce == 0) call.pace(kComparedAtOnce);
    return options.descending ? before(b, a) : before(a, b);
  });
}

void apply_limit(const SortOptions& options, std::vector<Element>& elements) {
  const auto size = static_cast<int64_t>(elements.size());
  const int64_t first = std::clamp<int64_t>(options.offset, 0, size);
  const int64_t count = options.count < 0 ? size - first : std::min(options.count, size - first);
  elements.erase(elements.begin() + first + count, elements.end());
  elements.erase(elements.begin(), elements.begin() + first);
}

using Values = std::vector<std::optional<std::string>>;

// What is returned or stored: the elements, or what each GET finds for them.
Values values_of(Call& call, const SortOptions& options, Lookup& lookup, std::vector<Element>& elements) {
  Values values;
  for (Element& element : elements) {
    call.pace(options.get.size());
    if (options.get.empty()) values.emplace_back(std::move(element.text));
    for (const std::string_view pattern : options.get) values.push_back(lookup.find(pattern, element.text));
  }
  return values;
}

void store(Call& call, size_t destination, const Values& values) {
  uint64_t bytes = 0;
  for (const auto& value : values) bytes += value ? value->size() : 0;
  call.expect_change(values.size(), bytes);
  const Key key = call.key(destination);
  if (call.find(key) != nullptr) call.remove(key);
  Nested nested(call);
  for (size_t from = 0; from < values.size(); from += kStoredAtOnce) {
    std::vector<std::string_view> args = {"RPUSH", call.args[destination]};
    for (size_t i = from; i < std::min(values.size(), from + kStoredAtOnce); ++i) {
      args.push_back(values[i] ? std::string_view(*values[i]) : std::string_view());
    }
    nested.run(args);
  }
  call.reply.integer(static_cast<int64_t>(values.size()));
}

void answer(Call& call, const Values& values) {
  protocol::ReplySize size(call.context.reply_bytes_max);
  for (const auto& value : values) size.add_bulk(value ? value->size() : 0);
  if (!size.fits()) return call.reply.error(protocol::errors::kReplyTooLong);
  call.reply.array(values.size());
  for (const auto& value : values) value ? call.reply.bulk(*value) : call.reply.null();
}

void sort(Call& call) {
  SortOptions options;
  for (size_t i = 2; i < call.args.size(); ++i) {
    if (!parse_option(call, i, options)) return;
  }
  const Entry* entry = call.find(call.key(1));
  // A set has no order of its own that could be stored.
  if (options.keeps_order && options.store && entry != nullptr && entry->type() == ValueType::set) {
    options.keeps_order = false;
    options.by_text = true;
    options.by = {};
  }
  std::optional<std::vector<Element>> elements = read_elements(call, options);
  if (!elements) return;
  Lookup lookup(call);
  if (!options.keeps_order) {
    if (!weigh(call, options, lookup, *elements)) return;
    sort_elements(call, options, *elements);
  }
  apply_limit(options, *elements);
  const Values values = values_of(call, options, lookup, *elements);
  if (lookup.refused()) return refuse_pattern(call, options.get.empty() ? "BY" : "GET");
  options.store ? store(call, *options.store, values) : answer(call, values);
}

}  // namespace

void register_sort_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::sort, sort);
  dispatch.add(CommandId::sort_ro, sort);
}

}  // namespace chainring::engine
