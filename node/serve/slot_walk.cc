#include "node/serve/slot_walk.h"

#include <optional>

#include "base/text.h"
#include "engine/generic/key_pages.h"
#include "protocol/reply.h"
#include "protocol/wire/runs.h"

namespace chainring::node {

void SlotWalk::add(std::string_view reply, std::span<const protocol::SlotRange> covered) {
  if (page_ != 0) covered = {&begun_, 1};  // also if it is not here any more
  page_ = engine::take_next_page(reply).value_or(0);
  if (elements_.size() + reply.size() > protocol::kReplyBytesMax) {
    line_ = protocol::error_reply(protocol::errors::kReplyTooLong);
  } else if (const std::optional<int64_t> count = protocol::take_number('*', reply)) {
    count_ += static_cast<uint64_t>(*count);
    engine::append_names(elements_, reply, protocol::kReplyBytesMax);
  } else {
    line_ = reply;
  }
  if (page_ != 0) {
    begun_ = {covered.front().first, covered.front().first};
    return;
  }
  const bool has_random_key = line_.starts_with('$') && !line_.starts_with("$-");
  if (covered.empty() || has_random_key) left_.clear();
  for (const auto& [first, last] : std::exchange(left_, {})) {
    for (Slot slot = first; slot <= last; ++slot) {
      while (!covered.empty() && covered.front().last < slot) covered = covered.subspan(1);
      if (covered.empty() || slot < covered.front().first) protocol::append_run(left_, {slot, slot});
    }
  }
}

std::string SlotWalk::reply() {
  return std::move(line_.empty() ? elements_.insert(0, concat('*', count_, "\r\n")) : line_);
}

}  // namespace chainring::node
