#include "transfer/standby/sites.h"

#include "base/text.h"
#include "client/options.h"
#include "console/command_error.h"
#include "server/config/environment.h"
#include "transfer/source/server_url.h"
#include "transfer/stream/handover.h"

namespace chainring::transfer {
namespace {

constexpr Millis kSourceConnectTimeout = 3000;
constexpr Millis kSourceCommandTimeout = 15'000;

Status fill_from_setting(client::RedisClient& own, const std::string& name, std::string& value) {
  const Result<std::string> told = value.empty() ? setting_at(own, name) : value;
  if (told) value = *told;
  return told.status();
}

Result<client::RedisEndpoint> source_login(const SiteOptions& options, client::RedisClient& own) {
  client::RedisEndpoint login;
  login.user = server::read_variable(kFromUserVariable).value_or("");
  login.password = server::read_variable(kFromPasswordVariable).value_or("");
  if (!login.user.empty() || !login.password.empty()) return login;
  const Result<std::string> masterauth = server::setting_in_environment(Setting::masterauth);
  if (!masterauth) return masterauth.status();
  if (!masterauth->empty()) {
    login.password = *masterauth;
    if (Status read = fill_from_setting(own, "masteruser", login.user); !read.ok()) return read;
    return login;
  }
  const Result<client::FoundCluster> found = client::find_cluster(options);
  if (!found) return found.status();
  login.user = found->endpoint.user;
  login.password = found->endpoint.password;
  return login;
}

}  // namespace

void add_site_options(console::CommandBuilder to, SiteOptions& options) {
  client::add_cluster_options(to, options);
  const auto add = [&](const char* name, std::string& value, const char* type, const char* doc) {
    to.add_option(name, value, doc).type_name(type).group("Login");
  };
  add("--from-cacert", options.from_tls.cacert, "FILE",
      "The authorities that may have signed the source's certificate. [tls-ca-cert-file, or the system's]");
  add("--from-cert", options.from_tls.cert, "FILE", "The client's certificate for the source. [tls-cert-file]");
  add("--from-key", options.from_tls.key, "FILE", "The private key of --from-cert. [tls-key-file]");
  add("--from-sni", options.from_tls.sni, "NAME", "The name that the source's certificate must have. [the host]");
}

Result<ImportTarget> as_follower(Result<client::RedisClient> router) {
  Result<ImportTarget> target = ImportTarget::over(std::move(router));
  if (Status marked = target ? target->run({"REPLCONF", "follower", "1"}) : Status(); !marked.ok()) return marked;
  return target;
}

Result<std::vector<client::RedisEndpoint>> source_routers(const SiteOptions& options, client::RedisClient& own,
                                                          const std::string& url) {
  Result<client::RedisEndpoint> login = source_login(options, own);
  if (!login) return login.status();
  client::TlsOptions& tls = login->tls = options.from_tls;
  const bool has_certificate = !tls.cert.empty();
  Status status = fill_from_setting(own, "tls-ca-cert-file", tls.cacert);
  if (status.ok()) status = fill_from_setting(own, "tls-cert-file", tls.cert);
  if (status.ok() && !has_certificate) status = fill_from_setting(own, "tls-key-file", tls.key);
  if (!status.ok()) return status;
  return parse_cluster_url(url, *std::move(login));
}

Result<client::RedisClient> connect_to_source(const client::RedisEndpoint& router) {
  Result<client::RedisClient> client = client::RedisClient::connect(router, kSourceConnectTimeout);
  if (client) client->set_timeout(kSourceCommandTimeout);
  return client;
}

Status at_source(const client::RedisEndpoint& router, const Status& error) {
  const bool is_login = error.is(ErrorKind::no_auth, ErrorKind::wrong_password, ErrorKind::no_permission);
  return {error.code(),
          concat("the source at ", address_text(router), ": ", console::without_error_code(error.message()),
                 is_login ? concat(" (the login comes from masteruser and masterauth, or from ", kFromUserVariable,
                                   " and ", kFromPasswordVariable, ')')
                          : ""),
          error.kind()};
}

}  // namespace chainring::transfer
