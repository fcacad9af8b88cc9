#include "io/showable_path.h"

#include <unistd.h>

#include "base/settings/shown_value.h"
#include "base/text.h"

namespace chainring::io {

Status check_showable_path(std::string_view subject, const std::string& value) {
  const auto exists = [](const std::string& path) { return ::access(path.c_str(), F_OK) == 0; };
  const bool is_like_path = exists(value.substr(0, value.find('/', value.find_first_not_of('/')))) ||
                            value.ends_with(".pem") || value.ends_with(".crt") || value.ends_with(".key");
  if (exists(value) || (is_like_path && !may_hold_secret(value))) return {};
  return {
      ErrorCode::invalid_argument,
      concat(subject,
             ": No such file or directory; a path is expected, and the value is not shown because it may be a secret")};
}

}  // namespace chainring::io
