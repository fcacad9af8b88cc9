#include "protocol/command/key_specs.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/command/words.h"

namespace chainring::protocol {
namespace {

using Args = std::span<const std::string_view>;

// The specification of the keys that a search finds.
KeySpec searched(const KeySearch& search, std::string_view use, size_t index) {
  KeySpec spec{.use = use, .first = search.from};
  switch (search.kind) {
    case KeySearch::Kind::count:
      spec.keys = KeySpec::Keys::counted;
      break;
    case KeySearch::Kind::pairs:
      spec.keys = KeySpec::Keys::counted;
      spec.step = 2;
      break;
    case KeySearch::Kind::streams:
      spec.keyword = "STREAMS";
      spec.last = -1;
      spec.limit = 2;
      break;
    case KeySearch::Kind::store:
      spec.keyword = index == 1 ? "STORE" : "STOREDIST";
      break;
    case KeySearch::Kind::sort:
    case KeySearch::Kind::none:
      spec.keys = KeySpec::Keys::unknown;
      break;
  }
  return spec;
}

// Whether all that BITFIELD does is GET. A request that cannot run counts as one that writes.
bool only_gets(Args request) {
  size_t next = 2;
  while (next < request.size()) {
    const size_t words = equals_ignoring_case(request[next], "GET") ? 3 : 2;
    if (words == 2 && !equals_ignoring_case(request[next], "OVERFLOW")) return false;
    next += words;
  }
  return next == request.size();
}

// Whether the option makes SET or DELEX look at the key's string.
bool is_comparison(std::string_view option) {
  constexpr std::string_view kComparisons[] = {"IFEQ", "IFNE", "IFDEQ", "IFDNE"};
  return std::ranges::any_of(kComparisons, [&](std::string_view name) { return equals_ignoring_case(option, name); });
}

void write_field(std::string_view name, int value, ReplyWriter& reply) {
  reply.bulk(name);
  reply.integer(value);
}

void write_type(std::string_view type, size_t fields, ReplyWriter& reply) {
  reply.map(2);
  reply.bulk("type");
  reply.bulk(type);
  reply.bulk("spec");
  reply.map(fields);
}

}  // namespace

std::vector<KeySpec> key_specs(const CommandSpec& command) {
  const std::vector<std::string_view> uses = split_words(command.key_use, ';');
  std::vector<KeySpec> specs;
  specs.reserve(uses.size());
  for (size_t i = 0; i < uses.size(); ++i) {
    const bool fixed = command.search.kind == KeySearch::Kind::none || (i == 0 && command.first_key != 0);
    if (!fixed) {
      specs.push_back(searched(command.search, uses[i], i));
      continue;
    }
    const int first = command.first_key + static_cast<int>(i);
    const bool of_the_rest = i + 1 == uses.size();
    const int last = !of_the_rest ? 0 : command.last_key < 0 ? command.last_key : command.last_key - first;
    specs.push_back({.use = uses[i], .first = first, .last = last, .step = command.step});
  }
  return specs;
}

void write_key_spec(const KeySpec& spec, ReplyWriter& reply) {
  reply.map(3);
  reply.bulk("flags");
  const std::vector<std::string_view> flags = split_words(spec.use, ' ');
  reply.set(flags.size());
  for (const std::string_view flag : flags) reply.simple(flag);
  reply.bulk("begin_search");
  const bool unknown = spec.keys == KeySpec::Keys::unknown;
  if (unknown) {
    write_type("unknown", 0, reply);
  } else if (spec.keyword.empty()) {
    write_type("index", 1, reply);
    write_field("index", spec.first, reply);
  } else {
    write_type("keyword", 2, reply);
    reply.bulk("keyword");
    reply.bulk(spec.keyword);
    write_field("startfrom", spec.first, reply);
  }
  reply.bulk("find_keys");
  if (unknown) {
    write_type("unknown", 0, reply);
  } else if (spec.keys == KeySpec::Keys::counted) {
    write_type("keynum", 3, reply);
    write_field("keynumidx", 0, reply);
    write_field("firstkey", 1, reply);
    write_field("keystep", spec.step, reply);
  } else {
    write_type("range", 3, reply);
    write_field("lastkey", spec.last, reply);
    write_field("keystep", spec.step, reply);
    write_field("limit", spec.limit, reply);
  }
}

std::string_view use_of_key(const CommandSpec& command, Args request, const std::vector<KeySpec>& specs, size_t index) {
  if (command.id == CommandId::set) {
    const bool reads = std::any_of(request.begin() + 3, request.end(),
                                   [](std::string_view option) { return equals_ignoring_case(option, "GET"); });
    if (reads) return "RW access update";
    return std::ranges::any_of(request.subspan(3), is_comparison) ? "RW update" : "OW update";
  }
  if (command.id == CommandId::delex) {
    return std::ranges::any_of(request.subspan(2), is_comparison) ? "RW delete" : "RM delete";
  }
  if (command.id == CommandId::bitfield) return only_gets(request) ? "RO access" : "RW access update";
  // The second specification of SORT is that of its patterns.
  if (command.search.kind == KeySearch::Kind::sort && index > 0) return specs.back().use;
  return specs[std::min(index, specs.size() - 1)].use;
}

}  // namespace chainring::protocol
