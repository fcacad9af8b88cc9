// How `chainring up` shuts down, and what it says about lost data. The processes are real, and the roles are fakes.
#include <csignal>
#include <filesystem>

#include "base/text.h"
#include "client/control_socket.h"
#include "io/whole_file.h"
#include "tests/support/local_up.h"

namespace chainring::supervisor {
namespace {

constexpr std::string_view kOneRange = R"("ranges":[{"first":0,"last":16383,"chain":["n1","n2"]}])";

struct SteeredUp {
  // `file` is relative to the cluster's directory. See tests/cli/fake_roles.cc for what the files mean.
  void put(const std::string& file, std::string_view text = "") const {
    std::filesystem::create_directories(std::filesystem::path(path(file)).parent_path());
    REQUIRE(io::write_file(path(file), text).ok());
  }
  void remove(const std::string& file) const { std::filesystem::remove(path(file)); }
  [[nodiscard]] bool has(const std::string& file) const { return std::filesystem::exists(path(file)); }
  [[nodiscard]] std::string path(const std::string& file) const { return concat(data, '/', file); }
  [[nodiscard]] bool stopped_gracefully(const std::string& name) const {
    const auto log = io::read_file(path(name + "/log"));
    return log && contains(*log, "graceful shutdown complete");
  }
  void answer_shutdown(std::string_view reply) const {
    for (const char* name : {"c1", "c2", "c3"}) put(concat(name, "/data/shutdown-reply"), reply);
  }

  void launch(const std::vector<std::string>& options = {}) {
    std::vector<std::string> arguments = up_arguments(directory, port);
    arguments.insert(arguments.end(), options.begin(), options.end());
    up.emplace(arguments);
  }
  void start(const std::vector<std::string>& options = {}) {
    launch(options);
    REQUIRE(until_ready(*up));
  }
  bool says(std::string_view text) {
    return up->until([&] { return contains(up->err, text); });
  }
  [[nodiscard]] std::string last_line() const {
    const std::string lines = concat('\n', up->err.substr(0, up->err.size() - 1));
    return lines.substr(lines.rfind('\n') + 1);
  }
  // Leaves `up` waiting for n1 and n2, whose data no coordinator has confirmed.
  void begin_slow_stop(int signal, const std::vector<std::string>& options = {}) {
    put("more-status", kOneRange);
    put("n1/data/slow-stop");
    put("n2/data/slow-stop");
    answer_shutdown("-NOTLEADER no");
    start(options);
    up->signal(signal);
    REQUIRE(eventually([&] { return has("n1/data/asked-to-stop") && has("n2/data/asked-to-stop"); }));
  }
  void end_slow_stop() const {
    remove("n1/data/slow-stop");
    remove("n2/data/slow-stop");
  }
  // After its second reply, `up` has read the signals that were sent before the request.
  [[nodiscard]] bool up_answers() const {
    Result<client::RedisClient> client = client::ControlSocket::connect(data, 30'000);
    return client && client->command({"CLUSTER"}).ok() && client->command({"CLUSTER"}).ok();
  }

  const TempDirectory directory;
  const std::string data = directory.path() + "/data";
  const std::string port = free_port();
  std::optional<Program> up;
};

}  // namespace

TEST_CASE_METHOD(SteeredUp, "chainring up: the first Ctrl-C warns, and a second one that loses keys is status 1",
                 "[loss-is-reported]") {
  begin_slow_stop(SIGINT);
  CHECK(says("a second Ctrl-C would kill the nodes"));
  up->signal(SIGINT);
  CHECK(up->wait() == 1);
  CHECK(last_line() ==
        "stopped, but the keys of up to 16384 of 16384 slots were not saved and are LOST (a second Ctrl-C killed the "
        "nodes)");
}

TEST_CASE_METHOD(SteeredUp, "chainring up: a second Ctrl-C after the save speaks of no loss", "[loss-is-reported]") {
  put("more-status", kOneRange);
  put("n1/data/slow-stop");
  put("n2/data/slow-stop");
  start();
  up->signal(SIGINT);
  REQUIRE(eventually([&] { return has("n1/data/asked-to-stop"); }));
  up->signal(SIGINT);
  CHECK(up->wait() == 0);
  CHECK(last_line() == "stopped");
  CHECK_FALSE(contains(to_lower(up->err), "lost"));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: with save-on-stop no, a second Ctrl-C is status 0", "[loss-is-reported]") {
  begin_slow_stop(SIGINT, {"--save-on-stop", "no"});
  up->signal(SIGINT);
  CHECK(up->wait() == 0);
  CHECK(last_line() == "stopped");
}

TEST_CASE_METHOD(SteeredUp, "chainring up: a crash at a record of a log ends the start, and names the place",
                 "[log-stop-at]") {
  put("n1/data/bad-record", "");
  put("more-status", R"("stop":{"state":"loading","text":"the nodes load their logs"})");
  launch({"--appendonly", "yes", "--appendonly-stop-at", "2e:5"});
  CHECK(up->wait() == 1);
  CHECK(contains(up->err, "n1 could not load its append-only log"));
  CHECK(contains(up->err, "start `chainring up` with --appendonly-stop-at 2e:5,1f:00000000000186a0\n"));
  CHECK_FALSE(contains(up->err, "LOST"));
  const Result<std::string> config = io::read_file(path("n2/config.toml"));
  REQUIRE(config.ok());
  CHECK(contains(*config, "appendonly-stop-at = \"2e:5\"\n"));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: no signal but a second Ctrl-C cuts the shutdown short", "[one-shutdown]") {
  const auto [first, second] =
      GENERATE(table<int, int>({{SIGINT, SIGTERM}, {SIGTERM, SIGTERM}, {SIGTERM, SIGINT}, {SIGINT, SIGHUP}}));
  begin_slow_stop(first);
  up->signal(second);
  REQUIRE(up_answers());
  end_slow_stop();
  CHECK(up->wait() == 0);
  CHECK(stopped_gracefully("n1"));
  CHECK(contains(up->err, "a second Ctrl-C would") == (first == SIGINT || second == SIGINT));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: a service manager's SIGTERM to a node is not its second signal",
                 "[one-shutdown]") {
  begin_slow_stop(SIGTERM);
  REQUIRE_FALSE(contains(*io::read_file(path("n1/log")), "a second SIGTERM"));  // the signal from `up` does not count
  ::kill(pid_of(directory, "n1"), SIGTERM);
  REQUIRE(eventually([&] { return contains(*io::read_file(path("n1/log")), "a second SIGTERM"); }));
  end_slow_stop();
  CHECK(up->wait() == 0);
  CHECK(stopped_gracefully("n1"));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: when it is killed its children shut down once, and a new up waits for them",
                 "[one-shutdown]") {
  SECTION("while it serves") {
    put("n1/data/slow-stop");
    start();
  }
  SECTION("during its own shutdown") { begin_slow_stop(SIGINT); }
  const pid_t slow = pid_of(directory, "n1");
  up->signal(SIGKILL);
  CHECK(up->wait() == 128 + SIGKILL);
  launch();
  REQUIRE(says("the processes of an earlier `chainring up` are still shutting down"));
  CHECK(runs(slow));
  CHECK(up_answers());
  end_slow_stop();
  REQUIRE(until_ready(*up));
  for (const char* name : {"c1", "c2", "c3", "n1", "n2", "n3", "r1"}) CHECK(stopped_gracefully(name));
  up->signal(SIGTERM);
  CHECK(up->wait() == 0);
}

TEST_CASE_METHOD(SteeredUp, "chainring up: it shuts down as usual when nobody reads its output", "[one-shutdown]") {
  start();
  up->close_outputs();
  up->signal(SIGINT);
  CHECK(up->wait() == 0);
  CHECK(has("c1/data/told-to-shut-down"));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: without a confirmation, the nodes' exits decide", "[loss-is-reported]") {
  begin_slow_stop(SIGTERM);
  ::kill(pid_of(directory, "n1"), SIGKILL);
  SECTION("another copy is saved") {
    end_slow_stop();
    CHECK(up->wait() == 0);
    CHECK(last_line() == "stopped");
  }
  SECTION("the other copy fails too") {
    put("n2/data/failing-stop");
    end_slow_stop();
    CHECK(up->wait() == 1);
    CHECK(contains(last_line(), "LOST (n1 was killed by signal 9, n2 exited with status 1;"));
  }
}

TEST_CASE_METHOD(SteeredUp, "chainring up: a refused shutdown serves on only if a running node has the slots",
                 "[loss-is-reported]") {
  put("more-status", kOneRange);
  answer_shutdown("-ERR in any words: n1 has trouble");
  start({"--no-restart"});
  SECTION("they run") {
    up->signal(SIGINT);
    REQUIRE(says("not stopped"));
  }
  SECTION("they have died") {
    for (const char* name : {"n1", "n2"}) ::kill(pid_of(directory, name), SIGKILL);
    REQUIRE((says("node n1 (pid") && says("node n2 (pid")));
  }
  up->signal(SIGINT);
  CHECK(up->wait() == 1);
  CHECK(contains(last_line(), "LOST (some slots are NOT saved: n1 has trouble)"));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: an inner router drains first, and returns after a refused shutdown",
                 "[router-drains-first]") {
  put("more-status", kOneRange);
  answer_shutdown("-ERR in any words: n1 has trouble");
  start({"--router-inside", "yes"});
  remove("r1/data/started");
  up->signal(SIGINT);
  REQUIRE(says("not stopped"));
  CHECK(has("r1/data/asked-to-stop"));
  CHECK(eventually([&] { return has("r1/data/started"); }));
  CHECK(!has("n1/data/asked-to-stop"));
  up->signal(SIGINT);
  CHECK(up->wait() == 1);
  CHECK(!contains(up->err, "will be started again"));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: a start names its own loss and the backups, and no earlier loss",
                 "[loss-is-reported]") {
  const auto lose = [&](int slots, int last_member) {
    put("more-status", concat(R"("members":[{"id":4,"name":"n1","state":"up"},{"id":5,"name":"n2","state":"up"},)",
                              R"({"id":6,"name":"n3","state":"up"}],"last_loss":{"version":9,"slots":)", slots,
                              R"(,"last_member":)", last_member, '}'));
    start();
    up->signal(SIGTERM);
    CHECK(up->wait() == 0);
  };
  lose(16384, 3);
  CHECK_FALSE(contains(up->err, "gone"));
  lose(100, 6);
  CHECK(contains(up->err, "the keys of 100 of 16384 slots are gone"));
  CHECK(contains(up->err, "there is no backup"));
  put("r1/data/dump.kept-1-r1.rdb");
  put("r1/data/dump.rdb");
  lose(16384, 4);
  CHECK(contains(up->err, "all keys are gone"));
  CHECK(contains(up->err, "the last backup is " + path("r1/data/dump.rdb")));
  CHECK(contains(up->err, "an older backup is " + path("r1/data/dump.kept-1-r1.rdb")));
}

TEST_CASE_METHOD(SteeredUp, "chainring up: --dir reaches a cluster that is not ready, whatever the environment says",
                 "[dir-is-binding]") {
  const EnvironmentVariable other_port("CHAINRING_PORT", free_port());
  put("more-status", R"("slots":{"served":7})");
  launch();
  REQUIRE(says("waiting: 7 of 16384 slots are served"));
  CHECK(run_program({"reshard", "status", "--dir", data}).out == "idle\n");
  CHECK(contains(run_program({"reshard", "add", "--dir", data}).err, "the cluster is still starting"));
  up->signal(SIGINT);
  CHECK(up->wait() == 0);
  CHECK(last_line() == "stopped");
}

// If a command fell back, it would reach the port in the environment, which belongs to this test.
TEST_CASE_METHOD(SteeredUp, "chainring: no command falls back from a given --dir", "[dir-is-binding]") {
  start();
  const EnvironmentVariable other_port("CHAINRING_PORT", port);
  const std::string empty = directory.path() + "/empty.rdb";
  REQUIRE(io::write_file(empty, concat("REDIS0010\xff", std::string(8, '\0'))).ok());
  for (std::vector<std::string> words : {std::vector<std::string>{"status"},
                                         {"reshard", "pause"},
                                         {"rules", "list"},
                                         {"serve-empty", "--yes"},
                                         {"password", "--generate"},
                                         {"secret", "--generate"},
                                         {"import", empty},
                                         {"export", directory.path() + "/out.rdb"}}) {
    words.insert(words.end(), {"--dir", directory.path()});
    const Finished finished = run_program(words);
    INFO(words[0] << ": " << finished.err);
    CHECK(finished.status == 1);
    CHECK(contains(finished.err, "no `chainring up` runs in " + directory.path()));
  }
  up->signal(SIGTERM);
  CHECK(up->wait() == 0);
}

}  // namespace chainring::supervisor
