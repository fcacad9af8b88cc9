#include "server/host/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <csignal>
#include <cstdlib>

#include "client/redis_client.h"
#include "tests/support/local_up.h"

namespace chainring::server {
namespace {

const Status kWaits(ErrorCode::unavailable, "the group is not founded yet");
constexpr std::string_view kServesNotice = "READY=1\nSTATUS=serves\n";
constexpr Micros kStart = 5 * kMicrosPerSecond;

// What a report says at this time; empty for nothing.
std::string said(ServiceReport& report, const Status& health, Micros now, bool arrives = true) {
  std::string text;
  report.update(health, now, [&](std::string_view told) {
    text = told;
    return arrives;
  });
  return text;
}

struct Manager {
  explicit Manager(const std::string& path) : fd(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    REQUIRE(::bind(fd.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  }
  // The next datagram; empty for none.
  [[nodiscard]] std::string read() const {
    char text[256];
    const ssize_t got = ::recv(fd.number(), text, sizeof text, 0);
    return got <= 0 ? std::string() : std::string(text, static_cast<size_t>(got));
  }
  // Sends what nobody reads, until the system takes no more.
  static void fill(const std::string& path) {
    while (tell_service_manager(path, "X")) {
    }
  }
  io::Fd fd;
};

}  // namespace

TEST_CASE("ServiceReport.update: a process is ready when it serves, and each change is told once") {
  ServiceReport report(kStart);
  CHECK(said(report, kWaits, kStart) == "STATUS=does not serve: the group is not founded yet\n");
  CHECK(said(report, kWaits, kStart + 1).empty());
  CHECK_FALSE(report.told_ready());
  CHECK(said(report, {}, kStart + 2) == "READY=1\nSTATUS=serves\n");
  CHECK(report.told_ready());
  CHECK(said(report, {}, kStart + 3).empty());
  CHECK(said(report, kWaits, kStart + 4) == "STATUS=does not serve: the group is not founded yet\n");
}

TEST_CASE("ServiceReport.update: a process that waits for others is ready after a while, and says what it waits for") {
  ServiceReport report(kStart);
  const Micros late = kStart + ServiceReport::kReadyWithin;
  CHECK_FALSE(said(report, kWaits, late - 1).starts_with("READY"));
  CHECK(said(report, kWaits, late) == "READY=1\nSTATUS=does not serve: the group is not founded yet\n");
  CHECK(said(report, {}, late + 1) == "STATUS=serves\n");
}

TEST_CASE("ServiceReport.update: what could not be sent is said again") {
  ServiceReport report(kStart);
  CHECK(said(report, {}, kStart, false) == "READY=1\nSTATUS=serves\n");
  CHECK_FALSE(report.told_ready());
  CHECK(said(report, {}, kStart + 1) == "READY=1\nSTATUS=serves\n");
  CHECK(report.told_ready());
}

TEST_CASE("ServiceNotifier: takes the variable, and is due until the manager has the notice") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/notify";
  const Manager manager(path);
  const EnvironmentVariable variable("NOTIFY_SOCKET", path);
  ServiceNotifier notifier(kStart);
  CHECK(std::getenv("NOTIFY_SOCKET") == nullptr);
  CHECK_FALSE(ServiceNotifier(kStart).is_due(0));
  CHECK(notifier.is_due(0));
  notifier.notify({}, 0, kStart);
  notifier.notify({}, 0, kStart + 1);
  CHECK(manager.read() == kServesNotice);
  CHECK(manager.read().empty());
  CHECK_FALSE(notifier.is_due(0));
  CHECK(notifier.is_due(1));
}

TEST_CASE("chainring up and its roles: READY=1 comes although the service manager's queue was full at the start") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/notify";
  const Manager manager(path);
  const EnvironmentVariable variable("NOTIFY_SOCKET", path);
  const std::string port = free_port();
  const auto ready_comes = [&](Program& program, const std::function<bool()>& serves) {
    REQUIRE(program.until(serves));
    // The notice may arrive as soon as the first message has been read, so none is discarded unseen.
    const auto has_come = [&] {
      for (std::string text = manager.read(); !text.empty(); text = manager.read()) {
        if (text.starts_with(kServesNotice)) return true;
      }
      return false;
    };
    CHECK(eventually(has_come));
    program.signal(SIGTERM);
    CHECK(program.wait() == 0);
  };
  Manager::fill(path);
  Program up(up_arguments(directory, port));
  ready_comes(up, [&] { return contains(up.out, "\nready\n"); });
  Manager::fill(path);
  Program router({"router", "--name", "r1", "--coordinators", "c1=127.0.0.1:1", "--port", port});
  ready_comes(router, [&] { return contains(router.err, ": serving\n"); });
}

TEST_CASE("ServiceReport.extend_stop: asks once for each change, and again when that could not be sent") {
  ServiceReport report(kStart);
  int asked = 0;
  const auto extend = [&](uint64_t progress, bool arrives) {
    report.extend_stop(progress, [&](std::string_view) { return ++asked, arrives; });
    return asked;
  };
  CHECK(extend(0, true) == 0);
  CHECK(extend(7, false) == 1);
  CHECK(extend(7, true) == 2);
  CHECK(extend(7, true) == 2);
  CHECK(extend(8, true) == 3);
}

TEST_CASE("run_role: the service manager is asked for more time while a stop gets on") {
  const TempDirectory directory;
  const Manager manager(directory.path() + "/notify");
  const EnvironmentVariable variable("NOTIFY_SOCKET", directory.path() + "/notify");
  const std::string port = free_port();
  Program node({"node", "--name", "n1", "--coordinators", "c1=127.0.0.1:1", "--port", port, "--dir", directory.path()});
  REQUIRE(eventually([&] { return manager.read() == kServesNotice; }));
  auto client = client::RedisClient::connect({"127.0.0.1", static_cast<uint16_t>(std::stoi(port)), ""}, 10'000);
  REQUIRE(client.ok());
  for (const char* progress : {"x", "xx"}) {
    REQUIRE(client->command({"SET", "progress", progress}).ok());
    CHECK(eventually([&] { return manager.read() == "EXTEND_TIMEOUT_USEC=60000000\n"; }));
  }
  node.signal(SIGTERM);
  CHECK(node.wait() == 0);
}

TEST_CASE("tell_service_manager: one that has gone, or never was, is no reason to try again") {
  const TempDirectory directory;
  CHECK(tell_service_manager(directory.path() + "/nowhere", "READY=1\n"));
  CHECK(tell_service_manager("", "READY=1\n"));
}

}  // namespace chainring::server
