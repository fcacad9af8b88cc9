#include "node/serve/script_keys.h"

#include <algorithm>
#include <utility>

#include "protocol/lock_keys.h"
#include "protocol/resp.h"

namespace chainring::node {
namespace {

constexpr size_t kSearchedMax = 16;                  // so few are looked through
constexpr size_t kKeysMax = 65'536;                  // of more keys a record names none
constexpr size_t kCalledBytesMax = size_t{1} << 20;  // of the commands that are told
constexpr size_t kAroundWordBytes = 32;
constexpr std::string_view kOtherSlot =
    "ERR Script attempted to access keys that do not hash to the same slot; all that it did was undone";
constexpr std::string_view kLockAmongOthers =
    "ERR Script attempted to access a lock together with other keys; all that it did was undone";

}  // namespace

void ScriptKeys::begin(const Surroundings& surroundings, Slot slot, std::vector<uint64_t> declared, bool anywhere,
                       bool out_of_memory) {
  around_ = surroundings;
  slot_ = slot;
  hashes_ = std::move(declared);
  known_.clear();
  wanted_.reset();
  lacking_.clear();
  lacking_bytes_ = 0;
  gathered_ = false;
  anywhere_ = anywhere;
  whole_slot_ = hashes_.empty() && !anywhere;
  unsettled_ = false;
  out_of_memory_ = out_of_memory;
  note_calls(false, false);
}

void ScriptKeys::note_calls(bool reads, bool all) {
  notes_reads_ = reads;
  notes_calls_ = all;
  read_all_ = false;
  read_.clear();
  read_bytes_ = 0;
  called_.clear();
  called_bytes_ = 0;
}

// Of too many commands, or too long ones, who watches misses some.
void ScriptKeys::calls(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db) {
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + kAroundWordBytes;
  if (notes_calls_ && called_bytes_ + bytes <= kCalledBytesMax) {
    Called called{db, {}};
    protocol::append_request(called.request, args);
    called_bytes_ += bytes;
    called_.push_back(std::move(called));
  }
  if (!notes_reads_ || read_all_ || (command.flags & protocol::kReadonly) == 0) return;
  std::vector<size_t> positions;
  protocol::key_positions(command, args, positions);
  for (const size_t position : positions) {
    if (read_.emplace(args[position]).second) read_bytes_ += args[position].size();
  }
  read_all_ = read_.size() > kKeysMax || read_bytes_ > kLackingBytesMax;
  if (read_all_) read_.clear();
}

bool ScriptKeys::ran(protocol::ScriptRan& ran) const {
  ran.read_all = read_all_;
  ran.read.assign(read_.begin(), read_.end());
  for (const Called& called : called_) ran.calls.push_back({called.db, called.request});
  return notes_reads_ || !called_.empty();
}

void ScriptKeys::begin_gathered(const Surroundings& surroundings, std::vector<uint64_t> gathered, bool out_of_memory) {
  begin(surroundings, 0, {}, false, out_of_memory);
  known_.insert(gathered.begin(), gathered.end());
  gathered_ = true;
}

Status ScriptKeys::admit(std::string_view key, uint8_t /*db*/) {
  if (gathered_) {
    const uint64_t hash = around_.database->hash_of(key);
    if (known_.contains(hash)) return {};
    const bool is_guess = !lacking_.empty();
    const bool noted = !(is_guess && protocol::is_lock_key(key, *around_.lock_prefixes)) && note_lacking(key);
    if (noted) known_.insert(hash);
    return noted ? Status() : Status(ErrorCode::unavailable, std::string(kOtherSlot));
  }
  if (protocol::is_lock_key(key, *around_.lock_prefixes))
    return Status(ErrorCode::invalid_argument, std::string(kLockAmongOthers));
  if (around_.placement->would_move(key)) {
    unsettled_ = true;
    return Status(ErrorCode::unavailable, std::string(kOtherSlot));
  }
  const Slot slot = around_.placement->slot_of(key);
  if (slot == slot_) {
    const uint64_t hash = around_.database->hash_of(key);
    const bool declared = std::find(hashes_.begin(), hashes_.end(), hash) != hashes_.end();
    if (!declared && around_.locks != nullptr && !around_.locks->is_free(slot, {&hash, 1}, KeyLocks::Use::write)) {
      unsettled_ = true;
      return Status(ErrorCode::unavailable, std::string(kOtherSlot));
    }
    note(hash);
    return {};
  }
  static_cast<void>(note_lacking(key));
  if (anywhere_ && hashes_.empty() && !whole_slot_) wanted_ = slot;
  return Status(ErrorCode::invalid_argument, std::string(kOtherSlot));
}

bool ScriptKeys::note_lacking(std::string_view key) {
  if (lacking_.size() >= kLackingMax || lacking_bytes_ + key.size() > kLackingBytesMax) return false;
  lacking_bytes_ += key.size();
  lacking_.emplace_back(key);
  return true;
}

void ScriptKeys::note(uint64_t hash) {
  if (whole_slot_) return;
  if (hashes_.size() <= kSearchedMax) {
    if (std::find(hashes_.begin(), hashes_.end(), hash) == hashes_.end()) hashes_.push_back(hash);
    return;
  }
  if (known_.empty()) known_.insert(hashes_.begin(), hashes_.end());
  if (known_.insert(hash).second) hashes_.push_back(hash);
  whole_slot_ = hashes_.size() > kKeysMax;
  if (whole_slot_) hashes_.clear();
}

}  // namespace chainring::node
