// Sorted sets: ZSCAN.
#include <cmath>
#include <cstdio>

#include "engine/arguments.h"
#include "engine/keyspace/scanning.h"
#include "engine/zset/handlers.h"

namespace chainring::engine {
namespace {

// Of a large set Redis writes the digits of a double that are always enough, and does not look for fewer.
std::string_view scanned_score(double score, IntegerText& scratch) {
  if (std::isinf(score)) return score < 0 ? "-inf" : "inf";
  const int size = std::snprintf(scratch.bytes, sizeof scratch.bytes, "%.17g", score);
  return {scratch.bytes, static_cast<size_t>(size)};
}
static_assert(sizeof(IntegerText) >= sizeof("-1.2345678901234567e-308") - 1, "a score fits");

void zscan(Call& call) {
  ElementScan scan;
  if (!parse_cursor(call, 2, scan.position)) return;
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  if (zset->size() == 0) return reply_nothing_scanned(call);
  if (!parse_element_options(call, scan, false)) return;
  NameMatcher matcher(scan.pattern);
  TextList matching;
  const auto take = [&](std::string_view member, std::string_view score) {
    if (!matcher.matches(member)) return;
    if (matching.texts().size() > call.context.reply_bytes_max) return;  // an error in any case
    matching.add(call, member);
    matching.add(call, score);
  };
  if (zset->large() != nullptr) {
    std::vector<ZsetItem*> found;
    scan_table(zset->large()->table(), scan, found);
    IntegerText scratch;
    for (const ZsetItem* item : found) take(item->key(), scanned_score(item->score(), scratch));
  } else {
    scan.position = 0;
    std::string text;
    zset->visit_all([&](std::string_view member, double score) {
      text.clear();
      protocol::append_number(text, score);
      take(member, text);
    });
  }
  reply_scanned(call, scan, matcher, matching);
}

}  // namespace

void register_zset_scan_commands(Dispatch& dispatch) { dispatch.add(protocol::CommandId::zscan, zscan); }

}  // namespace chainring::engine
