#include "transfer/source/server_url.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <optional>

#include "base/host_port.h"
#include "base/settings/typed_list.h"
#include "base/text.h"

namespace chainring::transfer {
namespace {

constexpr uint16_t kRedisPort = 6379, kChainringPort = 7379;

Status invalid_url(std::string_view why) { return {ErrorCode::invalid_argument, concat("--from: ", why)}; }

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<uint8_t>(text[i]);
    if (text[i] == '%') {
      const std::string_view digits = text.substr(i + 1, 2);
      if (std::from_chars(digits.begin(), digits.end(), byte, 16).ptr - digits.begin() != 2) return std::nullopt;
      i += 2;
    }
    decoded += static_cast<char>(byte);
  }
  return decoded;
}

// `server` has the user and the password of the environment.
Status parse_credentials(std::string_view text, client::RedisEndpoint& server) {
  const size_t colon = text.find(':');
  const bool is_one_word = colon == std::string_view::npos;
  const auto user = percent_decoded(is_one_word ? "" : text.substr(0, colon));
  const auto last = percent_decoded(is_one_word ? text : text.substr(colon + 1));
  if (!user || !last) return invalid_url("a % in the user or the password must be written as %25");
  if (!user->empty()) server.user = *user;
  if (last->empty() || *last == server.password) return {};
  const bool is_user = is_one_word && server.user.empty() && !server.password.empty();
  (is_user ? server.user : server.password) = *last;
  return {};
}

Status parse_host_and_port(std::string_view text, client::RedisEndpoint& server) {
  const bool is_ipv6 = text.starts_with('[') && text.find(']') != std::string_view::npos;
  const size_t host_end = is_ipv6 ? text.find(']') + 1 : std::min(text.find(':'), text.size());
  server.host = is_ipv6 ? text.substr(1, host_end - 2) : text.substr(0, host_end);
  if (!is_valid_host(server.host)) return invalid_url("the URL has no valid host");
  if (host_end == text.size()) return {};
  const uint64_t port = text[host_end] == ':' ? parse_uint(text.substr(host_end + 1)).value_or(0) : 0;
  if (port == 0 || port > UINT16_MAX) return invalid_url("the URL has no valid port");
  server.port = static_cast<uint16_t>(port);
  return {};
}

}  // namespace

Result<client::RedisEndpoint> parse_server_url(std::string_view url, const std::string& user,
                                               const std::string& password) {
  client::RedisEndpoint server{"", kRedisPort, password, 0, user};
  server.tls.enabled = url.starts_with("rediss://") || url.starts_with("valkeys://");
  if (!server.tls.enabled && !url.starts_with("redis://") && !url.starts_with("valkey://")) {
    return invalid_url("the URL must have the form redis://[[user]:password@]host[:port], or rediss://... for TLS");
  }
  url.remove_prefix(url.find("://") + 3);
  if (const size_t at = url.rfind('@'); at != std::string_view::npos) {
    if (Status parsed = parse_credentials(url.substr(0, at), server); !parsed.ok()) return parsed;
    url.remove_prefix(at + 1);
  }
  if (url.ends_with('/')) url.remove_suffix(1);
  if (url.find_first_of("/?") != std::string_view::npos) {
    return invalid_url("the URL must end after the port, because the import always copies all databases");
  }
  if (Status parsed = parse_host_and_port(url, server); !parsed.ok()) return parsed;
  return server;
}

Result<std::vector<client::RedisEndpoint>> parse_cluster_url(std::string_view url, client::RedisEndpoint login) {
  const Status invalid(ErrorCode::invalid_argument,
                       "the URL of a cluster must have the form redis://host[:port],host..., or rediss://... for TLS");
  login.tls.enabled = url.starts_with("rediss://");
  if (!login.tls.enabled && !url.starts_with("redis://")) return invalid;
  if (!login.tls.enabled) login.tls = {};
  login.port = kChainringPort;
  if (url.ends_with('/') && !url.ends_with("//")) url.remove_suffix(1);
  std::vector<client::RedisEndpoint> routers;
  for (const std::string_view host : split_exactly(url.substr(url.find("://") + 3), ',')) {
    if (!parse_host_and_port(trimmed(host), routers.emplace_back(login)).ok()) return invalid;
  }
  if (routers.empty()) return invalid;
  return routers;
}

bool is_valid_host(std::string_view host) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view(".-_:%").find(static_cast<char>(c)) != std::string_view::npos;
  };
  return !host.empty() && std::ranges::all_of(host, is_allowed);
}

std::string address_text(const client::RedisEndpoint& server) { return host_port(server.host, server.port); }

}  // namespace chainring::transfer
