#include "engine/keyspace/scanning.h"

#include "engine/arguments.h"

namespace chainring::engine {

bool NameMatcher::matches(std::string_view name) {
  if (given_up()) return false;
  const uint64_t usual = kUsualStepsPerByte * (name.size() + 1);
  const bool matches = pattern_.matches(name, usual + left_);
  left_ -= std::min(left_, pattern_.steps() - std::min(pattern_.steps(), usual));
  return matches;
}

bool parse_element_options(Call& call, ElementScan& scan, bool has_values) {
  for (size_t i = 3; i < call.args.size(); ++i) {
    const bool has_argument = i + 1 < call.args.size();
    if (call.option(i, "count") && has_argument) {
      int64_t count = 0;
      if (!call.integer(++i, count)) return false;
      scan.count = std::min(static_cast<uint64_t>(count), kScanCountMax);
      if (count >= 1) continue;
    } else if (call.option(i, "match") && has_argument) {
      scan.pattern = call.args[++i];
      continue;
    } else if (has_values && call.option(i, "novalues")) {
      scan.no_values = true;
      continue;
    }
    return refuse(call, protocol::errors::kSyntax);
  }
  return true;
}

void reply_scanned(Call& call, const ElementScan& scan, const NameMatcher& matcher, const TextList& matching) {
  if (matcher.given_up()) return call.reply.error(NameMatcher::kError);
  if (matching.texts().size() > call.context.reply_bytes_max) return call.reply.error(protocol::errors::kReplyTooLong);
  call.reply.array(2);
  call.reply.cursor(scan.position);
  call.reply.array(matching.count());
  matching.write(call);
}

void reply_nothing_scanned(Call& call) {
  call.reply.array(2);
  call.reply.cursor(0);
  call.reply.array(0);
}

}  // namespace chainring::engine
