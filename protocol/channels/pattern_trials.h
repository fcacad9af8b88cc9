// Tries patterns on one channel, and divides a limited number of steps among them [patterns-indexed].
//
// Each pattern first gets an equal share of half of the steps. Those that need more then get what is left, one after
// the other. So costly patterns do not keep a cheap one from being decided.
//
// Pure. Thread-safety: none; one owner. Lifetime: the channel and the patterns outlive it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "protocol/channels/listened.h"
#include "protocol/channels/pattern_index.h"

namespace chainring::protocol {

class PatternTrials {
 public:
  // The literal bytes at `offset` of the pattern occur in the channel at most between these two positions.
  struct Window {
    size_t offset = 0;
    size_t first = 0;
    size_t last = SIZE_MAX;
  };
  struct Candidate {
    Listened* pattern = nullptr;
    std::optional<Window> window;
  };

  // `candidates`: how many calls of add() follow.
  PatternTrials(std::string_view channel, size_t candidates, PatternLimits limits);

  void add(const Candidate& candidate);
  // Whether further calls of add() would change nothing.
  [[nodiscard]] bool is_over() const { return found_.has_undecided && !limits_.lists_undecided; }
  [[nodiscard]] PatternMatches finish();

 private:
  // These return nullopt when they would need more than `steps_max`.
  [[nodiscard]] std::optional<bool> decide(const Candidate& candidate, uint64_t steps_max);
  [[nodiscard]] std::optional<bool> match_stars(const Candidate& candidate, uint64_t steps_max);
  // The first position of the literal in the text from `from` on, or npos.
  [[nodiscard]] std::optional<size_t> search(std::string_view text, size_t from, std::string_view literal,
                                             uint64_t steps_max);
  void give_up(Listened* pattern);

  const std::string_view channel_;
  PatternLimits limits_;
  uint64_t share_ = 0;
  // For many candidates: the first position of each byte in the channel, and the one behind its last.
  std::vector<std::array<size_t, 2>> spans_;
  std::vector<Candidate> costly_;
  PatternMatches found_;
};

}  // namespace chainring::protocol
