#include "node/chain/batches.h"

#include <algorithm>
#include <utility>

namespace chainring::node {

uint64_t SentBatches::add(MemberId to, std::vector<Record> records) {
  by_receiver_[to].push_back({++last_number_, std::move(records)});
  return last_number_;
}

std::vector<SentBatches::Record> SentBatches::take(MemberId to, uint64_t number) {
  const auto sent = by_receiver_.find(to);
  if (sent == by_receiver_.end()) return {};
  const auto batch = std::lower_bound(sent->second.begin(), sent->second.end(), number,
                                      [](const Batch& one, uint64_t wanted) { return one.number < wanted; });
  if (batch == sent->second.end() || batch->number != number) return {};
  return std::exchange(batch->records, {});
}

void SentBatches::forget_settled(MemberId to, const std::vector<SlotState>& slots) {
  const auto sent = by_receiver_.find(to);
  if (sent == by_receiver_.end()) return;
  for (Fifo<Batch>& batches = sent->second; !batches.empty(); batches.pop_front()) {
    for (std::vector<Record>& records = batches.front().records; !records.empty(); records.pop_back()) {
      const Record& record = records.back();
      const SlotState& state = slots[record.slot];
      if (state.takes_acks(to, record.epoch) && record.sequence > state.acknowledged()) return;
    }
  }
}

void SentBatches::forget_settled(const std::vector<SlotState>& slots) {
  for (const auto& [to, batches] : by_receiver_) forget_settled(to, slots);
  std::erase_if(by_receiver_, [](const auto& sent) { return sent.second.empty(); });
}

size_t SentBatches::size() const {
  size_t count = 0;
  for (const auto& [to, batches] : by_receiver_) count += batches.size();
  return count;
}

}  // namespace chainring::node
