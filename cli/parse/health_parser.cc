#include "cli/parse/health_parser.h"

#include <charconv>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/config/environment.h"

namespace chainring::cli {
namespace {

// The variable may also be `auto` or `none`.
std::optional<uint16_t> http_port_of_environment() {
  const std::string text = read_variable("CHAINRING_HTTP_PORT").value_or("");
  uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() && port != 0 ? std::optional(port) : std::nullopt;
}

}  // namespace

HealthParser::HealthParser(CommandBuilder app) {
  app.add_option("PROBE", probe_, "live asks /livez, ready asks /readyz, and serving asks /healthz. [ready]")
      .type_name("live|ready|serving");
  app.add_option("--host", command_.host, "The address of the process. [127.0.0.1]").type_name("HOST");
  app.add_option("--http-port", command_.http_port, "Its HTTP port. [$CHAINRING_HTTP_PORT]").type_name("N");
  app.footer(
      "Without a port, the command asks every process that listens on a default HTTP port (8379, 8401 and 8301).\n"
      "If $CHAINRING_DIR is the directory of a `chainring up`, it asks the first router of that cluster instead.\n"
      "The exit status is 0 if the answer is ok, and otherwise 1. No password is needed.");
}

Result<Invocation> HealthParser::invocation() const {
  HealthCommand command = command_;
  if (!command.http_port) command.http_port = http_port_of_environment();
  if (probe_ == "live") command.path = "/livez";
  if (probe_ == "ready") command.path = "/readyz";
  if (probe_ == "serving") command.path = "/healthz";
  if (!command.path.empty()) return Invocation(std::move(command));
  return Status(ErrorCode::invalid_argument, concat("'", printable(probe_),
                                                    "' is not a probe: use live, ready or serving\n"
                                                    "try: chainring health --help"));
}

}  // namespace chainring::cli
