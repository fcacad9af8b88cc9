#include "engine/zset/handlers.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "engine/arguments.h"

namespace chainring::engine {
namespace {

// With more members than this it pays to sort them for finding one that is there twice.
constexpr size_t kComparedEachMax = 8;

bool names_one_twice(std::span<const ScoredMember> members) {
  if (members.size() <= kComparedEachMax) {
    for (size_t i = 1; i < members.size(); ++i) {
      for (size_t j = 0; j < i; ++j) {
        if (members[i].member == members[j].member) return true;
      }
    }
    return false;
  }
  std::vector<std::string_view> sorted;
  sorted.reserve(members.size());
  for (const ScoredMember& one : members) sorted.push_back(one.member);
  std::sort(sorted.begin(), sorted.end());
  return std::adjacent_find(sorted.begin(), sorted.end()) != sorted.end();
}

void write_scored(Call& call, std::string& payload, double score, std::string_view member) {
  ByteWriter{payload}(std::bit_cast<uint64_t>(score));
  call.append_with_length(payload, member);
}

// What ZADD does with one member.
struct Addition {
  enum class Kind { none, adds, changes, keeps, not_a_number };
  Kind kind;
  double score;

  [[nodiscard]] static Addition decide(const AddOptions& options, std::optional<double> old, double score) {
    if (!old) return {options.only_present ? Kind::none : Kind::adds, score};
    if (options.only_new) return {Kind::none, *old};
    if (options.increment) score += *old;
    if (std::isnan(score)) return {Kind::not_a_number, score};
    if ((options.only_less && score >= *old) || (options.only_greater && score <= *old)) return {Kind::none, *old};
    return {score == *old ? Kind::keeps : Kind::changes, score};
  }
};

}  // namespace

std::optional<Zset> zset_to_read(Call& call, size_t arg) {
  const Entry* entry = call.find_to_read(call.key(arg));
  if (!call.is_type_or_absent(entry, ValueType::zset)) return std::nullopt;
  return Zset(entry);
}

MembersReply::MembersReply(Call& call, uint64_t count, Scores scores, const Key* from)
    : call_(call), scores_(scores), begin_(call.reply.out().size()) {
  const uint64_t replies = scores == Scores::flat ? 2 * count : count;
  if (from == nullptr) {
    call.reply.array(replies);
    return;
  }
  call.reply.array(scores == Scores::flat ? 1 + replies : 2);
  call.reply.bulk(from->text);
  if (scores != Scores::flat) call.reply.array(replies);
}

void MembersReply::add(std::string_view member, double score) {
  if (too_long_) return call_.step();
  if (scores_ == Scores::pairs) call_.reply.array(2);
  call_.bulk(member);
  if (scores_ != Scores::none) call_.reply.number(score);
  too_long_ = call_.reply.out().size() - begin_ > call_.context.reply_bytes_max;
}

bool MembersReply::finish() {
  if (!too_long_) return true;
  call_.reply.out().resize(begin_);
  return refuse(call_, protocol::errors::kReplyTooLong);
}

void add_members(Call& call, const AddOptions& options, std::span<const ScoredMember> members) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::zset)) return;
  if (entry == nullptr && !options.only_present) {
    call.create(key, ValueType::zset);
    entry = call.store.find(key);
  }
  bool one_by_one = false;
  std::string& payload = call.scratch;
  payload.clear();
  const auto change = [&] {
    if (!payload.empty()) call.change(key, kZsetSet, payload);
    payload.clear();
  };
  int64_t added = 0;
  int64_t changed = 0;
  Addition last{Addition::Kind::none, 0};
  ElementsAhead ahead = Zset(entry).elements_ahead(call.store.context().hash_seed);
  auto next = [at = members.begin(), end = members.end()](std::string_view& member) mutable {
    if (at == end) return false;
    member = at++->member;
    return true;
  };
  for (size_t i = 0; i < members.size(); ++i) {
    if (i % kElementsPerPace == 0) {
      change();
      // An op has a member once, and a member's second score is judged by its first.
      one_by_one = names_one_twice(members.subspan(i, std::min(kElementsPerPace, members.size() - i)));
    }
    const auto& [score, member] = members[i];
    call.step(member.size());
    ahead.before_one(next);
    last = Addition::decide(options, Zset(entry).score(member), score);
    if (last.kind == Addition::Kind::not_a_number) {
      return call.reply.error("ERR resulting score is not a number (NaN)");
    }
    added += last.kind == Addition::Kind::adds;
    changed += last.kind == Addition::Kind::changes;
    if (last.kind == Addition::Kind::adds || last.kind == Addition::Kind::changes) {
      write_scored(call, payload, last.score, member);
    }
    if (one_by_one || payload.size() > kBytesPerPace) change();
  }
  change();
  if (!options.increment) return call.reply.integer(options.count_changed ? added + changed : added);
  last.kind == Addition::Kind::none ? call.reply.null() : call.reply.number(last.score);
}

void remove_ranks(Call& call, const Key& key, const Zset& zset, const Ranks& ranks) {
  constexpr uint64_t kNamedMax = 4;  // more members are removed as a range, whose record is short
  if (ranks.count == 0) return;
  if (ranks.count == zset.size()) return call.remove(key);
  call.expect_change(ranks.count, 0);
  std::string& payload = call.scratch;
  payload.clear();
  if (ranks.count <= kNamedMax) {
    zset.visit(ranks, false, [&](std::string_view member, double) { call.append_with_length(payload, member); });
    return call.change(key, kZsetRemove, payload);
  }
  for (uint64_t left = ranks.count; left > 0;) {
    const uint64_t count = std::min(left, kElementsPerPace);
    const Zset present(call.store.find(key));
    payload.clear();
    for (const uint64_t end : {ranks.first, ranks.first + count - 1}) {
      present.visit({end, 1}, false,
                    [&](std::string_view member, double score) { write_scored(call, payload, score, member); });
    }
    ByteWriter{payload}.varint(count);
    call.change(key, kZsetRemoveRange, payload);
    left -= count;
    if (left > 0) call.pace(count);
  }
}

void store_members(Call& call, const Key& key, NewZset& set) {
  const uint64_t size = set->size();
  if (size == 0) {
    if (call.find(key) != nullptr) call.remove(key);
  } else {
    call.expect_change(size, set->memory_bytes());
    call.put(key, ValueType::zset, make_zset_value(call.store.context(), set.release()), kNoDeadline);
  }
  call.reply.integer(static_cast<int64_t>(size));
}

}  // namespace chainring::engine
