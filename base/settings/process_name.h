// What a process may be called. Names stand in files, logs, metrics and messages, so they need no quoting anywhere.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace chainring {

inline constexpr size_t kNameBytesMax = 64;

[[nodiscard]] inline bool is_name(std::string_view text) {
  if (text.empty() || text.size() > kNameBytesMax) return false;
  for (const char c : text) {
    const bool letter_or_digit = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (!letter_or_digit && c != '_' && c != '.' && c != '-') return false;
  }
  return true;
}

// Tells an IP address from a host name. It does not check that the address is valid.
[[nodiscard]] inline bool is_ip_address(std::string_view host) {
  return host.find(':') != std::string_view::npos || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

// The name of the process on a host, if it was given none: the first label of the host name in lower case, such as
// "c0" for "c0.chainring.svc". A character that names cannot have becomes a hyphen. An IP address is taken whole.
[[nodiscard]] inline std::string name_of_host(std::string_view host) {
  std::string name(host.substr(0, is_ip_address(host) ? host.size() : host.find('.')).substr(0, kNameBytesMax));
  for (char& c : name) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if (!is_name({&c, 1})) c = '-';
  }
  return name;
}

}  // namespace chainring
