// Patterns as Redis matches them in KEYS, SCAN, CONFIG GET and COMMAND LIST: * ? [abc] [^a-z], and \ before a character
// that is meant literally.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace chainring::protocol {

enum class GlobCase { exact, ignored };  // ignored: of ASCII letters

// The steps that a match over so many bytes may take if it must not hold up the event loop [short-turns]. Only a
// pattern with a long text between two stars needs more, and only for a text of more than 256 bytes.
[[nodiscard]] constexpr uint64_t linear_steps_max(size_t bytes) { return 16384 + 8 * uint64_t{bytes}; }

// A pattern that is matched against many texts. It is parsed once, and only as far as the longest text so far may need.
// So matching a class costs one step however long the class is, and a parsed pattern takes little more memory than the
// longest text.
//
// A match takes about |text| steps. A hostile pattern takes at most |text| squared steps, whatever the pattern's
// length. No recursion. Thread-safety: none; one owner. Lifetime: the pattern's text outlives the Glob.
class Glob {
 public:
  explicit Glob(std::string_view pattern, GlobCase letter_case = GlobCase::exact)
      : unparsed_(pattern), case_(letter_case) {}

  // Gives up after `steps_max` steps and then returns false.
  [[nodiscard]] bool matches(std::string_view text, uint64_t steps_max = UINT64_MAX);
  // The cost of the last match: characters compared plus bytes of the pattern parsed for it.
  [[nodiscard]] uint64_t steps() const { return steps_; }
  // Removes the plain characters at the front of the pattern and the element behind them. Returns the characters.
  [[nodiscard]] static std::string_view take_literal(std::string_view& pattern);

 private:
  using Set = std::bitset<256>;
  // An element below kStar is a literal character. From kFirstSet on it is an index into sets_.
  static constexpr uint32_t kStar = 256, kAny = 257, kFirstSet = 258;

  [[nodiscard]] bool read_for(std::string_view text);
  void read_element();
  [[nodiscard]] uint32_t read_class();
  [[nodiscard]] bool matches_elements(std::string_view text, uint64_t steps_max);
  [[nodiscard]] bool matches_one(uint32_t element, char c) const;

  std::string_view unparsed_;  // the part of the pattern that is not parsed yet
  GlobCase case_;
  std::vector<uint32_t> elements_;
  std::vector<Set> sets_;
  size_t length_min_ =
      0;  // the fewest characters that a matching text can have: one for each element that is not a star
  size_t after_last_star_ = 0;  // index of the first element after the last star
  uint64_t steps_ = 0;
};

[[nodiscard]] inline bool glob_match(std::string_view pattern, std::string_view text,
                                     GlobCase letter_case = GlobCase::exact) {
  return Glob(pattern, letter_case).matches(text);
}

}  // namespace chainring::protocol
