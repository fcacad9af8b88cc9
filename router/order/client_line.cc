#include "router/order/client_line.h"

#include <algorithm>

namespace chainring::router {

LineEntry::LineEntry(Needs needed, const Dispatcher::Submission& copied, const protocol::CommandSpec* of_command)
    : needs(needed), request(copied), bytes(copied.bytes), command(of_command) {
  if (copied.user != nullptr) user = *copied.user;
  request.bytes = request.key = {};
  request.user = nullptr;
}

LineEntry::LineEntry(std::unique_ptr<Operation> waiting) : operation(std::move(waiting)) {
  request.to.ticket = operation->ticket();
  request.deadline = operation->deadline();
}

Dispatcher::Submission LineEntry::submission() const {
  Dispatcher::Submission whole = request;
  whole.bytes = bytes;
  if (user) whole.user = &*user;
  return whole;
}

void ClientLine::add(LineEntry entry) {
  const uint64_t position = entry.position();
  bytes_ += entry.bytes.size();
  if (entry.needs == Needs::earlier_answered) ++lone_entries_;
  if (entry.needs == Needs::earlier_answered && entry.operation == nullptr) {
    returned_from_ = std::min(returned_from_, position);
    returned_end_ = std::max(returned_end_, position + 1);
  }
  if (entries_.empty() || entries_.back().position() <= position) return entries_.push_back(std::move(entry));
  entries_.insert(std::ranges::upper_bound(entries_, position, {}, &LineEntry::position), std::move(entry));
}

void ClientLine::keep_order_until(uint64_t position) {
  returned_from_ = 0;
  returned_end_ = std::max(returned_end_, position + 1);
}

bool ClientLine::must_return(uint64_t position, uint64_t unanswered) {
  if (!has_returned(unanswered) || position <= returned_from_ || position <= unanswered) return false;
  returned_end_ = std::max(returned_end_, position + 1);
  return true;
}

bool ClientLine::is_ready(uint64_t unanswered, bool follows) const {
  if (entries_.empty()) return false;
  const LineEntry& first = entries_.front();
  return first.position() <= unanswered || (follows && first.needs == Needs::earlier_sent);
}

LineEntry ClientLine::take() {
  LineEntry first = std::move(entries_.front());
  entries_.pop_front();
  bytes_ -= first.bytes.size();
  if (first.needs == Needs::earlier_answered) --lone_entries_;
  return first;
}

}  // namespace chainring::router
