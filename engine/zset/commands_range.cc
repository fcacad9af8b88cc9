// Sorted sets: members by their rank, by their score, and by their bytes.
#include <algorithm>

#include "engine/arguments.h"
#include "engine/zset/handlers.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

enum class By { any, rank, score, lex };          // any: an option says so
enum class Order { any, ascending, descending };  // the same

constexpr std::string_view kNoScoreRange = "ERR min or max is not a float";
constexpr std::string_view kNoLexRange = "ERR min or max not valid string range item";

// What one of the commands asks for. Two arguments are the ends of the range.
struct Query {
  By by = By::any;
  Order order = Order::any;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;  // none
  int64_t first = 0;   // of ranks
  int64_t last = 0;
  ScoreRange scores = {};
  LexRange lex = {};

  [[nodiscard]] bool parse_ends(Call& call, size_t min, size_t max);
  [[nodiscard]] bool parse_options(Call& call, size_t first_option, bool stores);
  [[nodiscard]] Ranks find(const Zset& zset) const;

 private:
  [[nodiscard]] Ranks find_ranks(uint64_t size) const;
};

bool Query::parse_ends(Call& call, size_t min, size_t max) {
  if (by == By::rank) return call.integer(min, first) && call.integer(max, last);
  if (by == By::score) {
    const auto range = ScoreRange::parse(call.args[min], call.args[max]);
    range ? void(scores = *range) : call.reply.error(kNoScoreRange);
    return range.has_value();
  }
  const auto range = LexRange::parse(call.args[min], call.args[max]);
  range ? void(lex = *range) : call.reply.error(kNoLexRange);
  return range.has_value();
}

bool Query::parse_options(Call& call, size_t first_option, bool stores) {
  for (size_t i = first_option; i < call.args.size(); ++i) {
    if (!stores && call.option(i, "withscores")) {
      with_scores = true;
    } else if (call.option(i, "limit") && i + 2 < call.args.size()) {
      if (!call.integer(i + 1, offset) || !call.integer(i + 2, limit)) return false;
      i += 2;
    } else if (order == Order::any && call.option(i, "rev")) {
      order = Order::descending;
    } else if (by == By::any && call.option(i, "bylex")) {
      by = By::lex;
    } else if (by == By::any && call.option(i, "byscore")) {
      by = By::score;
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  if (by == By::any) by = By::rank;
  if (limit != -1 && by == By::rank) {
    return refuse(call, "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (with_scores && by == By::lex) {
    return refuse(call, "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return true;
}

Ranks Query::find_ranks(uint64_t size) const {
  const auto count = static_cast<int64_t>(size);
  const int64_t begin = std::max<int64_t>(first < 0 ? first + count : first, 0);
  const int64_t end = std::min(last < 0 ? last + count : last, count - 1);
  if (begin > end) return {};
  const Ranks found{static_cast<uint64_t>(begin), static_cast<uint64_t>(end - begin + 1)};
  return order == Order::descending ? Ranks{size - found.first - found.count, found.count} : found;
}

Ranks Query::find(const Zset& zset) const {
  if (by == By::rank) return find_ranks(zset.size());
  const bool backwards = order == Order::descending;
  Ranks found = by == By::score ? zset.ranks(scores) : zset.ranks(lex, backwards);
  // As in Redis a negative offset leaves nothing, and a negative limit leaves all.
  const uint64_t skipped = offset < 0 ? found.count : std::min(found.count, static_cast<uint64_t>(offset));
  const uint64_t left = found.count - skipped;
  const uint64_t count = limit < 0 ? left : std::min(left, static_cast<uint64_t>(limit));
  found.first += backwards ? left - count : skipped;
  found.count = count;
  return found;
}

// ZRANGE and its older forms; with `stores` ZRANGESTORE, whose first key gets the members.
void range(Call& call, By by, Order order, bool stores = false) {
  Query query{.by = by, .order = order};
  const size_t key = stores ? 2 : 1;
  if (!query.parse_options(call, key + 3, stores)) return;
  // The range of scores or bytes has its greater end first when it is read backwards.
  const bool swaps = query.order == Order::descending && query.by != By::rank;
  if (!query.parse_ends(call, key + (swaps ? 2 : 1), key + (swaps ? 1 : 2))) return;
  const auto zset = zset_to_read(call, key);
  if (!zset) return;
  const Ranks found = query.find(*zset);
  const bool backwards = query.order == Order::descending;
  if (stores) {
    NewZset members(call.store);
    zset->visit(found, false, [&](std::string_view member, double score) {
      call.step();
      members->set(member, score);
    });
    return store_members(call, call.key(1), members);
  }
  MembersReply reply(call, found.count,
                     query.with_scores ? MembersReply::with_scores(call) : MembersReply::Scores::none);
  zset->visit(found, backwards, [&](std::string_view member, double score) { reply.add(member, score); });
  static_cast<void>(reply.finish());
}

void zrange(Call& call) { range(call, By::any, Order::any); }
void zrangestore(Call& call) { range(call, By::any, Order::any, true); }
void zrevrange(Call& call) { range(call, By::rank, Order::descending); }
void zrangebyscore(Call& call) { range(call, By::score, Order::ascending); }
void zrevrangebyscore(Call& call) { range(call, By::score, Order::descending); }
void zrangebylex(Call& call) { range(call, By::lex, Order::ascending); }
void zrevrangebylex(Call& call) { range(call, By::lex, Order::descending); }

void count_members(Call& call, By by) {
  Query query{.by = by};
  if (!query.parse_ends(call, 2, 3)) return;
  if (const auto zset = zset_to_read(call, 1)) call.reply.integer(static_cast<int64_t>(query.find(*zset).count));
}
void zcount(Call& call) { count_members(call, By::score); }
void zlexcount(Call& call) { count_members(call, By::lex); }

void remove_members(Call& call, By by) {
  Query query{.by = by};
  if (!query.parse_ends(call, 2, 3)) return;
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::zset)) return;
  const Zset zset(entry);
  const Ranks found = query.find(zset);
  remove_ranks(call, key, zset, found);
  call.reply.integer(static_cast<int64_t>(found.count));
}
void zremrangebyrank(Call& call) { remove_members(call, By::rank); }
void zremrangebyscore(Call& call) { remove_members(call, By::score); }
void zremrangebylex(Call& call) { remove_members(call, By::lex); }

}  // namespace

void register_zset_range_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::zcount, zcount);
  dispatch.add(CommandId::zlexcount, zlexcount);
  dispatch.add(CommandId::zrange, zrange);
  dispatch.add(CommandId::zrangebylex, zrangebylex);
  dispatch.add(CommandId::zrangebyscore, zrangebyscore);
  dispatch.add(CommandId::zrangestore, zrangestore);
  dispatch.add(CommandId::zremrangebylex, zremrangebylex);
  dispatch.add(CommandId::zremrangebyrank, zremrangebyrank);
  dispatch.add(CommandId::zremrangebyscore, zremrangebyscore);
  dispatch.add(CommandId::zrevrange, zrevrange);
  dispatch.add(CommandId::zrevrangebylex, zrevrangebylex);
  dispatch.add(CommandId::zrevrangebyscore, zrevrangebyscore);
}

}  // namespace chainring::engine
