// Strings: reading and writing them whole or in part.
#include <algorithm>
#include <optional>
#include <vector>

#include "base/text.h"
#include "engine/dispatch.h"
#include "engine/string/comparison.h"
#include "engine/string/lcs.h"
#include "engine/string/set_options.h"
#include "protocol/split_reply.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using Condition = SetOptions::Condition;
using Lifetime = SetOptions::Lifetime;

// REQUIRES: a string or nullptr.
// [sent-from-storage]
[[gnu::noinline]] void reply_long_text(Call& call, const Entry& entry, std::string_view text) {
  std::shared_ptr<const OfferedMemory> loan = call.reply.lent() != nullptr ? entry.lend_text() : nullptr;
  if (loan == nullptr) return call.bulk(text);
  call.reply.lent()->add(call.reply.out(), text, std::move(loan));
  call.step();
}

void reply_text(Call& call, const Entry* entry) {
  if (entry == nullptr) return call.reply.null();
  TextScratch scratch;
  const std::string_view text = entry->text(scratch);
  text.size() > kUnsharedBytesMax ? reply_long_text(call, *entry, text) : call.bulk(text);
}

bool has_text(const Entry& entry, std::string_view text) {
  TextScratch scratch;
  return entry.type() == ValueType::string && entry.text(scratch) == text;
}

[[gnu::flatten]] void get(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find_to_read(key);
  if (!call.is_string_or_absent(entry)) return;
  reply_text(call, entry);
  if (entry != nullptr && entry->encoding() == Encoding::compressed) call.store.reshaper().after_reading(key);
}

void mget(Call& call) {
  std::vector<const Entry*> entries;
  entries.reserve(call.args.size() - 1);
  protocol::ReplySize size(call.context.reply_bytes_max);
  for (size_t i = 1; i < call.args.size(); ++i) {
    const Entry* entry = call.find_to_read(call.key(i));
    const bool is_string = entry != nullptr && entry->type() == ValueType::string;
    entries.push_back(is_string ? entry : nullptr);
    size.add_bulk(is_string ? entry->text_size() : 0);
  }
  if (!size.fits()) return call.reply.error(protocol::errors::kReplyTooLong);
  call.reply.array(entries.size());
  bool any_compressed = false;
  for (const Entry* entry : entries) {
    reply_text(call, entry);
    any_compressed = any_compressed || (entry != nullptr && entry->encoding() == Encoding::compressed);
  }
  for (size_t i = 1; i < call.args.size() && any_compressed; ++i, call.step())
    call.store.reshaper().after_reading(call.key(i));
}

void getdel(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find_to_read(key);
  if (!call.is_string_or_absent(entry)) return;
  reply_text(call, entry);
  if (entry != nullptr) call.remove(key);
}

void getset(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find_to_read(key);
  if (!call.is_string_or_absent(entry)) return;
  reply_text(call, entry);
  call.set(key, call.args[2], kNoDeadline);
}

void getex(Call& call) {
  const auto options = parse_set_options(call, 2);
  if (!options) return;
  const Key key = call.key(1);
  const Entry* entry = call.find_to_read(key);
  if (!call.is_string_or_absent(entry)) return;
  if (entry == nullptr) return call.reply.null();
  std::optional<Millis> deadline;
  if (options->lifetime == Lifetime::until) {
    deadline = to_deadline(call, options->expire);
    if (!deadline) return;
  }
  reply_text(call, entry);
  if (deadline) {
    call.set_deadline(key, *deadline);
  } else if (options->lifetime == Lifetime::persist && entry->has_deadline()) {
    call.set_deadline(key, kNoDeadline);
  }
}

bool condition_holds(Condition condition, const Entry* entry) {
  return condition == Condition::none || (condition == Condition::absent) == (entry == nullptr);
}

// Whether the key holds this text, and the text is as long as the random values of lock libraries.
bool holds_token(const Entry& entry, std::string_view text) {
  constexpr size_t kTokenBytesMin = 16, kTokenBytesMax = 64;
  return text.size() >= kTokenBytesMin && text.size() <= kTokenBytesMax && entry.type() == ValueType::string &&
         has_text(entry, text);
}

// A plain SET needs the old value only to count and announce its expiry, which cannot be due unless its table says so.
const Entry* find_replaced(Call& call, const Key& key, const SetOptions& options) {
  if (options.get) return call.find_to_read(key);
  if (options.condition == Condition::none && !options.comparison && options.lifetime != Lifetime::keep) {
    const Keyspace* const keys = call.store.keyspace(key.slot, key.db);
    if (keys == nullptr || keys->deadlines.earliest() > call.context.expiry_time()) return nullptr;
  }
  return call.find(key);
}

void set(Call& call) {
  const auto options = parse_set_options(call, 3);
  if (!options) return;
  std::optional<Millis> deadline = kNoDeadline;
  if (options->lifetime == Lifetime::until) deadline = to_deadline(call, options->expire);
  if (!deadline) return;
  const Key key = call.key(1);
  const Entry* entry = find_replaced(call, key, *options);
  if ((options->get || options->comparison) && !call.is_string_or_absent(entry)) return;
  bool holds = condition_holds(options->condition, entry);
  if (holds && options->comparison) {
    const std::optional<bool> compared = compare_string(call, entry, *options->comparison);
    if (!compared) return;
    holds = *compared;
  }
  if (options->get) {
    reply_text(call, entry);
  } else if (!holds) {
    call.reply.null();
  } else {
    call.reply.ok();
  }
  const bool acquires = options->condition == Condition::absent;
  if (!holds) {
    const bool is_repeated =
        acquires && entry != nullptr && *deadline != kNoDeadline && holds_token(*entry, call.args[2]);
    if (is_repeated) ++call.statistics.repeated_acquires;
    return;
  }
  if (options->lifetime == Lifetime::keep && entry != nullptr) deadline = entry->deadline();
  call.set(key, call.args[2], *deadline);
  if (acquires) call.protect(key);
}

void setnx(Call& call) {
  const Key key = call.key(1);
  const bool absent = call.find(key) == nullptr;
  if (absent) {
    call.set(key, call.args[2], kNoDeadline);
    call.protect(key);
  }
  call.reply.integer(absent);
}

void set_for(Call& call, int64_t unit_ms) {
  const auto deadline = to_deadline(call, {call.args[2], unit_ms});
  if (!deadline) return;
  call.set(call.key(1), call.args[3], *deadline);
  call.reply.ok();
}
void setex(Call& call) { set_for(call, kMillisPerSecond); }
void psetex(Call& call) { set_for(call, 1); }

// Whether the arguments are pairs; the error when they are not.
bool are_pairs(Call& call) {
  if (call.args.size() % 2 == 1) return true;
  call.reply.error(protocol::errors::wrong_arity(call.command.name));
  return false;
}

void set_pairs(Call& call) {
  for (size_t i = 1; i + 1 < call.args.size(); i += 2) call.set(call.key(i), call.args[i + 1], kNoDeadline);
}

void mset(Call& call) {
  if (!are_pairs(call)) return;
  set_pairs(call);
  call.reply.ok();
}

void msetnx(Call& call) {
  if (!are_pairs(call)) return;
  for (size_t i = 1; i < call.args.size(); i += 2) {
    if (call.find(call.key(i)) != nullptr) return call.reply.integer(0);
  }
  set_pairs(call);
  call.reply.integer(1);
}

// The position after the pairs of MSETEX. Writes the error and returns 0 if their number is wrong.
size_t end_of_counted_pairs(Call& call) {
  const int64_t count = parse_int(call.args[1]).value_or(0);
  if (count < 1 || count > INT32_MAX) {
    call.reply.error("ERR invalid numkeys value");
    return 0;
  }
  const size_t end = 2 + 2 * static_cast<size_t>(count);
  if (end <= call.args.size()) return end;
  call.reply.error("ERR wrong number of key-value pairs");
  return 0;
}

void msetex(Call& call) {
  const size_t end = end_of_counted_pairs(call);
  if (end == 0) return;
  const auto options = parse_set_options(call, end);
  if (!options) return;
  std::optional<Millis> deadline = kNoDeadline;
  if (options->lifetime == Lifetime::until) deadline = to_deadline(call, options->expire);
  if (!deadline) return;
  for (size_t i = 2; i < end && options->condition != Condition::none; i += 2) {
    if (!condition_holds(options->condition, call.find(call.key(i)))) return call.reply.integer(0);
  }
  for (size_t i = 2; i < end; i += 2) {
    const Key key = call.key(i);
    const Entry* entry = call.find(key);
    const bool keeps = options->lifetime == Lifetime::keep && entry != nullptr;
    call.set(key, call.args[i + 1], keeps ? entry->deadline() : *deadline);
    if (options->condition == Condition::absent) call.protect(key);
  }
  call.reply.integer(1);
}

void delete_if(Call& call, const Comparison& comparison) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (entry == nullptr) return call.reply.integer(0);
  if (!call.is_string_or_absent(entry)) return;
  const std::optional<bool> holds = compare_string(call, entry, comparison);
  if (!holds) return;
  if (*holds) call.remove(key);
  call.reply.integer(*holds);
}

void delifeq(Call& call) { delete_if(call, {.operand = call.args[2]}); }

void delex(Call& call) {
  const bool has_condition = call.args.size() == 4;
  if (!has_condition && call.args.size() != 2)
    return call.reply.error(protocol::errors::wrong_arity(call.command.name));
  if (const auto comparison = parse_comparison(call, 2)) return delete_if(call, *comparison);
  const Key key = call.key(1);
  if (call.find(key) == nullptr) return call.reply.integer(0);
  if (has_condition) return call.reply.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  call.remove(key);
  call.reply.integer(1);
}

void string_digest(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_string_or_absent(entry)) return;
  if (entry == nullptr) return call.reply.null();
  call.reply.bulk(digest_of_string(call, *entry));
}

void strlen(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_string_or_absent(entry)) return;
  call.reply.integer(entry == nullptr ? 0 : static_cast<int64_t>(entry->text_size()));
}

void append(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_string_or_absent(entry)) return;
  const std::string_view text = call.args[2];
  if (entry == nullptr) {
    call.set(key, text, kNoDeadline);
    return call.reply.integer(static_cast<int64_t>(text.size()));
  }
  const size_t size = entry->text_size();
  if (size + text.size() > kStringBytesMax) return call.reply.error(kStringTooLong);
  call.overwrite(key, size, text);
  call.reply.integer(static_cast<int64_t>(size + text.size()));
}

void setrange(Call& call) {
  int64_t offset = 0;
  if (!call.integer(2, offset)) return;
  if (offset < 0) return call.reply.error("ERR offset is out of range");
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_string_or_absent(entry)) return;
  const std::string_view text = call.args[3];
  const size_t size = entry == nullptr ? 0 : entry->text_size();
  if (text.empty()) return call.reply.integer(static_cast<int64_t>(size));
  const uint64_t end = static_cast<uint64_t>(offset) + text.size();
  if (end > kStringBytesMax) return call.reply.error(kStringTooLong);
  if (entry == nullptr) call.set(key, {}, kNoDeadline);
  call.overwrite(key, static_cast<size_t>(offset), text);
  call.reply.integer(static_cast<int64_t>(std::max<uint64_t>(size, end)));
}

void getrange(Call& call) {
  int64_t start = 0;
  int64_t end = 0;
  if (!call.integer(2, start) || !call.integer(3, end)) return;
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_string_or_absent(entry)) return;
  if (entry == nullptr) return call.reply.bulk({});
  const auto size = static_cast<int64_t>(entry->text_size());
  if (size == 0 || (start < 0 && end < 0 && start > end)) return call.reply.bulk({});
  if (start < 0) start = std::max<int64_t>(start + size, 0);
  if (end < 0) end = std::max<int64_t>(end + size, 0);
  end = std::min(end, size - 1);
  if (start > end) return call.reply.bulk({});
  TextScratch scratch;
  call.bulk(entry->text_part(static_cast<size_t>(start), static_cast<size_t>(end - start + 1), scratch));
  if (entry->encoding() == Encoding::compressed) call.store.reshaper().after_reading(call.key(1));
}

struct LcsOptions {
  bool length = false;
  bool ranges = false;
  bool match_lengths = false;
  int64_t match_length_min = 0;
};

bool parse_lcs_options(Call& call, LcsOptions& options) {
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (call.option(i, "idx")) {
      options.ranges = true;
    } else if (call.option(i, "len")) {
      options.length = true;
    } else if (call.option(i, "withmatchlen")) {
      options.match_lengths = true;
    } else if (call.option(i, "minmatchlen") && i + 1 < call.args.size()) {
      if (!call.integer(++i, options.match_length_min)) return false;
    } else {
      call.reply.error(protocol::errors::kSyntax);
      return false;
    }
  }
  if (options.ranges && options.length) {
    call.reply.error("ERR If you want both the length and indexes, please just use IDX.");
    return false;
  }
  return true;
}

void reply_ranges(Call& call, const Lcs& lcs, const LcsOptions& options) {
  std::vector<Lcs::Match> matches = lcs.matches;
  std::erase_if(matches, [&](const Lcs::Match& match) { return match.size < options.match_length_min; });
  const auto range = [&](uint32_t first, uint32_t size) {
    call.reply.array(2);
    call.reply.integer(first);
    call.reply.integer(int64_t{first} + size - 1);
  };
  call.reply.map(2);
  call.reply.bulk("matches");
  call.reply.array(matches.size());
  for (const Lcs::Match& match : matches) {
    call.reply.array(options.match_lengths ? 3 : 2);
    range(match.in_first, match.size);
    range(match.in_second, match.size);
    if (options.match_lengths) call.reply.integer(match.size);
  }
  call.reply.bulk("len");
  call.reply.integer(lcs.length);
}

void lcs(Call& call) {
  const Entry* first = call.find_to_read(call.key(1));
  const Entry* second = call.find_to_read(call.key(2));
  for (const Entry* entry : {first, second}) {
    if (entry != nullptr && entry->type() != ValueType::string) {
      return call.reply.error("ERR The specified keys must contain string values");
    }
  }
  LcsOptions options;
  if (!parse_lcs_options(call, options)) return;
  TextScratch scratch[2];
  const std::string_view a = first == nullptr ? std::string_view() : first->text(scratch[0]);
  const std::string_view b = second == nullptr ? std::string_view() : second->text(scratch[1]);
  if (!lcs_fits(a.size(), b.size())) {
    return call.reply.error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  if (options.length) return call.reply.integer(lcs_length(a, b, call.context.pacer));
  const Lcs result = longest_common_subsequence(a, b, call.context.pacer);
  if (options.ranges) return reply_ranges(call, result, options);
  call.reply.bulk(result.text);
}

}  // namespace

void register_string_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::append, append);
  dispatch.add(CommandId::delex, delex);
  dispatch.add(CommandId::delifeq, delifeq);
  dispatch.add(CommandId::digest, string_digest);
  dispatch.add(CommandId::get, get);
  dispatch.add(CommandId::getdel, getdel);
  dispatch.add(CommandId::getex, getex);
  dispatch.add(CommandId::getrange, getrange);
  dispatch.add(CommandId::getset, getset);
  dispatch.add(CommandId::lcs, lcs);
  dispatch.add(CommandId::mget, mget);
  dispatch.add(CommandId::mset, mset);
  dispatch.add(CommandId::msetex, msetex);
  dispatch.add(CommandId::msetnx, msetnx);
  dispatch.add(CommandId::psetex, psetex);
  dispatch.add(CommandId::set, set);
  dispatch.add(CommandId::setex, setex);
  dispatch.add(CommandId::setnx, setnx);
  dispatch.add(CommandId::setrange, setrange);
  dispatch.add(CommandId::strlen, strlen);
  dispatch.add(CommandId::substr, getrange);
}

}  // namespace chainring::engine
