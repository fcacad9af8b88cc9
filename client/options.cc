#include "client/options.h"

#include <cstdlib>
#include <string>

#include "base/text.h"
#include "server/config/environment.h"

namespace chainring::client {

void add_login_options(console::CommandBuilder to, LoginOptions& options) {
  const auto add = [&](const char* name, std::string& value, const char* type, const char* variable, const char* doc) {
    const auto set = [to, name, &value, &options](const std::string& given) {
      value = given;
      if (&value == &options.user || !to.was_typed(name)) return;
      append_listed(options.typed_options, name);
    };
    to.add_option_function(name, set, doc).envname(variable).type_name(type).group("Login");
  };
  add("--user", options.user, "NAME", "CHAINRING_USER",
      "The user to log in as. [$CHAINRING_USER, or the built-in user if the peer secret can be read, or default]");
  add("--password", options.password, "TEXT", "REDISCLI_AUTH",
      "The user's password. [$REDISCLI_AUTH, or the local configuration]");
  to.add_flag("--tls", options.tls.enabled,
              "Connect by TLS. Each of the next four options implies it. [$CHAINRING_TLS]")
      .envname("CHAINRING_TLS")
      .group("Login");
  add("--cacert", options.tls.cacert, "FILE", "CHAINRING_CACERT",
      "The authorities that may have signed the server's certificate. [$CHAINRING_CACERT, or the system's]");
  add("--cert", options.tls.cert, "FILE", "CHAINRING_CERT", "The client's certificate. [$CHAINRING_CERT]");
  add("--key", options.tls.key, "FILE", "CHAINRING_KEY", "The private key of --cert. [$CHAINRING_KEY]");
  add("--sni", options.tls.sni, "NAME", "CHAINRING_SNI",
      "The name that the server's certificate must have. [$CHAINRING_SNI, or the host]");
}

void add_cluster_options(console::CommandBuilder to, ClusterOptions& options) {
  to.add_option(
        "--host", options.host,
        "The host of a router or a coordinator, or a list such as a,b:7380. [$CHAINRING_HOST, or the local cluster]")
      .envname("CHAINRING_HOST")
      .type_name("HOST");
  console::OptionBuilder port =
      to.add_option("--port", options.port, "The port of that process. [$CHAINRING_PORT, or the local cluster]")
          .type_name("N")
          .range(1, 65535);
  // CLI11 checks the variables of all commands, whichever one runs. So it must not see a value from Kubernetes.
  if (std::getenv(server::kCommandPortVariable) == nullptr || server::read_variable(server::kCommandPortVariable)) {
    port.envname(server::kCommandPortVariable);
  }
  if (const auto directory = server::setting_in_environment(Setting::dir); directory && !directory->empty()) {
    options.directory = *directory;
  }
  add_login_options(to, options);
  // CLI11 calls this after it has set the options above. Variables of the environment must not redirect a command that
  // names its cluster [dir-is-binding].
  const auto set_directory = [to, &options](const std::string& directory) {
    if (!to.was_typed("--host")) options.host.reset();
    if (!to.was_typed("--port")) options.port.reset();
    options.directory = directory;
    options.directory_given = true;
  };
  to.add_option_function("--dir", set_directory,
                         "The directory of a cluster that `chainring up` runs. [$CHAINRING_DIR, or ./chainring-data]")
      .type_name("DIR");
}

}  // namespace chainring::client
