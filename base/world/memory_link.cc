#include "base/world/memory_link.h"

#include <utility>

#include "base/check.h"

namespace chainring {

void MemoryLink::End::consume(size_t bytes) {
  ASSERT(bytes <= input().size(), "only received bytes are consumed");
  consumed_ += bytes;
}

void MemoryLink::End::write(std::string_view bytes) {
  if (bytes.size() <= kUnsharedBytesMax) return static_cast<void>(output_.append(bytes));
  sealed_bytes_ += output_.size() + bytes.size();
  if (!output_.empty()) sealed_.emplace_back(output_);
  output_.clear();
  sealed_.emplace_back(bytes);
}

void MemoryLink::End::set_reading(bool reading) {
  if (!std::exchange(is_reading_, reading) && reading) has_resumed_ = !input().empty();
}

void MemoryLink::End::close() {
  is_open_ = false;
  output_.clear();
  sealed_.clear();
  sealed_bytes_ = 0;
}

void MemoryLink::End::receive(std::vector<NetEvent>& events) {
  if (!is_open_) return;
  const bool has_input = other_.unsent() != 0;
  if (!other_.is_open_ && !has_input) {
    if (!is_new_ || first_event_ == NetEvent::Kind::connected) events.push_back({NetEvent::Kind::closed, id_});
    return close();
  }
  if (std::exchange(is_new_, false)) events.push_back({first_event_, id_});
  if (std::exchange(is_drained_, false)) events.push_back({NetEvent::Kind::drained, id_});
  if (consumed_ != 0 && consumed_ >= input_.size() / 2) {
    input_.erase(0, std::exchange(consumed_, 0));
    if (input_.empty() && input_.capacity() > kCopiedBytesMax) input_.shrink_to_fit();
  }
  if (is_reading_ || !other_.is_open_) {
    if (has_input) other_.send_to(input_);
    if (std::exchange(has_resumed_, false) || has_input) events.push_back({NetEvent::Kind::input, id_});
  }
  other_.has_backlog_ = other_.unsent() != 0;
}

void MemoryLink::End::send_to(std::string& input) {
  const size_t before = unsent();
  awaits_drained_ |= before > kOutputLowWater;
  for (; !sealed_.empty() && before - unsent() < kReceivedBytesMax; sealed_.pop_front()) {
    input.append(sealed_.front().view());
    sealed_bytes_ -= sealed_.front().size();
  }
  if (sealed_.empty()) {
    input.empty() ? input.swap(output_) : static_cast<void>(input.append(output_));
    output_.clear();
    is_drained_ |= std::exchange(awaits_drained_, false);
  }
  if (has_backlog_) backlog_sent_ += before - unsent();
}

}  // namespace chainring
