#include "base/shared_bytes.h"

#include <functional>
#include <map>
#include <utility>

#include "base/check.h"

namespace chainring {
namespace {

// By the address behind their last byte.
std::map<const char*, const OfferedMemory*>& offers() {
  thread_local std::map<const char*, const OfferedMemory*> by_end;
  return by_end;
}

struct OfferedString final : OfferedMemory {
  // The bytes of a long string stay where they are when it is moved.
  explicit OfferedString(std::string&& large) : OfferedMemory(large), bytes(std::move(large)) {}
  const std::string bytes;
};

}  // namespace

OfferedMemory::OfferedMemory(std::string_view memory) : memory_(memory) {
  const bool is_new = offers().emplace(memory.data() + memory.size(), this).second;
  ASSERT(is_new, "memory has one owner");
}

OfferedMemory::~OfferedMemory() { offers().erase(memory_.data() + memory_.size()); }

std::shared_ptr<const OfferedMemory> OfferedMemory::owner_of(std::string_view bytes) {
  const auto found = offers().lower_bound(bytes.data() + bytes.size());
  if (found == offers().end() || !found->second->contains(bytes)) return nullptr;
  return found->second->shared_from_this();
}

bool OfferedMemory::contains(std::string_view bytes) const {
  const std::less_equal<> is_in_order;
  return is_in_order(memory_.data(), bytes.data()) &&
         is_in_order(bytes.data() + bytes.size(), memory_.data() + memory_.size());
}

std::shared_ptr<const std::string> offer(std::string bytes) {
  if (bytes.size() <= kUnsharedBytesMax) return std::make_shared<const std::string>(std::move(bytes));
  const auto owner = std::make_shared<OfferedString>(std::move(bytes));
  return {owner, &owner->bytes};
}

SharedBytes SharedBytes::borrow(std::string_view bytes) {
  if (bytes.size() <= kUnsharedBytesMax) return SharedBytes(bytes);
  std::shared_ptr<const OfferedMemory> owner = OfferedMemory::owner_of(bytes);
  const size_t owner_bytes = owner == nullptr ? SIZE_MAX : owner->offered_bytes();
  SharedBytes borrowed;
  borrowed.share_ = std::make_unique<Share>(Share{std::move(owner), bytes, owner_bytes});
  if (borrowed.share_->owner == nullptr) borrowed.shrink_to_fit();
  return borrowed;
}

SharedBytes SharedBytes::common(std::shared_ptr<const void> owner, std::string_view bytes) {
  SharedBytes shared;
  shared.share_ = std::make_unique<Share>(Share{std::move(owner), bytes});
  return shared;
}

bool SharedBytes::try_extend(const SharedBytes& next) {
  if (!is_common() || !next.is_common() || share_->owner != next.share_->owner) return false;
  if (view().data() + size() != next.view().data()) return false;
  share_->bytes = {view().data(), size() + next.size()};  // NOLINT(*-stringview-data-usage): the size is given
  return true;
}

void SharedBytes::share(std::string_view bytes) {
  share_ = borrow(bytes).share_;
  if (bytes.size() <= kCopiedBytesMax) shrink_to_fit();
}

void SharedBytes::shrink_to_fit() {
  if (share_ == nullptr) return;
  if (share_->owner != nullptr && share_->bytes.size() >= share_->owner_bytes / 4 * 3) return;
  const auto copy = std::make_shared<OfferedString>(std::string(share_->bytes));  // offered, so that it is the last one
  *share_ = {copy, copy->bytes, copy->bytes.size()};
}

void SharedBytes::free_storage() {
  copy_.shrink_to_fit();
  share_.reset();
}

}  // namespace chainring
