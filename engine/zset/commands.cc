// Sorted sets: members and their scores.
#include <algorithm>
#include <vector>

#include "base/text.h"
#include "engine/zset/handlers.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// Reads the options before the first score. Returns its position, and 0 with the error written when they are wrong.
size_t parse_add_options(Call& call, AddOptions& options) {
  size_t at = 2;
  for (; at < call.args.size(); ++at) {
    if (call.option(at, "nx")) {
      options.only_new = true;
    } else if (call.option(at, "xx")) {
      options.only_present = true;
    } else if (call.option(at, "ch")) {
      options.count_changed = true;
    } else if (call.option(at, "incr")) {
      options.increment = true;
    } else if (call.option(at, "gt")) {
      options.only_greater = true;
    } else if (call.option(at, "lt")) {
      options.only_less = true;
    } else {
      break;
    }
  }
  const size_t left = call.args.size() - at;
  if (left == 0 || left % 2 != 0) {
    call.reply.error(protocol::errors::kSyntax);
  } else if (options.only_new && options.only_present) {
    call.reply.error("ERR XX and NX options at the same time are not compatible");
  } else if (options.only_new + options.only_greater + options.only_less > 1) {
    call.reply.error("ERR GT, LT, and/or NX options at the same time are not compatible");
  } else if (options.increment && left > 2) {
    call.reply.error("ERR INCR option supports a single increment-element pair");
  } else {
    return at;
  }
  return 0;
}

void add(Call& call, AddOptions options) {
  const size_t first = parse_add_options(call, options);
  if (first == 0) return;
  const auto read = [&](size_t at, ScoredMember& one) {
    const auto score = parse_score(call.args[at]);
    if (score) one = {*score, call.args[at + 1]};
    return score.has_value();
  };
  if (call.args.size() - first == 2) {  // most often
    ScoredMember one{};
    return read(first, one) ? add_members(call, options, {&one, 1}) : call.reply.error(protocol::errors::kNotFloat);
  }
  std::vector<ScoredMember> members;
  members.reserve((call.args.size() - first) / 2);
  for (size_t at = first; at < call.args.size(); at += 2) {
    call.step();
    if (!read(at, members.emplace_back())) return call.reply.error(protocol::errors::kNotFloat);
  }
  add_members(call, options, members);
}

void zadd(Call& call) { add(call, {}); }
void zincrby(Call& call) { add(call, {.increment = true}); }

void zrem(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::zset)) return;
  if (entry == nullptr) return call.reply.integer(0);
  std::string& payload = call.scratch;
  ElementsAhead ahead = Zset(entry).elements_ahead(call.store.context().hash_seed);
  auto next = [at = call.args.begin() + 2, end = call.args.end()](std::string_view& member) mutable {
    if (at == end) return false;
    member = *at++;
    return true;
  };
  for (const std::string_view member : call.args.subspan(2)) {
    call.step(member.size());
    ahead.before_one(next);
    if (Zset(entry).score(member)) call.append_with_length(payload, member);
  }
  const uint64_t size = entry->elements();
  if (payload.empty()) return call.reply.integer(0);
  call.change(key, kZsetRemove, payload);
  call.reply.integer(static_cast<int64_t>(size - entry->elements()));
  call.remove_if_empty(key);
}

void zcard(Call& call) {
  if (const auto zset = zset_to_read(call, 1)) call.reply.integer(static_cast<int64_t>(zset->size()));
}

void reply_score(Call& call, const std::optional<double>& score) {
  score ? call.reply.number(*score) : call.reply.null();
}

void zscore(Call& call) {
  if (const auto zset = zset_to_read(call, 1)) reply_score(call, zset->score(call.args[2]));
}

void zmscore(Call& call) {
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  call.reply.array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    call.step(member.size());
    reply_score(call, zset->score(member));
  }
}

void reply_rank(Call& call, bool reverse) {
  if (call.args.size() > 4) return call.reply.error(protocol::errors::wrong_arity(call.command.name));
  const bool with_score = call.args.size() == 4;
  if (with_score && !call.option(3, "withscore")) return call.reply.error(protocol::errors::kSyntax);
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  const auto found = zset->rank(call.args[2]);
  if (!found) return with_score ? call.reply.null_array() : call.reply.null();
  if (with_score) call.reply.array(2);
  call.reply.integer(static_cast<int64_t>(reverse ? zset->size() - 1 - found->rank : found->rank));
  if (with_score) call.reply.number(found->score);
}
void zrank(Call& call) { reply_rank(call, false); }
void zrevrank(Call& call) { reply_rank(call, true); }

}  // namespace

void register_zset_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::zadd, zadd);
  dispatch.add(CommandId::zcard, zcard);
  dispatch.add(CommandId::zincrby, zincrby);
  dispatch.add(CommandId::zmscore, zmscore);
  dispatch.add(CommandId::zrank, zrank);
  dispatch.add(CommandId::zrem, zrem);
  dispatch.add(CommandId::zrevrank, zrevrank);
  dispatch.add(CommandId::zscore, zscore);
  register_zset_range_commands(dispatch);
  register_zset_pop_commands(dispatch);
  register_zset_combine_commands(dispatch);
  register_zset_scan_commands(dispatch);
}

}  // namespace chainring::engine
