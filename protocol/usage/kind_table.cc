#include "protocol/usage/kind_table.h"

#include <algorithm>
#include <span>

#include "protocol/usage/key_kinds.h"

namespace chainring::protocol {
namespace {

bool separates_in_kind(char byte) { return byte != '*' && is_separator(byte); }

// Walks the kinds as a tree. Each step down is a word or a wildcard, with the separators before it.
class KindFolder {
 public:
  struct Cursor {
    NamedCounts* kind;
    std::string_view step = {};
  };
  using Branch = std::span<Cursor>;

  KindFolder(const NamedCounts::Counts& total, size_t parts) : total_(total), parts_(parts) {}

  // REQUIRES: the names are equal before `at`.
  void fold(Branch all, size_t at) const {
    if (all.size() < 2 || at >= kKindBytesMax) return;
    std::vector<Branch> branches = split(all, at);
    const auto rare = std::ranges::count_if(branches, [this](Branch branch) { return is_rare(branch); });
    std::vector<std::pair<Branch, size_t>> folded;  // with the number of bytes that stay of the step
    for (const Branch branch : branches) {
      const std::string_view step = step_of(branch);
      if (is_low_number(step, branches)) {
        folded.emplace_back(branch, step.size() - 1);
      } else if (static_cast<size_t>(rare) >= parts_ / 4 && is_rare(branch)) {
        folded.emplace_back(branch, std::ranges::find_if_not(step, separates_in_kind) - step.begin());
      }
    }
    for (const auto& [branch, kept] : folded) {
      for (const Cursor& one : branch) one.kind->name.replace(at + kept, one.step.size() - kept, "*");
    }
    if (!folded.empty()) branches = split(all, at);
    for (const Branch branch : branches) fold(branch, at + step_of(branch).size());
  }

 private:
  static std::string_view step_of(Branch branch) { return branch.front().step; }

  // The branches are ordered by their steps. Names that end at `at` are in none.
  static std::vector<Branch> split(Branch all, size_t at) {
    for (Cursor& one : all) {
      const std::string_view rest = std::string_view(one.kind->name).substr(at);
      one.step = {rest.begin(),
                  std::find_if(std::ranges::find_if_not(rest, separates_in_kind), rest.end(), separates_in_kind)};
    }
    std::ranges::sort(all, {}, &Cursor::step);
    std::vector<Branch> branches;
    for (size_t begin = 0, end = 0; begin < all.size(); begin = end) {
      while (end < all.size() && all[end].step == all[begin].step) ++end;
      if (!all[begin].step.empty()) branches.push_back(all.subspan(begin, end - begin));
    }
    return branches;
  }

  // By itself, tenant7 looks like oauth2. Beside tenant*, it has an id.
  static bool is_low_number(std::string_view step, const std::vector<Branch>& branches) {
    if (step.back() < '0' || step.back() > '9') return false;
    std::string numbered(step);
    numbered.back() = '*';
    return std::ranges::binary_search(branches, std::string_view(numbered), {}, step_of);
  }

  [[nodiscard]] bool is_rare(Branch branch) const {
    NamedCounts::Counts sum = {};
    for (const Cursor& one : branch) add_counts(sum, one.kind->counts);
    return std::ranges::equal(sum, total_, [this](uint64_t own, uint64_t all) { return own <= all / parts_; });
  }

  NamedCounts::Counts total_;
  size_t parts_;
};

// As in parts_of_name(), ids without a colon between them are one id.
void join_wildcards(std::string& kind) {
  for (size_t star = kind.find('*'); star != std::string::npos;) {
    size_t next = star + 1;
    while (next < kind.size() && kind[next] != ':' && separates_in_kind(kind[next])) ++next;
    if (next < kind.size() && kind[next] == '*') kind.erase(star, std::exchange(next, star) - star);
    star = kind.find('*', next);
  }
}

// Adds up the entries of equal name. The result is ordered by name.
CountList merge_kinds(CountList kinds) {
  std::ranges::sort(kinds, {}, &NamedCounts::name);
  CountList merged;
  for (const NamedCounts& one : kinds) {
    if (merged.empty() || merged.back().name != one.name) merged.push_back(NamedCounts::of(one.name, 0, {}));
    add_counts(merged.back().counts, one.counts);
  }
  return merged;
}

}  // namespace

CountList fold_kinds(CountList kinds, size_t parts) {
  std::vector<KindFolder::Cursor> cursors;
  for (NamedCounts& one : kinds) cursors.push_back({&one});
  KindFolder(total_counts(kinds), parts).fold(cursors, 0);
  for (NamedCounts& one : kinds) join_wildcards(one.name);
  return merge_kinds(std::move(kinds));
}

void KindTable::add_key(std::string_view key, const NamedCounts::Counts& counts) { add_kind(kind_of_key(key), counts); }

void KindTable::add(const CountList& kinds) {
  for (const NamedCounts& one : kinds) add_kind(one.name, one.counts);
}

void KindTable::add_kind(std::string kind, const NamedCounts::Counts& counts) {
  add_counts(kinds_[std::move(kind)], counts);
  if (kinds_.size() < kKindsMax) return;
  const CountList fewer = list();
  kinds_.clear();
  add(fewer);
}

CountList KindTable::list() const {
  CountList kinds;
  for (const auto& [name, counts] : kinds_) kinds.push_back(NamedCounts::of(name, 0, counts));
  for (const size_t parts : {256U, 64U, 16U}) {
    kinds = fold_kinds(std::move(kinds), parts);
    if (kinds.size() <= kListedMax) return kinds;
  }
  const NamedCounts::Counts total = total_counts(kinds);
  std::ranges::stable_sort(kinds, std::greater(), [&](const NamedCounts& one) {
    double shares = 0;
    for (size_t i = 0; i < total.size(); ++i)
      shares += static_cast<double>(one.counts[i]) / (static_cast<double>(total[i]) + 1);
    return shares;
  });
  for (NamedCounts& light : std::span(kinds).subspan(kListedMax - 1)) light.name.clear();
  return merge_kinds(std::move(kinds));
}

}  // namespace chainring::protocol
