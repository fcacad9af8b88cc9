// Strings as HyperLogLogs.
#include <algorithm>
#include <string>

#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/string/hyperloglog.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using Change = HyperLogLog::Change;

constexpr std::string_view kCorruptHyperLogLog = "INVALIDOBJ Corrupted HLL object detected";

// Whether the key has a HyperLogLog or is absent; the error when not.
bool is_hyperloglog_or_absent(Call& call, const Entry* entry) {
  if (!call.is_string_or_absent(entry)) return false;
  TextScratch scratch;
  if (entry == nullptr || HyperLogLog::looks_valid(entry->text(scratch))) return true;
  return refuse(call, "WRONGTYPE Key is not a valid HyperLogLog string value.");
}

// REQUIRES: a HyperLogLog, if it is there.
HyperLogLog hyperloglog_of(const Entry* entry) {
  TextScratch scratch;
  return entry == nullptr ? HyperLogLog() : HyperLogLog(std::string(entry->text(scratch)));
}

// Makes `text` the key's string. Of a long one only what has changed becomes part of the op.
void store_hyperloglog(Call& call, const Key& key, const Entry* entry, std::string_view text) {
  if (entry == nullptr) return call.set(key, text, kNoDeadline);
  TextScratch scratch;
  const std::string_view old = entry->text(scratch);
  if (text.size() < old.size() || old.size() <= kPackedBytesMax) return call.set(key, text, entry->deadline());
  const auto first = std::mismatch(old.begin(), old.end(), text.begin()).second;
  auto last = text.end();
  if (text.size() == old.size()) {
    while (last != first && last[-1] == old[static_cast<size_t>(last - text.begin()) - 1]) --last;
  }
  if (first == last) return;
  const auto offset = static_cast<size_t>(first - text.begin());
  call.overwrite(key, offset, text.substr(offset, static_cast<size_t>(last - first)));
}

void pfadd(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!is_hyperloglog_or_absent(call, entry)) return;
  HyperLogLog log = hyperloglog_of(entry);
  bool changed = entry == nullptr;
  for (const std::string_view element : call.args.subspan(2)) {
    call.step(element.size());
    const Change change = log.add(element, call.store.context().limits.hll_sparse_max_bytes);
    if (change == Change::corrupt) return call.reply.error(kCorruptHyperLogLog);
    changed = changed || change == Change::done;
  }
  call.reply.integer(changed);
  if (!changed) return;
  log.forget_cardinality();
  store_hyperloglog(call, key, entry, log.text());
}

// Raises the registers to those of the arguments' keys, from `first` on. `dense`: whether one of them is. Writes the
// error and returns false when one is no HyperLogLog.
bool merge_keys(Call& call, size_t first, HyperLogLog::Registers& registers, bool& dense) {
  for (size_t i = first; i < call.args.size(); ++i) {
    const Entry* entry = call.find_to_read(call.key(i));
    if (!is_hyperloglog_or_absent(call, entry)) return false;
    if (entry == nullptr) continue;
    TextScratch scratch;
    const std::string_view text = entry->text(scratch);
    call.step(sizeof registers);
    dense = dense || HyperLogLog::is_dense(text);
    if (!HyperLogLog::merge(text, registers)) return refuse(call, kCorruptHyperLogLog);
  }
  return true;
}

void pfcount(Call& call) {
  const Key key = call.key(1);
  const bool single = call.args.size() == 2;
  if (single) {
    const Entry* entry = call.find(key);
    TextScratch scratch;
    const bool has_text = entry != nullptr && entry->type() == ValueType::string;
    const std::string_view text = has_text ? entry->text(scratch) : std::string_view();
    if (HyperLogLog::looks_valid(text)) {
      if (const auto kept = HyperLogLog::kept_cardinality(text)) {
        static_cast<void>(call.find_to_read(key));
        return call.reply.integer(static_cast<int64_t>(*kept));
      }
    }
  }
  HyperLogLog::Registers registers{};
  bool dense = false;
  if (!merge_keys(call, 1, registers, dense)) return;
  const uint64_t cardinality = HyperLogLog::estimate(registers);
  call.reply.integer(static_cast<int64_t>(cardinality));
  const Entry* entry = call.store.find(key);
  if (!single || entry == nullptr || !call.context.may_keep_results) return;
  HyperLogLog log = hyperloglog_of(entry);
  log.keep_cardinality(cardinality);
  store_hyperloglog(call, key, entry, log.text());
}

void pfmerge(Call& call) {
  HyperLogLog::Registers registers{};
  bool dense = false;
  if (!merge_keys(call, 1, registers, dense)) return;
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  HyperLogLog log = hyperloglog_of(entry);
  bool valid = !dense || log.make_dense();
  for (size_t i = 0; i < registers.size() && valid; ++i) {
    if (registers[i] == 0) continue;
    valid = log.raise(i, registers[i], call.store.context().limits.hll_sparse_max_bytes) != Change::corrupt;
  }
  if (!valid) return call.reply.error(kCorruptHyperLogLog);
  log.forget_cardinality();
  call.reply.ok();
  store_hyperloglog(call, key, entry, log.text());
}

}  // namespace

void register_hyperloglog_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::pfadd, pfadd);
  dispatch.add(CommandId::pfcount, pfcount);
  dispatch.add(CommandId::pfmerge, pfmerge);
}

}  // namespace chainring::engine
