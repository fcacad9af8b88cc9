#include "node/disk/log_copier.h"

namespace chainring::node {

// A chain waits for first copies, so they go before those of a pass.
void LogCopier::add(Slot slot) {
  if (outdated_since_.erase(slot) != 0) {
    append_item(writer_.items(), LogItemType::outdated, slot, Millis{0});
    require_sync(slot);
  }
  if (is_logged_[slot] && !has_position_[slot]) write_position(slot);
  if (is_logged_[slot] || is_due_[slot]) return;
  is_due_[slot] = true;
  ++first_copies_left_;
  if (is_in_pass()) {
    due_.push_front(slot);
  } else {
    due_.push_back(slot);
  }
}

void LogCopier::inherit(Slot slot, const LogInheritance& from, uint64_t bytes, uint64_t marks) {
  ASSERT(!is_logged_[slot] && !is_open_[slot], "the node had nothing of a slot that it has just loaded");
  add(slot);
  append_item(writer_.items(), LogItemType::copy_begin, slot);
  append_item(writer_.items(), LogItemType::inherited, slot, from);
  end_copy(slot, bytes, marks);
}

void LogCopier::write_position(Slot slot) {
  const SlotState& state = chains_.state(slot);
  has_position_[slot] = state.has_position();
  if (has_position_[slot]) append_item(writer_.items(), LogItemType::position, slot, state.last_position());
}

void LogCopier::remove(Slot slot) {
  if (takes_records(slot)) append_item(writer_.items(), LogItemType::left, slot);
  if (is_due_[slot]) end_work_on(slot);
  is_logged_[slot] = false;
  outdated_since_.erase(slot);
  base_bytes_ -= std::exchange(copy_bytes_[slot], 0);
}

void LogCopier::outdate(Slot slot, Millis since) {
  if (!is_logged_[slot]) return remove(slot);
  if (outdated_since_.try_emplace(slot, since).second) append_item(writer_.items(), LogItemType::outdated, slot, since);
}

void LogCopier::end_work_on(Slot slot) {
  --(is_logged_[slot] ? pass_copies_left_ : first_copies_left_);
  is_due_[slot] = is_open_[slot] = false;
  open_.erase(slot);
  if (!has_work()) due_.clear();
}

void LogCopier::begin_pass() {
  ASSERT(may_begin_pass(), "no copy of the pass may begin in an earlier file");
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (!is_logged_[slot]) continue;
    is_due_[slot] = true;
    ++pass_copies_left_;
    due_.push_back(static_cast<Slot>(slot));
  }
}

void LogCopier::update_copy(Slot slot, std::string_view ops) {
  ops_.clear();
  chains_.content().copy_ops(slot, open_.at(slot).cursor, ops, ops_);
  if (!ops_.empty()) append_item(writer_.items(), LogItemType::copy_ops, slot, ops_);
}

size_t LogCopier::copy(size_t bytes_max, uint64_t marks) {
  constexpr size_t kBusySlotsMax = 64;  // that one call looks at
  const LogPosition begin = writer_.position();
  size_t busy_left = std::min(due_.size(), kBusySlotsMax);
  while (has_work() && busy_left > 0 && writer_.position() - begin < bytes_max) {
    const Slot slot = due_.front();
    if (is_due_[slot] && !chains_.content().may_copy(slot)) {
      due_.push_back(slot);
      --busy_left;
    } else if (is_due_[slot] && !copy_piece(slot, marks)) {
      continue;
    }
    if (has_work()) due_.pop_front();
  }
  return writer_.position() - begin;
}

// Returns whether the copy has ended.
bool LogCopier::copy_piece(Slot slot, uint64_t marks) {
  const LogPosition begin = writer_.position();
  const auto [at, is_new] = open_.try_emplace(slot);
  is_open_[slot] = true;
  if (is_new) append_item(writer_.items(), LogItemType::copy_begin, slot);
  ops_.clear();
  if (std::exchange(dictionaries_file_, writer_.file_number()) != writer_.file_number()) dictionaries_ = {};
  at->second.cursor.dictionaries = &dictionaries_;
  chains_.content().copy_out(slot, at->second.cursor, CopySource::kPartBytes, ops_);
  for (const std::string& content : dictionaries_.take_unsent())
    append_item(writer_.items(), LogItemType::dictionary, 0, content);
  if (!ops_.empty()) append_item(writer_.items(), LogItemType::copy_ops, slot, ops_);
  const bool ends = at->second.cursor.at_end();
  at->second.bytes += writer_.position() - begin;
  if (ends) end_copy(slot, at->second.bytes, marks);
  return ends;
}

void LogCopier::end_copy(Slot slot, uint64_t bytes, uint64_t marks) {
  const LogPosition begin = writer_.position();
  append_item(writer_.items(), LogItemType::copy_end, slot, encode(chains_.summary(slot)));
  write_position(slot);
  bytes += writer_.position() - begin;
  if (is_outdated(slot)) append_item(writer_.items(), LogItemType::outdated, slot, outdated_since_.at(slot));
  base_bytes_ += bytes - std::exchange(copy_bytes_[slot], bytes);
  if (!is_logged_[slot]) first_ends_[slot] = {writer_.position(), marks};
  end_work_on(slot);
  is_logged_[slot] = true;
  has_ended_a_copy_ = true;
}

}  // namespace chainring::node
