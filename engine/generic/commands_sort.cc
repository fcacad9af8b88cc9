// SORT and SORT_RO: the elements of a list, set or sorted set in the order of their own texts or numbers, or of those
// of other keys that a pattern names.
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <compare>
#include <cstdlib>
#include <deque>
#include <memory_resource>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/nested.h"
#include "engine/script/host.h"
#include "protocol/slot.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

constexpr size_t kStoredAtOnce = 1024;  // elements

// Views, so that millions of them are freed at once.
using Text = std::optional<std::string_view>;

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
    return refuse(call, protocol::errors::kSyntax);
  }
  return true;
}

// What patterns lead to: "weight_*" to a string, "object_*->field" to a field of a hash. Keys that the host does not
// admit count as missing, so that it hears of all that are needed; then the command fails.
class Lookup {
 public:
  explicit Lookup(Call& call) : call_(call), slot_(call.key(1).slot), nested_(call) {}

  Text find(std::string_view pattern, std::string_view element) {
    if (pattern == "#") return element;
    const size_t star = pattern.find('*');
    if (star == std::string_view::npos || is_full()) return std::nullopt;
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
    return keep(entry->text(scratch));
  }

  [[nodiscard]] bool refused() const { return refused_; }
  // Whether the values that were found need more memory than a script may have. The command then fails [reply-fits].
  [[nodiscard]] bool is_full() const { return kept_bytes_ > call_.context.script_bytes_max; }

 private:
  Text field(std::string_view key, std::string_view name) {
    const std::string_view args[] = {"HGET", key, name};
    const std::string_view value = bulks_of(call_, nested_.run(args)).front();
    if (value.data() == nullptr) return std::nullopt;
    return keep(value);
  }

  Text keep(std::string_view text) {
    kept_bytes_ += text.size();
    if (is_full()) return std::nullopt;
    call_.step(text.size());
    char* const kept = static_cast<char*>(texts_.allocate(text.size() + 1, 1));
    return std::string_view(kept, text.copy(kept, text.size()));
  }

  Call& call_;
  const Slot slot_;
  Nested nested_;
  std::pmr::monotonic_buffer_resource texts_;  // what was found
  size_t kept_bytes_ = 0;
  bool refused_ = false;
};

struct Element {
  std::string_view text;  // in one reply, so that the addresses tell the elements' own order
  Text by;                // with ALPHA and BY
  double score = 0;
};

// The part of the sorted elements that LIMIT leaves.
struct SortWindow {
  SortWindow(const SortOptions& options, uint64_t size)
      : first(std::min(static_cast<uint64_t>(std::max<int64_t>(options.offset, 0)), size)),
        count(options.count < 0 ? size - first : std::min(static_cast<uint64_t>(options.count), size - first)) {}
  uint64_t first;
  uint64_t count;
};

// Reads a list or a sorted set. If that keeps its order, only the window is read, and the limit is cleared.
std::string_view read_range(const Call& call, Nested& nested, const Entry& entry, SortOptions& options) {
  std::string first = "0";
  std::string last = "-1";
  if (options.keeps_order) {
    const SortWindow window(options, entry.elements());
    const uint64_t begin = options.descending ? entry.elements() - window.first - window.count : window.first;
    first = concat(window.count == 0 ? entry.elements() : begin);
    if (window.count > 0) last = concat(begin + window.count - 1);
    options.offset = 0;
    options.count = -1;
  }
  const std::string_view range[] = {entry.type() == ValueType::list ? "LRANGE" : "ZRANGE", call.args[1], first, last};
  return nested.run(range);
}

// The elements in their own order; a list's or a sorted set's can be asked for from its end.
std::optional<std::vector<Element>> read_elements(Call& call, Nested& nested, SortOptions& options) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (entry == nullptr) return std::vector<Element>();
  const ValueType type = entry->type();
  if (type != ValueType::list && type != ValueType::set && type != ValueType::zset) {
    call.reply.error(protocol::errors::kWrongType);
    return std::nullopt;
  }
  const std::string_view members[] = {"SMEMBERS", call.args[1]};
  const std::string_view reply =
      type == ValueType::set ? nested.run(members) : read_range(call, nested, *entry, options);
  if (reply.starts_with('-')) {
    call.reply.raw(reply);
    return std::nullopt;
  }
  std::vector<Element> elements;
  const std::vector<std::string_view> texts = bulks_of(call, reply);
  elements.reserve(texts.size());
  const bool from_end = options.keeps_order && options.descending && type != ValueType::set;
  for (size_t i = 0; i < texts.size(); ++i, call.step()) {
    elements.push_back({texts[from_end ? texts.size() - 1 - i : i], {}});
  }
  return elements;
}

// As strtod reads the whole text, which ends at a zero byte.
std::optional<double> parse_weight(std::string_view given) {
  if (const auto integer = parse_int(given)) return static_cast<double>(*integer);
  const std::string text(given);
  char* end = nullptr;
  errno = 0;
  const double weight = std::strtod(text.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(weight)) return std::nullopt;
  return weight;
}

// Finds what each element is sorted by. Returns false after an error.
bool weigh(Call& call, const SortOptions& options, Lookup& lookup, std::vector<Element>& elements) {
  for (Element& element : elements) {
    call.step();
    Text weight;
    if (!options.by.empty()) weight = lookup.find(options.by, element.text);
    if (options.by_text) {
      element.by = weight;
      continue;
    }
    if (!weight && !options.by.empty()) continue;  // what is missing weighs 0
    const std::optional<double> score = parse_weight(weight.value_or(element.text));
    if (!score) return refuse(call, "ERR One or more scores can't be converted into double");
    element.score = *score;
  }
  return true;
}

void sort_elements(Call& call, const SortOptions& options, std::vector<Element>& elements) {
  const auto compare = [&](const Element& a, const Element& b) -> std::partial_ordering {
    if (!options.by_text && a.score != b.score) return a.score <=> b.score;
    return options.by_text && !options.by.empty() ? a.by <=> b.by : a.text <=> b.text;  // a missing text comes first
  };
  const SortWindow window(options, elements.size());
  sort_first_paced(call, elements, window.first + window.count, [&](const Element& a, const Element& b) {
    const std::partial_ordering order = options.descending ? compare(b, a) : compare(a, b);
    return std::is_eq(order) ? a.text.data() < b.text.data() : std::is_lt(order);
  });
}

using Values = std::deque<Text>;

// What is returned or stored: the elements, or what each GET finds for them.
Values values_of(Call& call, const SortOptions& options, Lookup& lookup, std::span<const Element> elements) {
  Values values;
  for (const Element& element : elements) {
    call.step();
    if (options.get.empty()) values.emplace_back(element.text);
    for (const std::string_view pattern : options.get) values.push_back(lookup.find(pattern, element.text));
  }
  return values;
}

void store(Call& call, size_t destination, const Values& values) {
  uint64_t bytes = 0;
  for (const auto& value : values) {
    call.step();
    bytes += value ? value->size() : 0;
  }
  call.expect_change(values.size(), bytes);
  const Key key = call.key(destination);
  if (call.find(key) != nullptr) call.remove(key);
  Nested nested(call);
  for (size_t from = 0; from < values.size(); from += kStoredAtOnce) {
    std::vector<std::string_view> args = {"RPUSH", call.args[destination]};
    for (size_t i = from; i < std::min(values.size(), from + kStoredAtOnce); ++i) {
      args.push_back(values[i].value_or(""));
    }
    nested.run(args);
  }
  call.reply.integer(static_cast<int64_t>(values.size()));
}

void answer(Call& call, const Values& values) {
  protocol::ReplySize size(call.context.reply_bytes_max);
  for (const auto& value : values) {
    call.step();
    size.add_bulk(value ? value->size() : 0);
  }
  if (!size.fits()) return call.reply.error(protocol::errors::kReplyTooLong);
  call.reply.array(values.size());
  for (const auto& value : values) {
    call.step();
    value ? call.bulk(*value) : call.reply.null();
  }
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
  Nested source(call);  // has the texts of the elements
  std::optional<std::vector<Element>> elements = read_elements(call, source, options);
  if (!elements) return;
  Lookup lookup(call);
  if (!options.keeps_order) {
    if (!weigh(call, options, lookup, *elements)) return;
    sort_elements(call, options, *elements);
  }
  const SortWindow window(options, elements->size());
  const Values values = values_of(call, options, lookup, std::span(*elements).subspan(window.first, window.count));
  if (lookup.refused()) return refuse_pattern(call, options.get.empty() ? "BY" : "GET");
  if (lookup.is_full())
    return call.reply.error("OOM the values that SORT looks up need more memory than this node has for them");
  options.store ? store(call, *options.store, values) : answer(call, values);
}

}  // namespace

void register_sort_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::sort, sort);
  dispatch.add(CommandId::sort_ro, sort);
}

}  // namespace chainring::engine
