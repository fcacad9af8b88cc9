#include "protocol/channels/pattern_trials.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/channels/listened.h"
#include "protocol/channels/pattern_index.h"
#include "protocol/glob.h"

namespace chainring::protocol {
namespace {

constexpr uint64_t kTrialSteps = 48;  // for fetching a pattern, for parsing it, and for sorting a match

}  // namespace

PatternTrials::PatternTrials(std::string_view channel, size_t candidates, PatternLimits limits)
    : channel_(channel), limits_(limits) {
  limits_.steps_max += 2 * linear_steps_max(channel.size());
  share_ = std::max(limits_.steps_max / 2 / (candidates + 1), kTrialSteps);
  if (candidates <= PatternIndex::kUnindexedMax) return;
  spans_.assign(256, {SIZE_MAX, 0});
  for (size_t at = 0; at < channel.size(); ++at) {
    auto& [first, end] = spans_[static_cast<uint8_t>(channel[at])];
    first = std::min(first, at);
    end = at + 1;
  }
}

void PatternTrials::add(const Candidate& candidate) {
  if (found_.steps >= limits_.steps_max) return give_up(candidate.pattern);
  if (!decide(candidate, share_).has_value()) costly_.push_back(candidate);
}

PatternMatches PatternTrials::finish() {
  for (const Candidate& candidate : costly_) {
    if (found_.steps >= limits_.steps_max || !decide(candidate, limits_.steps_max - found_.steps).has_value())
      give_up(candidate.pattern);
  }
  std::ranges::sort(found_.matching, {}, &Listened::name);
  return std::move(found_);
}

void PatternTrials::give_up(Listened* pattern) {
  found_.has_undecided = true;
  if (limits_.lists_undecided) found_.undecided.push_back(pattern);
}

std::optional<bool> PatternTrials::decide(const Candidate& candidate, uint64_t steps_max) {
  const std::string_view pattern = candidate.pattern->name();
  found_.steps += kTrialSteps;
  std::optional<bool> matches;
  if (candidate.pattern->has_only_stars()) {
    matches = match_stars(candidate, found_.steps + steps_max);
  } else if (pattern.size() < steps_max) {
    Glob glob(pattern);
    steps_max = std::min(steps_max, pattern.size() + linear_steps_max(channel_.size()));
    const bool has_matched = glob.matches(channel_, steps_max);
    if (has_matched || glob.steps() < steps_max) matches = has_matched;
    found_.steps += kTrialSteps + glob.steps();
  }
  if (matches.value_or(false)) {
    found_.matching.push_back(candidate.pattern);
    found_.steps += kTrialSteps;
  }
  return matches;
}

// Each text between two stars takes its first possible place, which leaves the most room for the later ones.
std::optional<bool> PatternTrials::match_stars(const Candidate& candidate, uint64_t steps_max) {
  constexpr uint64_t kLiteralSteps = 4;
  const std::string_view pattern = candidate.pattern->name();
  if (found_.steps + pattern.size() / 8 > steps_max) return std::nullopt;
  found_.steps += pattern.size() / 8;
  const size_t first_star = pattern.find('*'), last_star = pattern.rfind('*');
  if (first_star == std::string_view::npos) return pattern == channel_;
  const std::string_view suffix = pattern.substr(last_star + 1);
  if (first_star + suffix.size() > channel_.size()) return false;
  if (!channel_.starts_with(pattern.substr(0, first_star)) || !channel_.ends_with(suffix)) return false;
  const std::string_view text = channel_.substr(0, channel_.size() - suffix.size());
  size_t from = first_star;
  for (size_t begin = first_star + 1, end = 0; begin < last_star; begin = end + 1) {
    end = pattern.find('*', begin);
    found_.steps += kLiteralSteps;
    if (found_.steps > steps_max) return std::nullopt;
    if (end == begin) continue;
    if (const auto& window = candidate.window; window && window->offset >= begin && window->offset < end) {
      if (window->last < from) return false;
      from = std::max(from, window->first - std::min(window->first, window->offset - begin));
    }
    const std::optional<size_t> at = search(text, from, pattern.substr(begin, end - begin), steps_max);
    if (!at) return std::nullopt;
    if (*at == std::string_view::npos) return false;
    from = *at + (end - begin);
  }
  return true;
}

std::optional<size_t> PatternTrials::search(std::string_view text, size_t from, std::string_view literal,
                                            uint64_t steps_max) {
  if (!spans_.empty()) {
    from = std::max(from, spans_[static_cast<uint8_t>(literal.front())][0]);
    text = text.substr(0, spans_[static_cast<uint8_t>(literal.back())][1]);
  }
  if (from >= text.size()) return std::string_view::npos;
  const size_t bytes_per_step = literal.size() == 1 ? 32 : 2;
  const std::string_view part = text.substr(from, literal.size() + (steps_max - found_.steps) * bytes_per_step);
  // Unlike string_view::find(), memmem() takes linear time for every literal.
  const auto* const at = static_cast<const char*>(memmem(part.data(), part.size(), literal.data(), literal.size()));
  found_.steps += (at == nullptr ? part.size() : static_cast<size_t>(at - part.data())) / bytes_per_step;
  if (at != nullptr) return static_cast<size_t>(at - text.data());
  return from + part.size() == text.size() ? std::optional(std::string_view::npos) : std::nullopt;
}

}  // namespace chainring::protocol
