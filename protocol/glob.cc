#include "protocol/glob.h"

#include <algorithm>

namespace chainring::protocol {
namespace {

uint8_t fold(char c, GlobCase letter_case) {
  const bool lowered = letter_case == GlobCase::ignored && c >= 'A' && c <= 'Z';
  return static_cast<uint8_t>(lowered ? c + ('a' - 'A') : c);
}

}  // namespace

// Reads the class at the front of the unread pattern. As in Redis, a class without a ']' ends with the pattern.
uint32_t Glob::read_class() {
  const std::string_view text = unparsed_;
  size_t at = 1;
  const bool negated = at < text.size() && text[at] == '^';
  if (negated) ++at;
  Set members;
  while (at < text.size() && text[at] != ']') {
    if (text[at] == '\\' && at + 1 < text.size()) {
      members.set(fold(text[at + 1], case_));
      at += 2;
    } else if (at + 2 < text.size() && text[at + 1] == '-') {
      const auto [low, high] = std::minmax({fold(text[at], case_), fold(text[at + 2], case_)});
      members |= (~Set() >> (members.size() - 1 - (high - low))) << low;
      at += 3;
    } else {
      members.set(fold(text[at], case_));
      ++at;
    }
  }
  unparsed_.remove_prefix(std::min(at + 1, text.size()));  // with the ']'
  sets_.push_back(negated ? ~members : members);
  return kFirstSet + static_cast<uint32_t>(sets_.size() - 1);
}

void Glob::read_element() {
  const char c = unparsed_.front();
  if (c == '*') {
    unparsed_.remove_prefix(1);
    if (elements_.empty() || elements_.back() != kStar) elements_.push_back(kStar);
    after_last_star_ = elements_.size();
    return;
  }
  ++length_min_;
  if (c == '[') return elements_.push_back(read_class());
  if (c == '\\' && unparsed_.size() > 1) unparsed_.remove_prefix(1);
  elements_.push_back(c == '?' ? kAny : fold(unparsed_.front(), case_));
  unparsed_.remove_prefix(1);
}

bool Glob::matches_one(uint32_t element, char c) const {
  const uint8_t folded = fold(c, case_);
  if (element <= kStar) return element == folded;
  return element == kAny || sets_[element - kFirstSet][folded];
}

// Parses as much of the pattern as this text needs. Returns false if the text is too short to match.
inline bool Glob::read_for(std::string_view text) {
  const size_t unread = unparsed_.size();
  while (!unparsed_.empty() && length_min_ <= text.size()) read_element();
  steps_ = unread - unparsed_.size();
  return length_min_ <= text.size();
}

bool Glob::matches(std::string_view text, uint64_t steps_max) {
  return read_for(text) && matches_elements(text, steps_max);
}

std::string_view Glob::take_literal(std::string_view& pattern) {
  const std::string_view literal = pattern.substr(0, pattern.find_first_of("*?[\\"));
  Glob rest(pattern.substr(literal.size()));
  if (!rest.unparsed_.empty()) rest.read_element();
  pattern = rest.unparsed_;
  return literal;
}

bool Glob::matches_elements(std::string_view text, uint64_t steps_max) {
  // Where to continue after a mismatch: after the last '*', which then matches one more character. Earlier stars need
  // not be tried again, because the last star can match whatever they could.
  const uint32_t* star = nullptr;
  size_t taken = 0;
  const uint32_t* element = elements_.data();
  const uint32_t* const end = element + elements_.size();
  uint64_t steps = steps_;
  size_t t = 0;
  for (; t < text.size() && steps < steps_max; ++steps) {
    if (element != end && matches_one(*element, text[t])) {
      ++element;
      ++t;
    } else if (element != end && *element == kStar) {
      star = ++element;
      taken = t;
      if (const auto rest = static_cast<size_t>(end - element); element == elements_.data() + after_last_star_) {
        if (rest > text.size() - t) break;
        t = text.size() - rest;  // the last star matches all but the characters that the elements after it need
        star = nullptr;
      }
    } else if (star != nullptr) {
      element = star;
      t = ++taken;
    } else {
      break;
    }
  }
  steps_ = steps;
  if (element != end && *element == kStar) ++element;
  return element == end && t == text.size();
}

}  // namespace chainring::protocol
