#include "router/operation/shared_reports.h"

#include <algorithm>
#include <utility>

#include "router/operation/operation.h"

namespace chainring::router {

SharedReports::SharedReports() = default;
SharedReports::~SharedReports() = default;

bool SharedReports::join(const Operation& operation) {
  const auto kind = kinds_.find(operation.shared_as);
  Operation* const waiting = kind == kinds_.end() ? nullptr : kind->second.waiting.get();
  if (waiting == nullptr || waiting->sharers.size() + 1 >= kClientsMax) return false;
  waiting->sharers.push_back(operation.ticket());
  waiting->wait_until(operation.deadline());
  return true;
}

std::unique_ptr<Operation> SharedReports::add(std::unique_ptr<Operation> operation, Micros now) {
  Kind& kind = kinds_[operation->shared_as];
  if (kind.running > 0 || kind.waiting != nullptr) {
    kind.due = now + kWaitMax;
    kind.waiting.swap(operation);  // The one that has waited so far is full.
  }
  if (operation != nullptr) ++kind.running;
  return operation;
}

void SharedReports::note_end(const Operation& operation) {
  Kind& kind = kinds_.at(operation.shared_as);
  if (--kind.running > 0) return;
  kind.due = 0;
  if (kind.waiting == nullptr) kinds_.erase(operation.shared_as);
}

std::vector<std::unique_ptr<Operation>> SharedReports::take_due(Micros now) {
  std::vector<std::unique_ptr<Operation>> due;
  for (auto& [name, kind] : kinds_) {
    if (kind.due > now) continue;
    kind.due = kNever;
    ++kind.running;
    due.push_back(std::move(kind.waiting));
  }
  return due;
}

Micros SharedReports::next_tick() const {
  Micros next = kNever;
  for (const auto& [name, kind] : kinds_) next = std::min(next, kind.due);
  return next;
}

}  // namespace chainring::router
