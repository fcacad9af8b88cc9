// Sorted sets for commands, and for other folders that read or make them: a view of either encoding, the ops, and new
// values.
//
// Thread-safety: none.
#pragma once

#include <bit>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/keyspace/entry.h"
#include "engine/ops.h"
#include "engine/table/elements_ahead.h"
#include "engine/value.h"
#include "engine/zset/large_zset.h"
#include "engine/zset/packed_zset.h"
#include "engine/zset/zset_range.h"

namespace chainring::engine {

// The type's ops. Scores in payloads are the bits of a double as u64; members have their length before them.
// These members have these scores, whatever they had: (score, member) again and again, no member twice.
inline constexpr OpCode kZsetSet = element_op(ValueType::zset, 0);
// These members are absent: member again and again.
inline constexpr OpCode kZsetRemove = element_op(ValueType::zset, 1);
// No member stands between these two, which are absent too: score, member, score, member. Then a varint: how many
// went at the head, which only tells how long the op takes.
inline constexpr OpCode kZsetRemoveRange = element_op(ValueType::zset, 2);
// The set is small again, and is stored so. Only undoing needs it.
inline constexpr OpCode kZsetPack = element_op(ValueType::zset, 3);

// A view of a sorted set. Lifetime: until the value changes.
class Zset {
 public:
  Zset() = default;  // an empty set
  explicit Zset(const Value& value)
      : packed_(value.encoding == Encoding::listpack ? value.data : nullptr),
        large_(value.encoding == Encoding::listpack ? nullptr : static_cast<const LargeZset*>(value.data)) {}
  // nullptr: an empty set. REQUIRES: the entry has a sorted set.
  explicit Zset(const Entry* entry) : Zset(entry == nullptr ? Zset() : Zset(entry->value())) {}

  [[nodiscard]] uint64_t size() const;
  [[nodiscard]] std::optional<double> score(std::string_view member) const;
  struct Ranked {
    uint64_t rank;
    double score;
  };
  [[nodiscard]] std::optional<Ranked> rank(std::string_view member) const;

  [[nodiscard]] Ranks ranks(const ScoreRange& range) const;
  // With scores that are not all equal the answer may depend on the direction, as it does in Redis.
  [[nodiscard]] Ranks ranks(const LexRange& range, bool backwards = false) const;

  // Calls visit(member, score) for these members in order, or in the opposite order. Lifetime of a member: the call.
  template <class Visit>
  void visit(const Ranks& ranks, bool backwards, Visit&& visit) const {
    visit_while(ranks, backwards, [&visit](std::string_view member, double score) {
      visit(member, score);
      return true;
    });
  }
  // The same, until visit() returns false.
  template <class Visit>
  void visit_while(const Ranks& ranks, bool backwards, Visit&& visit) const;
  template <class Visit>
  void visit_all(Visit&& visit) const {
    this->visit({0, size()}, false, visit);
  }

  // Valid until the set has another encoding.
  [[nodiscard]] ElementsAhead<ZsetItem> elements_ahead(uint64_t hash_seed) const {
    return {large_ == nullptr ? nullptr : &large_->table(), hash_seed};
  }

  [[nodiscard]] const LargeZset* large() const { return large_; }  // nullptr for a small set

 private:
  void* packed_ = nullptr;
  const LargeZset* large_ = nullptr;
};

template <class Visit>
void Zset::visit_while(const Ranks& ranks, bool backwards, Visit&& visit) const {
  if (ranks.count == 0) return;
  ASSERT(ranks.first + ranks.count <= size(), "ranks of the set");
  const uint64_t first = backwards ? ranks.first + ranks.count - 1 : ranks.first;
  if (large_ != nullptr) {
    ScoreTree::Place place = large_->in_order().at(first);
    for (uint64_t left = ranks.count; left > 0; --left) {
      if (!visit(place.entry().item->key(), place.entry().score)) return;
      if (left > 1) backwards ? place.previous() : place.next();
    }
    return;
  }
  const PackedZset packed(packed_);
  IntegerText scratch;
  PackedZset::Position at = packed.at(first);
  for (uint64_t left = ranks.count; left > 0; --left) {
    if (!visit(packed.member(at, scratch), packed.score(at))) return;
    if (left > 1) at = backwards ? packed.previous(at) : packed.next(at);
  }
}

// Takes the set, and stores it as Redis would: small when the limits allow.
[[nodiscard]] Value make_zset_value(const ValueContext& context, std::unique_ptr<LargeZset> set);
// A value from a listpack that came from elsewhere, as Redis' format of dumps has it. `data` is nullptr when the bytes
// are no sorted set.
[[nodiscard]] Value make_zset_value(const ValueContext& context, std::string_view listpack);

}  // namespace chainring::engine
