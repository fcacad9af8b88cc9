#include "engine/keyspace/undo.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/keyspace_change.h"
#include "engine/keyspace/snapshots.h"

namespace chainring::engine {
namespace {

// Of a value of up to this size the whole is kept, once for several changes. Of a longer one each change is inverted.
constexpr uint64_t kCopiedBytesMax = 1024;

constexpr size_t kOpBytesPerStep = 16;
constexpr size_t kTextBytesPerStep = 1024;

}  // namespace

Undo::Undo() = default;
Undo::~Undo() { ASSERT(empty(), "changes were either undone or left standing"); }

void Undo::append(Undo& later) {
  steps_.splice(steps_.end(), later.steps_);
  guest_steps_.splice(guest_steps_.end(), later.guest_steps_);
  bytes_ += std::exchange(later.bytes_, 0);
  covered_bytes_ += std::exchange(later.covered_bytes_, 0);
  later.spare_bytes_ = 0;
  cut_ = std::min(cut_, std::exchange(later.cut_, UINT64_MAX));
}

size_t Undo::Step::gather_some() {
  if (long_op == nullptr) return 0;
  auto& [op, payload] = *long_op;
  if (!payload) payload.emplace(op.payload.size());
  const std::string_view part = op.payload.run_at(payload->size()).substr(0, kBytesPerPace);
  payload->append(part);
  return part.size();
}

size_t Undo::pop(Steps& steps) {
  const Step& last = steps.back();
  size_t weight = 1 + last.text.size() / (last.kind == Step::Kind::run ? kOpBytesPerStep : kTextBytesPerStep);
  if (last.removed != nullptr) weight += last.removed->count;
  bytes_ -= last.bytes();
  covered_bytes_ -= last.covered_bytes;
  spare_bytes_ = 0;
  steps.pop_back();
  if (empty()) cut_ = UINT64_MAX;
  return weight;
}

Undo::Step& KeyStore::add_step(Undo::Step::Kind kind, const Key& key, std::string text) {
  if (undo_->empty()) undo_->cut_ = std::min(undo_->cut_, cut_);
  Undo::Step& step = undo_->steps_of(key.db).emplace_back();
  step.kind = kind;
  step.slot = key.slot;
  step.db = key.db;
  step.key = key.text;
  step.text = std::move(text);
  undo_->bytes_ += step.bytes();
  return step;
}

// Steps are undone from the last to the first, so the ops are added in reverse order.
void KeyStore::add_inverse(const Key& key, std::string ops, LongOps& long_ops, int64_t shrunk) {
  const uint64_t bytes_before = undo_->bytes_;
  for (LongOps::Placed& placed : std::views::reverse(long_ops.placed)) {
    add_step(Undo::Step::Kind::run, key, ops.substr(placed.at));
    ops.resize(placed.at);
    undo_->bytes_ += placed.op.payload.size();
    add_step(Undo::Step::Kind::run_long, key).long_op =
        std::make_unique<Undo::LongInverse>(Undo::LongInverse{std::move(placed.op), std::nullopt});
  }
  if (ops.size() > kCopiedBytesMax) ops.shrink_to_fit();
  std::unique_ptr<RemovedElements>& removed = long_ops.removed;
  Undo::Step& step = add_step(removed ? Undo::Step::Kind::put_back : Undo::Step::Kind::run, key, std::move(ops));
  if (removed) undo_->bytes_ += removed->bytes;
  step.removed = std::move(removed);

  // What the op has freed pays for its steps. It still counts as used, so that no other write takes it [deletes-fit].
  undo_->spare_bytes_ += shrunk;
  const auto added = static_cast<int64_t>(std::min<uint64_t>(undo_->bytes_ - bytes_before, UINT32_MAX));
  step.covered_bytes = static_cast<uint32_t>(std::clamp<int64_t>(undo_->spare_bytes_, 0, added));
  undo_->spare_bytes_ -= step.covered_bytes;
  undo_->covered_bytes_ += step.covered_bytes;
  garbage_.count_kept(step.covered_bytes);
}

void KeyStore::keep(const Key& key, Entry* kept) {
  add_step(Undo::Step::Kind::restore, key).kept = kept;
  if (kept != nullptr) garbage_.count_kept(kept->memory_bytes());
}

bool KeyStore::keep_copy(const Key& key, const Entry& entry) {
  if (const Undo::Steps& steps = undo_->steps_of(key.db); !steps.empty()) {
    const Undo::Step& last = steps.back();
    const bool same_key = last.slot == key.slot && last.db == key.db && last.key == key.text;
    if (same_key && last.kind == Undo::Step::Kind::restore) return true;  // this change is undone with that one
  }
  if (entry.memory_bytes() > kCopiedBytesMax) return false;
  Entry* copied = Entry::make_copy(context_, entry.key(), entry);
  copied->succeed(entry);
  keep(key, copied);
  return true;
}

// Taking a change back is no use of the key. Its client may have CLIENT NO-TOUCH, and may run it again [no-touch].
void KeyStore::undo_step(Undo::Step& step) {
  const Key key = key_in(step.slot, step.key, step.db);
  const Entry* const present = find(key);
  const Entry* const marked = present != nullptr ? present : step.kept;
  const uint64_t usage = marked == nullptr ? 0 : marked->usage();
  undo_change(step, key);
  if (marked == nullptr) return;
  const bool is_renamed = step.kind == Undo::Step::Kind::rename;
  Entry* const entry = find(is_renamed ? key_in(step.slot, step.text, static_cast<uint8_t>(step.number)) : key);
  if (entry != nullptr) entry->set_usage(usage);
}

void KeyStore::undo_change(Undo::Step& step, const Key& key) {
  using Kind = Undo::Step::Kind;
  garbage_.uncount_kept(step.covered_bytes);
  switch (step.kind) {
    case Kind::restore:
      if (step.kept == nullptr) return remove(key);
      garbage_.uncount_kept(step.kept->memory_bytes());
      before_change(key);
      return install(key, step.kept);
    case Kind::deadline:
      return set_deadline(key, step.number);
    case Kind::unprotect:
      return set_protected(key, false);
    case Kind::rename:
      return rename(key, key_in(step.slot, step.text, static_cast<uint8_t>(step.number)));
    case Kind::write_back: {
      if (!step.text.empty()) overwrite(key, step.offset, step.text);
      Entry::truncate(find(key), static_cast<size_t>(step.number));
      return;
    }
    case Kind::run:
      for_each_op(step.text, [&](const Op& op, std::string_view) {
        const Status status = change(key, op.code, op.payload);
        ASSERT(status.ok(), "an inverse op fits the state that it was made for");
      });
      return;
    case Kind::run_long: {
      const Status status = change(key, step.long_op->op.code, *step.long_op->payload->take());
      ASSERT(status.ok(), "an inverse op fits the state that it was made for");
      return;
    }
    case Kind::put_back:
      before_change(key);
      return static_cast<void>(change_value(key, {}, {}, step.removed.get()));
    case Kind::swap:
      return swap_databases(step.slot, step.db, static_cast<uint8_t>(step.number));
    case Kind::fill: {
      if (snapshots_ != nullptr) snapshots_->before_database_change(step.slot, step.db);
      Keyspace& keys = keyspace_for_writing(step.slot, step.db);
      ASSERT(keys.table.size() == 0, "keys that came after were removed by later steps");
      const Change change(*this, key, keys);
      garbage_.uncount_kept(step.keyspace->entry_bytes + step.keyspace->table.memory_bytes());
      if (snapshots_ != nullptr) {
        snapshots_->take_if_unread(step.slot, keys);
        snapshots_->on_swapped(step.slot, keys, *step.keyspace);
      }
      step.keyspace->move_to(keys);
      slot_sums_.forget();
      recount_kept(step.slot, step.db);
      protected_ += keys.protected_keys;
      return;
    }
  }
}

bool KeyStore::roll_back_some(Undo& undo, size_t steps) {
  ASSERT(undo_ == nullptr, "taking a change back is not recorded");
  const uint64_t own_cut = std::exchange(cut_, std::min(cut_, undo.cut_));
  for (size_t done = 0; done < steps && !undo.empty();) {
    Undo::Steps& left = undo.steps_.empty() ? undo.guest_steps_ : undo.steps_;
    if (const size_t copied = left.back().gather_some(); copied > 0) {
      done += 1 + copied / kTextBytesPerStep;
      continue;
    }
    undo_step(left.back());
    done += undo.pop(left);
  }
  cut_ = own_cut;
  if (undo.empty()) undo.cut_ = UINT64_MAX;  // it may have followed another log without getting a step
  return !undo.empty();
}

void KeyStore::forget_step(Undo::Step& step) {
  garbage_.uncount_kept(step.covered_bytes);
  if (step.kept != nullptr) {
    garbage_.uncount_kept(step.kept->memory_bytes());
    garbage_.add(step.kept);
  }
  if (step.keyspace != nullptr) {
    const uint64_t bytes = step.keyspace->entry_bytes + step.keyspace->table.memory_bytes();
    garbage_.uncount_kept(bytes);
    if (snapshots_ != nullptr && snapshots_->take_if_unread(step.slot, *step.keyspace)) return;
    garbage_.add(step.keyspace->table, context_.hash_seed, bytes);
  }
}

bool KeyStore::forget_some(Undo& undo, size_t steps) {
  forget_guests(undo);
  for (size_t done = 0; done < steps && !undo.empty(); done += undo.pop(undo.steps_)) forget_step(undo.steps_.back());
  if (undo.empty()) undo.cut_ = UINT64_MAX;
  return !undo.empty();
}

void KeyStore::forget_guests(Undo& undo) {
  for (; !undo.guest_steps_.empty(); undo.pop(undo.guest_steps_)) forget_step(undo.guest_steps_.back());
}

}  // namespace chainring::engine
