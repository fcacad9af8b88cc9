#include "tests/sim/power/ledger.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/slot.h"

namespace chainring::sim {
namespace {

// The nodes write the same mark at slightly different times, and know the time of keys only roughly.
constexpr Micros kMomentSkew = 100 * kMicrosPerMilli;

// A transaction whose decision is lost is rolled back in all its slots, also in those that stayed in memory.
std::optional<Micros> earliest_of(const std::vector<std::optional<Micros>>& moments, Ledger::Keys keys) {
  std::optional<Micros> earliest;
  for (size_t index = 0; index < moments.size(); ++index) {
    const std::optional<Micros> moment = moments[index];
    if (keys[index] && moment) earliest = std::min(earliest.value_or(kNever), *moment);
  }
  return earliest;
}

}  // namespace

std::string Ledger::key(size_t index) const {
  const std::string name = concat("ledger:", client_, ":", index);
  return has_tags_ ? concat('{', name, '}') : name;
}

size_t Ledger::note_call(Keys keys, Micros now) {
  writes_.push_back({keys, now});
  return writes_.size() - 1;
}

// The earlier writes in the value were acknowledged, or have had their own reads.
void Ledger::note_read(std::string_view value) {
  if (value.empty()) return;
  value.remove_suffix(1);
  writes_.at(parse_uint(value.substr(value.rfind(',') + 1)).value()).was_read = true;
}

Micros Ledger::longest_wait(Micros from) const {
  Micros longest = 0;
  for (const Write& write : writes_) {
    if (write.called >= from && write.acknowledged != kNever)
      longest = std::max(longest, write.acknowledged - write.called);
  }
  return longest;
}

// The keys in which each write is. Returns nothing when a key has a write twice, or one that was never sent to it.
std::optional<std::vector<Ledger::Keys>> Ledger::places_of_writes(const std::vector<std::string>& values) const {
  std::vector<Keys> places(writes_.size());
  for (size_t index = 0; index < kKeys; ++index) {
    for (std::string_view rest = values.at(index); !rest.empty();) {
      const size_t end = rest.find(',');
      const auto number = end == std::string_view::npos ? std::nullopt : parse_uint(rest.substr(0, end));
      if (!number || *number >= writes_.size() || !writes_[*number].keys[index] || places[*number][index])
        return std::nullopt;
      places[*number].set(index);
      rest.remove_prefix(end + 1);
    }
  }
  return places;
}

std::string Ledger::judge_part(const Write& write, size_t key, bool is_there, std::optional<Micros> moment,
                               const Rollback& rollback) {
  if (is_there) {
    if (write.lost[key]) return "was lost before, and has come back";
    if (moment && rollback.ends_at_moment && write.called > *moment + kMomentSkew)
      return concat("is there, although the start names the moment ", *moment);
    return {};
  }
  if (write.lost[key]) return {};
  if (write.loaded[key] && !rollback.is_older) return "had survived a crash, and is missing now";
  if (rollback.loses_nothing && write.was_read) return "is missing, although a client has read it";
  if (write.acknowledged == kNever) return {};
  if (rollback.loses_nothing) return "is missing, although it was acknowledged with appendfsync always";
  if (!moment) return "is missing, although none of its slots came from a log";
  if (write.acknowledged < *moment - kMomentSkew)
    return concat("is missing, although the start names the moment ", *moment);
  if (write.acknowledged < rollback.kept_before && !rollback.is_older)
    return concat("is missing, although all writes before ", rollback.kept_before, " have to survive");
  return {};
}

std::string Ledger::judge(const std::vector<std::string>& values, const Rollback& rollback) {
  const std::optional<std::vector<Keys>> places = places_of_writes(values);
  if (!places) return concat("a key of ledger ", client_, " has a write twice, or one that was never sent to it");
  std::vector<std::optional<Micros>> moments;
  Keys from_logs;
  for (size_t index = 0; index < kKeys; ++index)
    from_logs[index] = moments.emplace_back(rollback.moment_of(protocol::slot_of(key(index)))).has_value();

  std::optional<size_t> first_undone;
  for (size_t number = 0; number < writes_.size(); ++number) {
    Write& write = writes_[number];
    const Keys there = (*places)[number], missing = write.keys & ~there;
    const auto violation = [&](const auto&... what) {
      return concat("write ", number, " of ledger ", client_, ", sent at ", write.called, " and acknowledged at ",
                    write.acknowledged, ", ", what...);
    };
    const std::optional<Micros> moment = earliest_of(moments, write.keys);
    for (size_t index = 0; index < kKeys; ++index) {
      if (!write.keys[index]) continue;
      const std::string wrong = judge_part(write, index, there[index], moment, rollback);
      if (!wrong.empty()) return violation("in slot ", protocol::slot_of(key(index)), " ", wrong);
    }
    const bool is_half = there.any() && missing.any();
    const bool may_be_half =
        write.is_torn || (!rollback.is_of_all && !rollback.loses_nothing && (write.keys & from_logs).any());
    if (is_half && !may_be_half) return violation("is there by half");
    if (rollback.is_of_all && first_undone && there.any())
      return violation("has survived without write ", *first_undone);
    write.is_torn = is_half;
    write.was_read = write.was_read && missing.none();
    // A router that has outlived the crash may have sent the write after the start.
    write.loaded = (write.loaded | (rollback.is_of_all ? from_logs : Keys())) & there;
    if (write.acknowledged == kNever || (missing & ~write.lost).none()) continue;
    write.lost = missing;
    ++undone_;
    if (!first_undone) first_undone = number;
  }
  return {};
}

}  // namespace chainring::sim
