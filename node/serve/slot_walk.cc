#include "node/serve/slot_walk.h"

#include <optional>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/wire/runs.h"

namespace chainring::node {

void SlotWalk::add(std::string_view reply, std::span<const protocol::SlotRange> covered) {
  if (elements_.size() + reply.size() > protocol::kReplyBytesMax) {
    line_ = protocol::error_reply(protocol::errors::kReplyTooLong);
  } else if (const std::optional<int64_t> count = protocol::take_number('*', reply)) {
    count_ += static_cast<uint64_t>(*count);
    elements_.append(reply);
  } else {
    line_ = reply;
  }
  if (covered.empty()) left_.clear();
  for (const auto& [first, last] : std::exchange(left_, {})) {
    for (Slot slot = first; slot <= last; ++slot) {
      while (!covered.empty() && covered.front().last < slot) covered = covered.subspan(1);
      if (covered.empty() || slot < covered.front().first) protocol::append_run(left_, {slot, slot});
    }
  }
}

std::string SlotWalk::reply() const { return line_.empty() ? concat('*', count_, "\r\n", elements_) : line_; }

}  // namespace chainring::node
