// The program as its users see it: exit statuses, and which text goes to which stream.
#include "tests/support/program.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "base/release.h"
#include "base/settings/settings.h"
#include "io/net/socket.h"
#include "io/whole_file.h"

namespace chainring::cli {
namespace {

// The role with a coordinator that does not run. This process holds the coordinator's port and does not listen there,
// so that connections are refused, and no other cluster on this machine is asked.
std::vector<std::string> role_arguments(const std::string& role, const std::string& name) {
  static const io::Fd holder(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  static const uint16_t port = [] {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    REQUIRE(::bind(holder.number(), any, size) == 0);
    REQUIRE(::getsockname(holder.number(), any, &size) == 0);
    return ntohs(address.sin_port);
  }();
  return {role, "--name", name, "--coordinators", "c1=127.0.0.1:" + std::to_string(port)};
}

Finished run_role(const std::string& role, const std::vector<std::string>& more) {
  std::vector<std::string> arguments = role_arguments(role, "x1");
  arguments.insert(arguments.end(), more.begin(), more.end());
  return run_program(arguments);
}

}  // namespace

TEST_CASE("chainring: --version and --help are done, on standard output") {
  const Finished version = run_program({"--version"});
  CHECK(version.status == 0);
  CHECK(version.out.starts_with("chainring "));
  CHECK(version.err.empty());
  CHECK(run_program({"up", "--help"}).status == 0);
}

TEST_CASE("chainring: wrong use is status 2, with a message on standard error") {
  for (const std::vector<std::string>& arguments :
       {std::vector<std::string>{}, {"frobnicate"}, {"node", "--frobnicate"}, {"node"}, {"up", "--copies", "x"}}) {
    const Finished finished = run_program(arguments);
    CHECK(finished.status == 2);
    CHECK(finished.err.starts_with("chainring: "));
    CHECK(finished.out.empty());
  }
}

TEST_CASE("chainring node: a typo in the configuration file names file and line, status 2") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/node.toml";
  std::ofstream(file) << "# a node\nname = \"n1\"\nlese-ms = 450\n";
  const Finished finished = run_program({"node", "--config", file});
  CHECK(finished.status == 2);
  CHECK(finished.err == "chainring: " + file + ":3: unknown setting 'lese-ms'; did you mean 'lease-ms'?\n");
}

TEST_CASE("chainring node: an address that others reach needs a password, status 2") {
  const Finished finished = run_role("node", {"--bind", "0.0.0.0"});
  CHECK(finished.status == 2);
  CHECK(contains(finished.err, "refusing to listen on 0.0.0.0, which others can reach, without a password"));
}

TEST_CASE("chainring node: a port in use is status 1, and the message names it") {
  // As when another node runs there: its port for HTTP is taken, too.
  std::optional<io::Listener> taken, taken_for_http;
  REQUIRE(eventually([&] {
    auto port = io::open_listener({"127.0.0.1", 0});
    if (!port.ok() || port->port > UINT16_MAX - kHttpPortOffset) return false;
    auto http = io::open_listener({"127.0.0.1", static_cast<uint16_t>(port->port + kHttpPortOffset)});
    if (!http.ok()) return false;
    taken = *std::move(port);
    taken_for_http = *std::move(http);
    return true;
  }));
  const TempDirectory directory;
  const Finished finished = run_role("node", {"--port", std::to_string(taken->port), "--dir", directory.path()});
  CHECK(finished.status == 1);
  CHECK(contains(finished.err, "cannot listen on 127.0.0.1:" + std::to_string(taken->port) + ":"));
  CHECK_FALSE(contains(finished.err, "http-port"));
}

TEST_CASE("chainring node: a taken port for HTTP names its option") {
  const auto taken = io::open_listener({"127.0.0.1", 0});
  REQUIRE(taken.ok());
  const TempDirectory directory;
  const std::string port = std::to_string(taken->port);
  const Finished finished = run_role("node", {"--port", "0", "--http-port", port, "--dir", directory.path()});
  CHECK(finished.status == 1);
  CHECK(contains(finished.err, "cannot listen on 127.0.0.1:" + port));
  CHECK(contains(finished.err, "choose another port with --http-port"));
}

TEST_CASE("chainring node: a host name that nobody knows blames bind") {
  const TempDirectory directory;
  const std::string name(70, 'x');  // longer than names can be: no name server is asked
  const Finished finished = run_role("node", {"--bind", name, "--port", "0", "--http-port", "0", "--dir",
                                              directory.path(), "--requirepass", "p", "--peer-secret", "s"});
  CHECK(finished.status == 1);
  CHECK(contains(finished.err, "cannot find the host '" + name));
  CHECK(contains(finished.err, "check bind"));
  CHECK_FALSE(contains(finished.err, "http-port"));
}

TEST_CASE("chainring node: a directory or log that cannot be written is status 1, and the message names it") {
  const Finished directory = run_role("node", {"--port", "0", "--dir", "/proc/nowhere"});
  CHECK(directory.status == 1);
  CHECK(contains(directory.err, "/proc/nowhere"));
  const Finished log = run_role("node", {"--port", "0", "--logfile", "/proc/nowhere/log"});
  CHECK(log.status == 1);
  CHECK(contains(log.err, "cannot write the log /proc/nowhere/log"));
}

TEST_CASE("chainring node: SIGTERM stops it in order, status 0") {
  const TempDirectory directory;
  std::vector<std::string> arguments = role_arguments("node", "n1");
  arguments.insert(arguments.end(), {"--port", "0", "--dir", directory.path() + "/data"});
  Program node(arguments);
  // Its directory is made when it starts, and signals are watched before that.
  REQUIRE(node.until([&] { return std::ifstream(directory.path() + "/data").good(); }));
  node.signal(SIGTERM);
  CHECK(node.wait() == 0);
  CHECK(contains(node.err, "info n1: graceful shutdown complete"));
}

TEST_CASE("chainring node: its log begins with what runs, says that it serves, and SIGHUP opens it anew") {
  const TempDirectory directory;
  const std::string log = directory.path() + "/log";
  const auto text = [](const std::string& path) {
    const auto read = io::read_file(path);
    return read ? *read : std::string();
  };
  std::vector<std::string> arguments = role_arguments("node", "n1");
  arguments.insert(arguments.end(),
                   {"--port", "0", "--http-port", "none", "--dir", directory.path() + "/data", "--logfile", log});
  Program node(arguments);
  REQUIRE(eventually([&] { return contains(text(log), "info n1: serving\n"); }));
  const std::string first = text(log).substr(0, text(log).find('\n'));
  CHECK(contains(first, " info n1: chainring " + std::string(kChainringVersion) +
                            ": node n1 at 127.0.0.1, at a port that the system chooses"));
  std::filesystem::rename(log, log + ".old");
  node.signal(SIGHUP);
  REQUIRE(eventually([&] { return contains(text(log), "log file reopened"); }));
  CHECK(contains(text(log).substr(0, text(log).find('\n')), "node n1 at 127.0.0.1"));
  node.signal(SIGTERM);
  CHECK(node.wait() == 0);
  CHECK(contains(text(log), "graceful shutdown complete"));
  CHECK_FALSE(contains(text(log + ".old"), "shutdown"));
}

TEST_CASE("chainring status: nobody there is status 1, and the message says what to give") {
  uint16_t port = 0;
  {
    const auto free = io::open_listener({"127.0.0.1", 0});
    REQUIRE(free.ok());
    port = free->port;
  }
  const Finished finished = run_program({"status", "--port", std::to_string(port)});
  CHECK(finished.status == 1);
  CHECK(contains(finished.err, "no status from 127.0.0.1:" + std::to_string(port) + ": "));
  CHECK(contains(finished.err, "--host and --port"));
}

}  // namespace chainring::cli
