#include "protocol/users/name_pattern.h"

namespace chainring::protocol {

std::string_view literal_prefix(std::string_view pattern) { return pattern.substr(0, pattern.find_first_of("*?[\\")); }

NamePattern::NamePattern(std::string_view text) : text_(text), prefix_size_(literal_prefix(text).size()) {
  if (prefix_size_ == text.size()) {
    form_ = Form::literal;
  } else if (text.find_first_not_of('*', prefix_size_) == std::string_view::npos) {
    form_ = Form::prefix;
  }
}

bool NamePattern::matches_glob(std::string_view name) const {
  if (!parsed_.glob) parsed_.glob.emplace(text_);
  return parsed_.glob->matches(name, linear_steps_max(name.size() + text_.size()));
}

}  // namespace chainring::protocol
