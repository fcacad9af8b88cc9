// Scripts and commands on locks with elements: the leader runs them and undoes them, and all coordinators carry out
// what they changed (R53).

#include <algorithm>
#include <set>

#include "base/check.h"
#include "base/text.h"
#include "coordinator/state_locks.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/undo.h"
#include "engine/script/host.h"
#include "protocol/lock_keys.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

// Elements that one attempt may look at. Ten instructions of a script count as one. It takes some milliseconds.
constexpr size_t kElementsMax = 100'000;
constexpr size_t kScriptBytesMax = size_t{128} << 20;
constexpr std::string_view kTooLong = "ERR it took too long on lock keys; all that it did was undone";

struct TookTooLong {};

// The surroundings of one attempt. It notes the locks that are touched.
class Attempt final : public engine::ScriptHost, public engine::Pacer {
 public:
  using Key = std::pair<uint8_t, std::string>;

  Attempt(const LockSurroundings& around, bool out_of_memory) : around_(around), out_of_memory_(out_of_memory) {}

  [[nodiscard]] const engine::Catalogue& catalogue() const override { return around_.scripts; }
  [[nodiscard]] bool out_of_memory() const override { return out_of_memory_; }
  [[nodiscard]] Status admit(std::string_view key, uint8_t db) override {
    if (!protocol::is_lock_key(key, around_.prefixes)) {
      return {ErrorCode::invalid_argument,
              "ERR Script attempted to access a lock together with other keys; all that it did was undone"};
    }
    if (key.size() > kLockKeyBytesMax) {
      return {ErrorCode::invalid_argument, concat("ERR a lock key may have at most ", kLockKeyBytesMax, " bytes")};
    }
    touch(db, key);
    if (touched_.size() > protocol::kLockKeysMax) {
      return {ErrorCode::invalid_argument, protocol::too_many_lock_keys()};
    }
    return {};
  }
  void pace(size_t elements) override {
    elements_ += elements;
    if (elements_ > kElementsMax) throw TookTooLong();
  }

  void touch(uint8_t db, std::string_view key) { touched_.emplace(db, key); }
  [[nodiscard]] const std::set<Key>& touched() const { return touched_; }
  [[nodiscard]] size_t elements() const { return elements_; }

 private:
  const LockSurroundings& around_;
  bool out_of_memory_;
  std::set<Key> touched_;
  size_t elements_ = 0;
};

template <class Visit>
void for_each_changed(const engine::Ops& ops, Visit&& visit) {
  for (const engine::Ops::OfSlot& of_slot : ops.slots()) {
    engine::for_each_op(of_slot.bytes, [&](const engine::Op& op, std::string_view) {
      visit(op.db, op.key);
      if (op.code == engine::OpCode::rename || op.code == engine::OpCode::copy) {
        visit(static_cast<uint8_t>(op.payload[0]), op.payload.substr(1));
      }
    });
  }
}

}  // namespace

LockChanges LockSpace::attempt(const LockAttempt& wanted, const LockSurroundings& around, uint64_t& elements) {
  LockChanges changes;
  changes.marks = wanted.watched;
  protocol::ReplyWriter writer(changes.reply, wanted.resp);
  for (const std::string& mark : wanted.watched) {
    if (is_unchanged(mark, around.now)) continue;
    writer.null_array();
    return changes;
  }
  Attempt attempt(around, bytes_ >= kLockBytesMax);
  engine::Undo undo;
  engine::Ops ops;
  std::string error;
  database_->record(&undo);
  try {
    if (wanted.transaction) writer.array(wanted.commands.size());
    for (const LockCommand& command : wanted.commands) {
      for (const auto& [db, key] : command.placed_keys()) {
        if (protocol::is_lock_key(key, around.prefixes)) attempt.touch(db, key);
      }
      engine::ExecContext context;
      std::string scratch;
      context.now = around.now;
      context.wall_ahead = around.wall - around.now;
      context.random = &around.random;
      context.db = command.db;
      context.reply_bytes_max =
          kLockTransactionReplyBytesMax - std::min(kLockTransactionReplyBytesMax, changes.reply.size());
      context.pacer = &attempt;
      context.scratch = &scratch;
      context.scripts = &attempt;
      context.script_bytes_max = kScriptBytesMax;
      database_->execute(*command.spec, command.args, context, writer, ops);
    }
  } catch (const TookTooLong&) {
    error = kTooLong;
  }
  database_->record(nullptr);
  if (error.empty() && changes.reply.size() > kLockTransactionReplyBytesMax) error = protocol::errors::kReplyTooLong;
  if (error.empty()) error = measure(ops, around.lock_count_max, changes);
  database_->roll_back(undo);
  elements = attempt.elements();
  if (!error.empty()) {
    changes = {};
    protocol::ReplyWriter(changes.reply, wanted.resp).error(error);
    return changes;
  }
  for_each_changed(ops, [&](uint8_t db, std::string_view key) { attempt.touch(db, key); });
  changes.marks.push_back(mark_of({attempt.touched().begin(), attempt.touched().end()}));
  for (const engine::Ops::OfSlot& of_slot : ops.slots()) {
    if (!of_slot.bytes.empty()) changes.ops.push_back({of_slot.slot, of_slot.bytes});
  }
  return changes;
}

// Finds out how much more the changed locks hold than before. Returns an error when that exceeds a limit.
std::string LockSpace::measure(const engine::Ops& ops, uint64_t lock_count_max, LockChanges& changes) const {
  std::set<Key> changed;
  for_each_changed(ops, [&](uint8_t db, std::string_view key) { changed.emplace(db, key); });
  std::string contents;
  engine::TextScratch scratch;
  for (const auto& [db, key] : changed) {
    const std::optional<engine::KeyView> held = value(db, key, scratch);
    if (!held) continue;
    const bool has_elements = held->type != engine::ValueType::string;
    contents.clear();
    if (has_elements) database_->copy_key(protocol::slot_of(key), key, db, contents);
    const uint64_t bytes = has_elements ? contents.size() : held->text.size();
    if (bytes > kLockValueBytesMax) return concat("ERR a lock may hold at most ", kLockValueBytesMax, " bytes");
    if (has_elements) changes.sizes.push_back({db, key, bytes});
    const Lock* before = find(db, key);
    if (before == nullptr) ++changes.added;
    const uint64_t had = before == nullptr ? 0 : before->value_bytes;
    changes.added_bytes += bytes - std::min(bytes, had) + (before == nullptr ? key.size() + kLockOverheadBytes : 0);
  }
  return refuse_more(changes.added, changes.added_bytes, lock_count_max);
}

std::optional<LockReply> LockSpace::carry_out(const LockChanges& changes, uint64_t lock_count_max, Status& fault) {
  const std::vector<Key> locks = locks_of(changes);
  if (std::any_of(locks.begin(), locks.end(), [&](const Key& key) { return is_pinned(key.first, key.second); })) {
    return std::nullopt;
  }
  for (const std::string& mark : changes.marks) {
    if (!unchanged(mark)) return std::nullopt;
  }
  if (!refuse_more(changes.added, changes.added_bytes, lock_count_max).empty()) return std::nullopt;
  fault = apply_changes(changes);
  if (!fault.ok()) return std::nullopt;
  return LockReply{changes.reply, 0, 0};
}

Status LockSpace::apply_changes(const LockChanges& changes) {
  engine::Ops ops;
  database_->note_time(now_);
  for (const LockChanges::OfSlot& of_slot : changes.ops) {
    if (Status applied = database_->apply(of_slot.slot, of_slot.ops); !applied.ok()) return applied;
    ops.bytes_of(of_slot.slot).append(of_slot.ops);
  }
  apply_ops(ops);
  for (const LockChanges::Size& size : changes.sizes) {
    const auto lock = locks_.find(std::pair(size.db, std::string_view(size.key)));
    if (lock == locks_.end()) continue;
    bytes_ += size.bytes;
    bytes_ -= std::exchange(lock->second.value_bytes, size.bytes);
  }
  return {};
}

}  // namespace chainring::coordinator
