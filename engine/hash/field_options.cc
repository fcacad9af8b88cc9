#include "engine/hash/field_options.h"

#include <utility>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/hash/fields.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kFieldsTwice = "ERR FIELDS keyword specified multiple times";
constexpr std::string_view kNoFieldsArgument = "ERR missing FIELDS argument";

bool refuse_unknown_option(Call& call, size_t at) {
  constexpr size_t kShownBytesMax = 128;
  return refuse(call, concat("ERR unknown argument: ", call.args[at].substr(0, kShownBytesMax)));
}

// Takes the fields after FIELDS at `at`, each with `step` arguments, and moves `at` to the last of these. REQUIRES: an
// argument follows FIELDS.
bool take_fields(Call& call, size_t& at, size_t step, std::string_view not_positive,
                 std::span<const std::string_view>& fields) {
  const int64_t count = parse_int(call.args[++at]).value_or(0);
  if (count < 1 || count > INT32_MAX) return refuse(call, not_positive);
  const size_t texts = static_cast<size_t>(count) * step;
  if (texts >= call.args.size() - at) return refuse(call, "ERR wrong number of arguments");
  fields = call.args.subspan(at + 1, texts);
  at += texts;
  return true;
}

// The take_ functions below parse the option at `at`, and move `at` to its last argument. They write the error and
// return false when it is wrong.

bool take_hexpire_option(Call& call, size_t& at, HexpireOptions& options) {
  if (call.option(at, "fields")) {
    if (!options.fields.empty()) return refuse(call, kFieldsTwice);
    if (at + 2 >= call.args.size()) {
      return refuse(call, "ERR FIELDS requires at least numfields and one field argument");
    }
    return take_fields(call, at, 1, "ERR Parameter `numFields` should be greater than 0", options.fields);
  }
  return options.take(call, at) || refuse_unknown_option(call, at);
}

bool take_field_lifetime(Call& call, size_t& at, bool sets, FieldOptions& options) {
  const bool is_word = call.option(at, sets ? "keepttl" : "persist");
  const bool in_seconds = call.option(at, "ex") || call.option(at, "exat");
  const bool absolute = call.option(at, "exat") || call.option(at, "pxat");
  if (!is_word && !in_seconds && !absolute && !call.option(at, "px")) return refuse_unknown_option(call, at);
  if (options.keeps_deadlines || options.deadline) {
    return refuse(call, concat("ERR Only one of EX, PX, EXAT, PXAT or ", sets ? "KEEPTTL" : "PERSIST",
                               " arguments can be specified"));
  }
  if (is_word) {
    options.keeps_deadlines = sets;
    if (!sets) options.deadline = kNoDeadline;
    return true;
  }
  if (++at == call.args.size()) return refuse(call, "ERR missing expire time");
  options.deadline = parse_field_deadline(call, at, in_seconds ? kMillisPerSecond : 1,
                                          absolute ? -call.context.wall_ahead : call.context.now);
  return options.deadline.has_value();
}

bool take_field_option(Call& call, size_t& at, FieldOptions& options) {
  const bool sets = call.command.id == protocol::CommandId::hsetex;
  if (call.option(at, "fields")) {
    if (!options.fields.empty()) return refuse(call, kFieldsTwice);
    if (at + 1 == call.args.size()) return refuse(call, protocol::errors::wrong_arity(call.command.name));
    return take_fields(call, at, sets ? 2 : 1, "ERR invalid number of fields", options.fields);
  }
  if (sets && (call.option(at, "fxx") || call.option(at, "fnx"))) {
    return !std::exchange(options.fields_exist, call.option(at, "fxx")).has_value() ||
           refuse(call, "ERR Only one of FXX or FNX arguments can be specified");
  }
  if (sets && (call.option(at, "xx") || call.option(at, "nx"))) {
    const bool exists = call.option(at, "xx");
    return std::exchange(options.key_exists, exists) != !exists || refuse(call, protocol::errors::kSyntax);
  }
  return take_field_lifetime(call, at, sets, options);
}

}  // namespace

std::optional<HexpireOptions> parse_hexpire_options(Call& call) {
  HexpireOptions options;
  for (size_t at = 3; at < call.args.size(); ++at) {
    if (!take_hexpire_option(call, at, options)) return std::nullopt;
  }
  const bool conflict = (options.if_none && (options.if_any || options.if_later || options.if_earlier)) ||
                        (options.if_later && options.if_earlier);
  if (!options.fields.empty() && !conflict) return options;
  call.reply.error(options.fields.empty() ? kNoFieldsArgument : "ERR Multiple condition flags specified");
  return std::nullopt;
}

std::optional<FieldOptions> parse_field_options(Call& call) {
  FieldOptions options;
  for (size_t at = 2; at < call.args.size(); ++at) {
    if (!take_field_option(call, at, options)) return std::nullopt;
  }
  if (!options.fields.empty()) return options;
  call.reply.error(kNoFieldsArgument);
  return std::nullopt;
}

}  // namespace chainring::engine
