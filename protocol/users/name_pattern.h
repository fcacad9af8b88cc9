// A pattern of keys or channels in a user's rules, such as the `app:*` of `~app:*`.
//
// Thread-safety: none; a value. Matching may use scratch memory.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/glob.h"

namespace chainring::protocol {

// The text with which every name begins that the glob pattern matches.
[[nodiscard]] std::string_view literal_prefix(std::string_view pattern);

class NamePattern {
 public:
  explicit NamePattern(std::string_view text);

  [[nodiscard]] const std::string& text() const { return text_; }
  // The time is linear in the name's length. A name that would take longer does not match. Only a pattern with a long
  // text between two stars can meet such a name.
  [[nodiscard]] bool matches(std::string_view name) const {
    if (!name.starts_with(prefix())) return false;
    return form_ == Form::prefix || (form_ == Form::literal ? name.size() == prefix_size_ : matches_glob(name));
  }
  // Whether it certainly matches every name that begins with `start`.
  [[nodiscard]] bool includes_prefix(std::string_view start) const {
    return form_ == Form::prefix && start.starts_with(prefix());
  }
  // Whether it certainly matches every name that the glob pattern `other` matches.
  [[nodiscard]] bool includes(std::string_view other) const {
    return other == text_ || includes_prefix(literal_prefix(other));
  }

 private:
  enum class Form : uint8_t { literal, prefix, glob };  // "name", "name*", and all others

  // A Glob points into text_, so a copy begins without one.
  struct Parsed {
    Parsed() = default;
    Parsed(const Parsed& /*other*/) noexcept {}
    Parsed& operator=(const Parsed& other) noexcept {
      if (this != &other) glob.reset();
      return *this;
    }
    std::optional<Glob> glob;
  };

  [[nodiscard]] std::string_view prefix() const { return {text_.data(), prefix_size_}; }
  [[nodiscard]] bool matches_glob(std::string_view name) const;

  std::string text_;
  size_t prefix_size_;
  Form form_ = Form::glob;
  mutable Parsed parsed_;
};

}  // namespace chainring::protocol
