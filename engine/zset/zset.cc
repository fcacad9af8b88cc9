#include "engine/zset/zset.h"

namespace chainring::engine {

uint64_t Zset::size() const {
  if (large_ != nullptr) return large_->size();
  return packed_ == nullptr ? 0 : PackedZset(packed_).size();
}

std::optional<double> Zset::score(std::string_view member) const {
  if (large_ != nullptr) {
    const ZsetItem* item = large_->find(member);
    return item == nullptr ? std::nullopt : std::optional(item->score());
  }
  if (packed_ == nullptr) return std::nullopt;
  const PackedZset packed(packed_);
  const PackedZset::Position at = packed.find(member);
  return at == PackedZset::kEnd ? std::nullopt : std::optional(packed.score(at));
}

std::optional<Zset::Ranked> Zset::rank(std::string_view member) const {
  if (large_ != nullptr) {
    const ZsetItem* item = large_->find(member);
    if (item == nullptr) return std::nullopt;
    return Ranked{large_->in_order().rank(item), item->score()};
  }
  if (packed_ == nullptr) return std::nullopt;
  const PackedZset packed(packed_);
  const PackedZset::Position found = packed.find(member);
  if (found == PackedZset::kEnd) return std::nullopt;
  uint64_t rank = 0;
  for (PackedZset::Position at = packed.at(0); at != found; at = packed.next(at)) ++rank;
  return Ranked{rank, packed.score(found)};
}

Ranks Zset::ranks(const ScoreRange& range) const {
  const auto between = [](uint64_t first, uint64_t end) { return Ranks{first, end > first ? end - first : 0}; };
  if (large_ != nullptr) {
    const ScoreTree& tree = large_->in_order();
    return between(tree.count_while([&](const ScoreTree::Entry& entry) { return !range.begins_by(entry.score); }),
                   tree.count_while([&](const ScoreTree::Entry& entry) { return range.lasts_to(entry.score); }));
  }
  uint64_t first = 0;
  uint64_t end = 0;
  visit_while({0, size()}, false, [&](std::string_view, double score) {
    if (!range.lasts_to(score)) return false;
    first += !range.begins_by(score);
    ++end;
    return true;
  });
  return between(first, end);
}

Ranks Zset::ranks(const LexRange& range, bool backwards) const {
  if (range.is_empty()) return {};
  if (large_ != nullptr) {
    const ScoreTree& tree = large_->in_order();
    const uint64_t first =
        tree.count_while([&](const ScoreTree::Entry& entry) { return !range.begins_by(entry.item->key()); });
    const uint64_t end =
        tree.count_while([&](const ScoreTree::Entry& entry) { return range.lasts_to(entry.item->key()); });
    return {first, end > first ? end - first : 0};
  }
  // A range begins at the first member that stands on the right side of one end, and goes on to the first that stands
  // on the wrong side of the other.
  const uint64_t size = this->size();
  uint64_t passed = 0;
  uint64_t count = 0;
  bool ended = false;
  bool reaches_first = false;  // whether the outermost members let the range have anything at all
  bool reaches_last = false;
  uint64_t index = 0;
  visit({0, size}, backwards, [&](std::string_view member, double) {
    const bool is_first = index == (backwards ? size - 1 : 0);
    const bool is_last = index == (backwards ? 0 : size - 1);
    if (is_first) reaches_first = range.lasts_to(member);
    if (is_last) reaches_last = range.begins_by(member);
    ++index;
    if (ended) return;
    const bool is_inside = backwards ? range.lasts_to(member) : range.begins_by(member);
    const bool is_before_end = backwards ? range.begins_by(member) : range.lasts_to(member);
    if (count == 0 && !is_inside) {
      ++passed;
    } else if (is_before_end) {
      ++count;
    } else {
      ended = true;
    }
  });
  if (!reaches_first || !reaches_last) return {};
  return {backwards ? size - passed - count : passed, count};
}

}  // namespace chainring::engine
