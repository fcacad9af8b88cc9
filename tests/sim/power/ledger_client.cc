#include "tests/sim/power/ledger_client.h"

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr size_t kPaddingBytes = 4000;
// The slot of the first key has so many long values, so its copy takes several turns, and meets records.
constexpr uint64_t kPaddingKeys = 16;

}  // namespace

void LedgerClient::call() {
  const bool watches = task_ != Task::read && !watches_.empty() && random_.percent(50);
  watched_ = watches ? &watches_[random_.below(watches_.size())] : nullptr;
  if (watches) return send({"GET", watched_->key(random_.percent(50) ? 0 : random_.below(Ledger::kKeys))});
  if (task_ != Task::read) return write();
  set_up({"MULTI"});
  for (size_t index = 0; index < Ledger::kKeys; ++index) set_up({"GET", ledger_.key(index)});
  send({"EXEC"});
}

void LedgerClient::write() {
  const size_t first = random_.percent(30) ? 0 : random_.below(Ledger::kKeys);
  Ledger::Keys keys;
  keys.set(first);
  while (random_.percent(40)) keys.set(random_.below(Ledger::kKeys));
  const std::string entry = concat(ledger_.note_call(keys, world_time_), ",");
  if (keys.count() == 1 && random_.percent(25)) return send({"APPEND", ledger_.key(first), entry});
  set_up({"MULTI"});
  for (size_t index = 0; index < Ledger::kKeys; ++index) {
    if (keys[index]) set_up({"APPEND", ledger_.key(index), entry});
  }
  const std::string padding = concat(ledger_.key(first), ":", first == 0 ? random_.below(kPaddingKeys) : 0);
  if (task_ == Task::write) set_up({"SET", padding, entry + std::string(kPaddingBytes, '.')});
  send({"EXEC"});
}

void LedgerClient::take_reply(const protocol::ReplyValue& reply) {
  const auto is_error = [](const protocol::ReplyValue& one) { return one.kind == protocol::ReplyValue::Kind::error; };
  if (is_error(reply) || std::ranges::any_of(reply.items, is_error)) return ledger_.note_error(world_time_);
  if (watched_ != nullptr) return watched_->note_read(reply.text);
  if (task_ != Task::read) return ledger_.note_acknowledged(world_time_);
  for (const protocol::ReplyValue& value : reply.items) values_.emplace_back(value.text);
  stop_calling();
}

}  // namespace chainring::sim
