#include "node/deduplication/receipts.h"

#include <algorithm>
#include <utility>

#include "base/settings/settings.h"

namespace chainring::node {

std::vector<Receipts::Question> Receipts::ask(Micros now, Millis request_timeout_ms,
                                              const std::function<ConnId(Incarnation)>& link_of,
                                              const std::function<bool(Slot)>& heads) {
  if (now < next_tick()) return {};
  const Micros patience = 2 * std::max(request_timeout_ms, routers_timeout_ms_) * kMicrosPerMilli;
  std::map<Incarnation, protocol::ReceiptWanted> wanted;
  const bool is_full = tables_.is_full();
  tables_.review([&](Slot slot, Incarnation sender, Micros wrote_at) {
    const Awaited& awaited = awaited_.try_emplace(sender, Awaited{now}).first->second;
    wanted[sender].slots.push_back(slot);
    // Only a head can make writes wait. Another member protects its memory while it is cut off from the router.
    const bool is_cut_off = link_of(sender) == kNoConn || now - awaited.since >= patience / 4;
    if (is_full && is_cut_off && !heads(slot)) return false;
    return now - std::max(awaited.since, wrote_at) < patience;
  });
  std::erase_if(awaited_, [&](const auto& one) { return !wanted.contains(one.first) || next_tick() == kNever; });

  std::vector<Question> questions;
  for (auto& [sender, awaited] : awaited_) {
    const ConnId link = link_of(sender);
    const bool is_asked = std::exchange(awaited.asked_on, link) == link;
    if (link != kNoConn && !is_asked) questions.push_back({link, std::move(wanted[sender])});
  }
  return questions;
}

void Receipts::on_receipt(Incarnation sender, const protocol::Receipt& receipt) {
  awaited_.erase(sender);
  routers_timeout_ms_ = std::clamp<Millis>(receipt.request_timeout_ms, routers_timeout_ms_, kRequestTimeoutMsMax);
  for (const auto& [slot, answered_below] : receipt.slots) {
    if (slot < kSlotCount) tables_.forget_answered(slot, sender, answered_below);
  }
}

}  // namespace chainring::node
