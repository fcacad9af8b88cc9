#include "base/world/agenda.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"

namespace chainring {

void Agenda::add(unsigned number, Part part) {
  ASSERT(number == count_ && number < kPartsMax, "parts are added in their order");
  ++count_;
  all_ |= 1U << number;
  if (part.wakes == Wakes::all) waking_all_ |= 1U << number;
  parts_[number] = std::move(part);
  wake(number);
}

void Agenda::move_deadline(unsigned part, Micros at) {
  deadlines_[part] = at;
  next_ = std::min(next_, at);
  if (at <= now_) (waking_all_ >> part & 1U) != 0 ? wake_all() : wake(part);
}

void Agenda::wake_due() {
  for (unsigned part = 0; part < count_; ++part) {
    if (deadlines_[part] <= now_) move_deadline(part, deadlines_[part]);
  }
}

void Agenda::visit_awake() {
  for (unsigned part = 0; awake_ >> part != 0; ++part) {
    part += static_cast<unsigned>(std::countr_zero(awake_ >> part));
    awake_ &= ~(1U << part);
    visited_ |= 1U << part;
    parts_[part].work();
  }
}

void Agenda::ask_deadlines() {
  for (uint32_t asked = awake_ | std::exchange(visited_, 0); asked != 0; asked &= asked - 1) {
    const auto part = static_cast<unsigned>(std::countr_zero(asked));
    deadlines_[part] = parts_[part].deadline();
  }
  next_ = *std::min_element(deadlines_.begin(), deadlines_.begin() + count_);
}

std::string_view Agenda::overslept() const {
  for (unsigned part = 0; part < count_; ++part) {
    if (std::max(now_, parts_[part].deadline()) < deadlines_[part]) return parts_[part].name;
  }
  return {};
}

}  // namespace chainring
