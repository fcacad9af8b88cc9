// Strings as HyperLogLogs.
#include <algorithm>
#include <optional>
#include <vector>

#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/string/combination.h"
#include "engine/string/hyperloglog.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using Change = HyperLogLog::Change;

constexpr std::string_view kCorruptHyperLogLog = "INVALIDOBJ Corrupted HLL object detected";

// The text of a key's HyperLogLog, which is empty for an absent key. Writes the error if the key holds anything else.
std::optional<std::string_view> hyperloglog_text(Call& call, const Entry* entry, TextScratch& scratch) {
  if (entry == nullptr) return std::string_view();
  if (!call.is_string_or_absent(entry)) return std::nullopt;
  const std::string_view text = entry->text(scratch);
  if (HyperLogLog::looks_valid(text)) return text;
  call.reply.error("WRONGTYPE Key is not a valid HyperLogLog string value.");
  return std::nullopt;
}

// Replaces the key's string `old` by `text`. Of a long one, only the blocks that have changed become ops.
void store_hyperloglog(Call& call, const Key& key, const Entry* entry, std::string_view old, std::string_view text) {
  if (entry == nullptr) return call.set(key, text, kNoDeadline);
  if (text.size() < old.size() || old.size() <= kPackedBytesMax) return call.set(key, text, entry->deadline());
  constexpr size_t kBlockBytes = 128;
  struct Range {
    size_t begin;
    size_t end;
  };
  std::vector<Range> ranges;  // all are found first, because a write may free `old`
  for (size_t at = 0; at < text.size(); at += kBlockBytes) {
    if (at < old.size() && old.substr(at, kBlockBytes) == text.substr(at, kBlockBytes)) continue;
    // Each op repeats the key, so a shorter gap is cheaper to write again.
    if (ranges.empty() || at - ranges.back().end > key.text.size()) ranges.push_back({at, at});
    ranges.back().end = at + kBlockBytes;
  }
  for (const auto [begin, end] : ranges) call.overwrite(key, begin, text.substr(begin, end - begin));
}

void pfadd(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  TextScratch scratch;
  const std::optional<std::string_view> old = hyperloglog_text(call, entry, scratch);
  if (!old) return;
  HyperLogLog log(*old);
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
  store_hyperloglog(call, key, entry, *old, log.text());
}

// Raises the registers to those of all keys. `dense`: whether one of them is. Writes the error and returns false when
// one is no HyperLogLog.
bool merge_keys(Call& call, Registers& registers, bool& dense) {
  for (size_t i = 1; i < call.args.size(); ++i) {
    TextScratch scratch;
    const std::optional<std::string_view> text = hyperloglog_text(call, call.find_to_read(call.key(i)), scratch);
    if (!text) return false;
    if (text->empty()) continue;
    call.step(sizeof registers);
    dense = dense || HyperLogLog::is_dense(*text);
    if (!HyperLogLog::merge(*text, registers)) return refuse(call, kCorruptHyperLogLog);
  }
  return true;
}

// Most reads may not change the value, so they leave the count in its memo.
void count_one_key(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find_to_read(key);
  if (entry == nullptr) return call.reply.integer(0);
  TextScratch scratch;
  const std::optional<std::string_view> text = hyperloglog_text(call, entry, scratch);
  if (!text) return;
  if (const auto kept = HyperLogLog::kept_cardinality(*text)) return call.reply.integer(static_cast<int64_t>(*kept));
  call.step(text->size());  // also with a memo, because memos depend on addresses and pacing must not
  std::optional<uint64_t> cardinality = entry->memo();
  if (!cardinality) cardinality = HyperLogLog::estimate(*text);
  if (!cardinality) return call.reply.error(kCorruptHyperLogLog);
  call.reply.integer(static_cast<int64_t>(*cardinality));
  if (!call.context.may_keep_results) return entry->set_memo(*cardinality);
  HyperLogLog log(*text);
  log.keep_cardinality(*cardinality);
  store_hyperloglog(call, key, entry, *text, log.text());
}

void pfcount(Call& call) {
  if (call.args.size() == 2) return count_one_key(call);
  Registers registers{};
  bool dense = false;
  if (merge_keys(call, registers, dense)) call.reply.integer(static_cast<int64_t>(HyperLogLog::estimate(registers)));
}

bool merge_everywhere(Call& call, const Entry* entry, size_t size) {
  std::vector<Key> keys;
  for (size_t i = 1; i < call.args.size(); ++i, call.step()) keys.push_back(call.key(i));
  return combine_everywhere(call, std::nullopt, keys, keys[0], size,
                            entry == nullptr ? kNoDeadline : entry->deadline());
}

void pfmerge(Call& call) {
  Registers registers{};
  bool dense = false;
  if (!merge_keys(call, registers, dense)) return;
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  TextScratch scratch;
  const std::string_view old = entry == nullptr ? std::string_view() : entry->text(scratch);
  HyperLogLog log(old);
  if (dense) log.make_dense(registers);
  for (size_t i = 0; i < registers.size() && !dense; ++i) {
    if (registers[i] == 0) continue;
    const Change change = log.raise(i, registers[i], call.store.context().limits.hll_sparse_max_bytes);
    if (change == Change::corrupt) return call.reply.error(kCorruptHyperLogLog);
  }
  log.forget_cardinality();
  call.reply.ok();
  const std::string_view text = log.text();
  if (dense && old.size() <= text.size() && old != text && merge_everywhere(call, entry, text.size())) return;
  store_hyperloglog(call, key, entry, old, text);
}

}  // namespace

void register_hyperloglog_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::pfadd, pfadd);
  dispatch.add(CommandId::pfcount, pfcount);
  dispatch.add(CommandId::pfmerge, pfmerge);
}

}  // namespace chainring::engine
