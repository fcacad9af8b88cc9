#include "coordinator/ring/ring_memory.h"

#include <utility>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {

void RingMemory::follow(const RingState& ring, Micros now) {
  change_timer.follow(ring, now);
  orderly_stop.follow(ring, now);
  node_endings.follow(ring, now);
  rules_change.follow(ring, now);
}

void RingMemory::note_count_file(const Environment& env, const Result<std::string>& contents, Micros read_at) {
  count_read_at = read_at;
  const NodeCount read = parse_node_count(env.settings.text(Setting::node_count_file), contents);
  if (std::exchange(count, read) == read) return;
  if (count.wanted()) return env.log.info(concat("the count file asks for ", quantity_text(count.nodes, "node")));
  env.log.warning(concat(
      count.trouble, count.is_in_doubt() ? ", so no node joins or leaves by itself" : ", so no node leaves by itself"));
}

}  // namespace chainring::coordinator
