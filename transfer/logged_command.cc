#include "transfer/logged_command.h"

#include <algorithm>
#include <initializer_list>

#include "base/text.h"
#include "engine/ops.h"
#include "transfer/import_totals.h"

namespace chainring::transfer {
namespace {

using protocol::CommandId;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [&](std::string_view name) { return equals_ignoring_case(word, name); });
}

// Nobody reads the cluster during an import, so transactions need not be atomic. XCFGSET and XIDMPRECORD only concern
// how Redis 8.6 recognizes a repeated XADD.
bool is_left_out(std::string_view name) {
  return is_one_of(name,
                   {"multi", "exec", "ping", "replconf", "publish", "spublish", "script", "xcfgset", "xidmprecord"});
}

std::vector<std::string_view> named_databases(CommandId id, std::span<const std::string_view> words) {
  if (id == CommandId::select) return {words[1]};
  if (id == CommandId::move) return {words[2]};
  if (id == CommandId::swapdb) return {words[1], words[2]};
  std::vector<std::string_view> named;
  for (size_t i = 3; id == CommandId::copy && i + 1 < words.size(); ++i) {
    if (equals_ignoring_case(words[i], "db")) named.push_back(words[i + 1]);
  }
  return named;
}

// PFCOUNT is logged when it has cached the count in the value.
bool changes_data(const protocol::CommandSpec& spec) {
  if (spec.id == CommandId::pfcount) return true;
  return spec.has(protocol::kWrite) && !spec.has(protocol::kLockCommand | protocol::kRingCommand);
}

// The number of words of the option of XADD or XTRIM at this position. It is 0 at the id, which the fields follow.
size_t stream_option_size(std::span<const std::string_view> words, size_t at) {
  if (at + 1 >= words.size()) return 0;
  size_t size = 0;
  if (is_one_of(words[at], {"nomkstream", "keepref", "delref", "acked"})) size = 1;
  if (is_one_of(words[at], {"limit", "idmpauto"})) size = 2;
  if (is_one_of(words[at], {"idmp"})) size = 3;
  if (is_one_of(words[at], {"maxlen", "minid"})) size = is_one_of(words[at + 1], {"=", "~"}) ? 3 : 2;
  return std::min(size, words.size() - at);
}

// Redis logs an XADD with the id that it has chosen. If the id is still `*`, then Redis has recognized the message as a
// duplicate, and has neither added nor trimmed anything.
bool is_duplicate_message(CommandId id, std::span<const std::string_view> words) {
  if (id != CommandId::xadd) return false;
  bool is_idempotent = false;
  size_t at = 2;
  while (const size_t size = stream_option_size(words, at)) {
    is_idempotent = is_idempotent || is_one_of(words[at], {"idmp", "idmpauto"});
    at += size;
  }
  return is_idempotent && at < words.size() && words[at] == "*";
}

// This option of Valkey is the only one of a write that changes its result, and that Chainring lacks.
// tests/compare/imports.py checks that.
bool searches_polygon(std::span<const std::string_view> words) {
  if (!equals_ignoring_case(words[0], "geosearchstore")) return false;
  for (size_t at = 3; at < words.size(); at += equals_ignoring_case(words[at], "frommember") ? 2 : 1) {
    if (equals_ignoring_case(words[at], "bypolygon")) return true;
  }
  return false;
}

}  // namespace

Result<LoggedCommand> classify_logged(std::span<const std::string_view> words, Scripts scripts) {
  using Kind = LoggedCommand::Kind;
  if (is_left_out(words[0])) return LoggedCommand{Kind::left_out};
  const protocol::CommandSpec* spec = protocol::find_command(words);
  if (spec == nullptr || !protocol::arity_fits(*spec, words.size())) return LoggedCommand{Kind::unsupported};
  if (spec->id == CommandId::eval && scripts == Scripts::allowed) return LoggedCommand{Kind::write, spec};
  if (spec->id != CommandId::select && !changes_data(*spec)) return LoggedCommand{Kind::unsupported};
  if (searches_polygon(words)) return LoggedCommand{Kind::unsupported};
  if (is_duplicate_message(spec->id, words)) return LoggedCommand{Kind::left_out};
  LoggedCommand command{spec->id == CommandId::select ? Kind::select : Kind::write, spec};
  for (const std::string_view named : named_databases(spec->id, words)) {
    const uint64_t db = parse_uint(named).value_or(engine::kDatabaseCount);
    if (db >= engine::kDatabaseCount) {
      return Status(ErrorCode::invalid_argument,
                    concat(to_upper(spec->name), " names database ", quoted_name(named),
                           ", but the highest database of Chainring is ", engine::kDatabaseCount - 1));
    }
    command.databases.push_back(db);
  }
  return command;
}

Status unsupported_command(std::span<const std::string_view> words) {
  // Redis before 7.0 may log a script instead of its writes.
  const bool is_script = is_one_of(words[0], {"eval", "evalsha"});
  return {ErrorCode::invalid_argument, concat("the command ", quoted_name(words[0]),
                                              searches_polygon(words) ? " with BYPOLYGON" : "", " cannot be imported; ",
                                              is_script ? "let the old server rewrite its file with BGREWRITEAOF"
                                                        : "add --skip-unsupported to leave such commands out")};
}

std::optional<size_t> replaced_key(const protocol::CommandSpec& spec, std::span<const std::string_view> words) {
  const auto replaces = [&](size_t first_option) {
    return std::ranges::any_of(words.subspan(first_option),
                               [](std::string_view word) { return equals_ignoring_case(word, "replace"); });
  };
  if (spec.id == CommandId::rename || (spec.id == CommandId::copy && replaces(3))) return 2;
  if (spec.id == CommandId::restore && replaces(4)) return 1;
  return std::nullopt;
}

// A server turns `MAXLEN ~ n LIMIT m` into `MAXLEN = k LIMIT m`, and its replicas ignore the limit. It also keeps the
// options for deduplication beside the id that it has chosen.
void remove_replica_options(const protocol::CommandSpec& spec, std::vector<std::string_view>& words) {
  if (spec.id != CommandId::xadd && spec.id != CommandId::xtrim) return;
  size_t at = 2;
  while (const size_t size = stream_option_size(words, at)) {
    if (is_one_of(words[at], {"limit", "idmpauto", "idmp"})) {
      words.erase(words.begin() + static_cast<ptrdiff_t>(at), words.begin() + static_cast<ptrdiff_t>(at + size));
    } else {
      at += size;
    }
  }
}

}  // namespace chainring::transfer
