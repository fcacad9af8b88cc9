// Sorted sets: taking the members with the least or the greatest scores, and drawing some by chance.
#include <algorithm>
#include <unordered_set>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/keyspace/many_elements.h"
#include "engine/zset/handlers.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using Scores = MembersReply::Scores;

enum class Extreme { min, max };

// Writes the members, with the key when `names_key`, and removes them.
void pop(Call& call, const Key& key, const Zset& zset, Extreme extreme, uint64_t count, Scores scores,
         bool names_key = false) {
  const bool backwards = extreme == Extreme::max;
  const Ranks popped{backwards ? zset.size() - count : 0, count};
  MembersReply reply(call, count, scores, names_key ? &key : nullptr);
  zset.visit(popped, backwards, [&](std::string_view member, double score) { reply.add(member, score); });
  if (reply.finish()) remove_ranks(call, key, zset, popped);
}

void pop_some(Call& call, Extreme extreme) {
  if (call.args.size() > 3) return call.reply.error(protocol::errors::kSyntax);
  const bool counts = call.args.size() == 3;
  uint64_t count = 1;
  if (counts && !parse_pop_count(call, count)) return;
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::zset)) return;
  if (entry == nullptr || count == 0) return call.reply.array(0);
  const Zset zset(entry);
  pop(call, key, zset, extreme, std::min(zset.size(), count), counts ? MembersReply::with_scores(call) : Scores::flat);
}
void zpopmin(Call& call) { pop_some(call, Extreme::min); }
void zpopmax(Call& call) { pop_some(call, Extreme::max); }

// Takes members from the first key that has a sorted set. Returns false when none has.
bool pop_first(Call& call, const PopQuery& query, Scores scores) {
  for (size_t i = 0; i < query.keys; ++i) {
    const Key key = call.key(query.first_key + i);
    const Entry* entry = call.find(key);
    if (!call.is_type_or_absent(entry, ValueType::zset)) return true;
    if (entry == nullptr) continue;
    const Zset zset(entry);
    pop(call, key, zset, query.from_back ? Extreme::max : Extreme::min, std::min(zset.size(), query.count), scores,
        true);
    return true;
  }
  return false;
}

void zmpop(Call& call) {
  PopQuery query;
  if (query.parse(call, 1, "min", "max") && !pop_first(call, query, Scores::pairs)) call.reply.null_array();
}

void bzmpop(Call& call) {
  PopQuery query;
  if (!query.parse(call, 2, "min", "max") || !check_timeout(call, 1)) return;
  if (!pop_first(call, query, Scores::pairs)) call.reply.null_array();
}

void pop_or_wait_for_member(Call& call, Extreme extreme) {
  if (!check_timeout(call, call.args.size() - 1)) return;
  const PopQuery query{.first_key = 1, .keys = call.args.size() - 2, .from_back = extreme == Extreme::max};
  if (!pop_first(call, query, Scores::flat)) call.reply.null_array();
}
void bzpopmin(Call& call) { pop_or_wait_for_member(call, Extreme::min); }
void bzpopmax(Call& call) { pop_or_wait_for_member(call, Extreme::max); }

// Writes `count` different members. Few are drawn one by one. Of many each one that is passed is taken with the chance
// that the right number comes together (selection sampling: Knuth, The Art of Computer Programming 2, 3.4.2, S).
void reply_different(Call& call, const Zset& zset, uint64_t count, Scores scores) {
  constexpr uint64_t kDrawnOneOf = 4;
  Random& random = *call.context.random;
  const uint64_t size = zset.size();
  MembersReply reply(call, count, scores);
  const auto add = [&](std::string_view member, double score) { reply.add(member, score); };
  if (count < std::min(size / kDrawnOneOf, kDrawnOneByOneMax)) {
    std::unordered_set<uint64_t> drawn;
    while (drawn.size() < count) {
      const uint64_t rank = random.below(size);
      if (drawn.insert(rank).second) zset.visit({rank, 1}, false, add);
    }
  } else {
    uint64_t passed = 0;
    uint64_t taken = 0;
    zset.visit_all([&](std::string_view member, double score) {
      call.step();
      const bool takes = random.below(size - passed++) < count - taken;
      if (takes) add(member, score);
      taken += takes;
    });
  }
  static_cast<void>(reply.finish());
}

void reply_drawn(Call& call, const Zset& zset, uint64_t count, Scores scores) {
  MembersReply reply(call, count, scores);
  for (; count > 0 && !reply.too_long(); --count) {
    zset.visit({call.context.random->below(zset.size()), 1}, false,
               [&](std::string_view member, double score) { reply.add(member, score); });
  }
  static_cast<void>(reply.finish());
}

void zrandmember(Call& call) {
  const size_t args = call.args.size();
  int64_t count = 1;
  if (args > 2) {
    if (!parse_draws(call, 2, count)) return;
    if (args > 4 || (args == 4 && !call.option(3, "withscores"))) return call.reply.error(protocol::errors::kSyntax);
    if (args == 4 && (count < -INT64_MAX / 2 || count > INT64_MAX / 2)) {
      return call.reply.error("ERR value is out of range");
    }
  }
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  const uint64_t size = zset->size();
  if (args == 2) {
    if (size == 0) return call.reply.null();
    return zset->visit({call.context.random->below(size), 1}, false,
                       [&](std::string_view member, double) { call.bulk(member); });
  }
  if (size == 0 || count == 0) return call.reply.array(0);
  const Scores scores = args == 4 ? MembersReply::with_scores(call) : Scores::none;
  if (count < 0) return reply_drawn(call, *zset, static_cast<uint64_t>(-count), scores);
  reply_different(call, *zset, std::min(size, static_cast<uint64_t>(count)), scores);
}

}  // namespace

void register_zset_pop_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::bzmpop, bzmpop);
  dispatch.add(CommandId::bzpopmax, bzpopmax);
  dispatch.add(CommandId::bzpopmin, bzpopmin);
  dispatch.add(CommandId::zmpop, zmpop);
  dispatch.add(CommandId::zpopmax, zpopmax);
  dispatch.add(CommandId::zpopmin, zpopmin);
  dispatch.add(CommandId::zrandmember, zrandmember);
}

}  // namespace chainring::engine
