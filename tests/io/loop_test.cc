#include <csignal>
#include <semaphore>

#include "io/disk_thread.h"
#include "io/stop_signal.h"
#include "tests/io/support.h"

namespace chainring::io {

TEST_CASE("Loop: next_wake() brings a turn without events, and not too early") {
  World world;
  for (int i = 0; i < 5; ++i) {
    const Micros due = read_mono() + 3 * kMicrosPerMilli;
    world.process.wake = due;
    const int turns = world.process.turns;
    REQUIRE(world.until([&] { return world.process.turns > turns; }));
    CHECK(world.process.last_turn.mono >= due);
    CHECK(world.process.turns == turns + 1);
    world.process.wake = kNever;
  }
}

TEST_CASE("Loop: an earlier next_wake() replaces a later one") {
  World world;
  world.process.wake = read_mono() + 3600 * kMicrosPerSecond;
  world.loop.turn(world.process, kMicrosPerMilli);
  CHECK(world.process.turns == 0);
  world.process.wake = read_mono() + kMicrosPerMilli;
  REQUIRE(world.until([&] { return world.process.turns == 1; }));
}

TEST_CASE("Loop: a next_wake() that has passed lets sockets be read all the same") {
  World world;
  const uint16_t port = world.listen();
  world.process.wake = 0;  // always busy
  Client client(port);
  client.send("x");
  REQUIRE(world.until([&] { return world.process.counts[NetEvent::Kind::input] == 1; }));
}

TEST_CASE("Loop: a turn's clock is read after its sockets, so that nothing is judged by a time before it came",
          "[lease-check]") {
  NetworkOptions options;
  options.input_bytes_max = 1;  // so that the loop says something while it reads a socket
  World world(options);
  const uint16_t port = world.listen();
  auto [client, conn] = world.accept(port);
  Micros came_at = kNever;
  world.log.on_write = [&] {
    const Micros before = read_mono();
    do {
      came_at = read_mono();
    } while (came_at == before);
  };
  client.send("x");
  REQUIRE(world.until([&] { return world.process.counts[NetEvent::Kind::closed] == 1; }));
  REQUIRE(world.log.lines.size() == 1);
  CHECK(world.process.last_turn.mono >= came_at);
}

TEST_CASE("Loop: each turn is told how long the last one took") {
  constexpr Micros kLength = 3 * kMicrosPerMilli;
  World world;
  world.process.on_event = [&](const NetEvent&) {
    for (const Micros began = read_mono(); read_mono() < began + kLength;) {
    }
  };
  const uint16_t port = world.listen();
  Client client(port);
  REQUIRE(world.until([&] { return world.process.turns == 1; }));
  CHECK(world.process.last_turn.worked == 0);
  world.process.wake = read_mono();
  REQUIRE(world.until([&] { return world.process.turns == 2; }));
  CHECK(world.process.last_turn.worked >= kLength);
}

// The loop has no socket and no deadline. So a wait that the job does not end lasts until the watchdog's time.
TEST_CASE("Loop.waker: a DiskThread that has done a job ends the wait", "[sync-beside]") {
  constexpr Micros kWatchdog = 20 * kMicrosPerSecond;
  World world;
  const TempDirectory directory;
  Result<std::unique_ptr<RealDisk>> disk = RealDisk::open_directory(directory.path());
  REQUIRE(disk.ok());
  std::binary_semaphore may_finish(0);
  DiskThread thread(*std::move(disk), world.loop.waker());
  world.process.wake = read_mono() + kWatchdog;
  for (int i = 0; i < 3; ++i) {
    const auto job = thread.submit([&](Disk& on) {
      may_finish.acquire();
      return on.sync_directory();
    });
    world.loop.turn(world.process, 0);  // the loop goes on while the job runs
    CHECK_FALSE(job->done);
    may_finish.release();
    do {
      world.loop.turn(world.process);
    } while (!job->done);
    CHECK(job->status.ok());
    REQUIRE(world.process.turns == 0);
  }
}

TEST_CASE("DiskThread: goes on beside a removal, and wakes a node only for what it awaits", "[sync-in-parallel]") {
  const TempDirectory directory;
  Result<std::unique_ptr<RealDisk>> disk = RealDisk::open_directory(directory.path());
  REQUIRE(disk.ok());
  std::binary_semaphore may_finish(0);
  std::counting_semaphore<> wakes(0);
  {
    DiskThread thread(*std::move(disk), [&] { wakes.release(); }, DiskThread::Wakes::after_awaited_jobs);
    const auto sync = [](Disk& on) { return on.sync_directory(); };
    const auto removal = thread.submit(
        [&](Disk& /*on*/) {
          may_finish.acquire();
          return Status();
        },
        BackgroundDisk::Kind::aside);
    thread.submit(sync);
    const auto awaited = thread.submit(sync, BackgroundDisk::Kind::awaited);
    CHECK(wakes.try_acquire_for(std::chrono::seconds(20)));
    CHECK(awaited->done);
    CHECK_FALSE(removal->done);
    may_finish.release();
  }
  CHECK_FALSE(wakes.try_acquire());
}

TEST_CASE("Loop.waker: a call ends one wait, and the next wait lasts until next_wake()") {
  World world;
  world.loop.waker()();
  world.loop.turn(world.process, 20 * kMicrosPerSecond);
  world.process.wake = read_mono() + 50 * kMicrosPerMilli;
  int waits = 0;
  for (; world.process.turns == 0; ++waits) world.loop.turn(world.process);
  CHECK(waits < 10);
}

TEST_CASE("Loop.run: starts, turns until finished, and gives the outcome") {
  World world;
  bool started = false;
  world.process.on_start = [&](Now now) {
    started = now.mono > 0 && now.wall > 1'600'000'000'000;
    world.process.wake = now.mono;
    return Status();
  };
  world.process.on_event = [](const NetEvent&) {};
  const uint16_t port = world.listen();
  Client client(port);
  world.process.on_event = [&](const NetEvent&) { world.process.done = true; };
  CHECK(world.loop.run(world.process).ok());
  CHECK(started);
}

TEST_CASE("Loop.run: a start that fails is the outcome") {
  World world;
  world.process.on_start = [](Now) { return Status(ErrorCode::permission_denied, "no"); };
  const Status status = world.loop.run(world.process);
  REQUIRE_FALSE(status.ok());
  CHECK(status.message() == "no");
  CHECK(world.process.turns == 0);
}

TEST_CASE("Loop.run: SIGTERM asks the process to stop") {
  World world;
  world.loop.watch_signals();
  world.process.on_start = [](Now) {
    ::raise(SIGTERM);
    return Status();
  };
  CHECK(world.loop.run(world.process).ok());
  CHECK(world.process.stop_requests == 1);
}

TEST_CASE("Loop.watch_signal: SIGHUP calls the function, and the process runs on") {
  World world;
  int hangups = 0;
  world.loop.watch_signals();
  world.loop.watch_signal(SIGHUP, [&] { ++hangups; });
  ::raise(SIGHUP);
  REQUIRE(world.until([&] { return hangups == 1; }));
  CHECK(world.process.stop_requests == 0);
}

TEST_CASE("Loop: a next_wake() of long ago is one that has passed") {
  World world;
  world.process.wake = -kNever;
  const Micros begun = read_mono();
  world.loop.turn(world.process, 10 * kMicrosPerSecond);
  CHECK(read_mono() - begun < 10 * kMicrosPerSecond);
}

TEST_CASE("Loop.run: the last turn's output leaves, also when a second signal ends it") {
  World world;
  world.loop.watch_signals();
  world.process.stops = false;
  auto [client, conn] = world.accept(world.listen());
  world.process.on_event = [&, id = conn](const NetEvent& event) {
    if (event.kind == NetEvent::Kind::input) world.net().output(id)->append("reply");
  };
  client.send("x");
  ::raise(SIGINT);
  ::raise(SIGTERM);
  REQUIRE_FALSE(world.loop.run(world.process).ok());
  client.receive();
  CHECK(client.received == "reply");
}

TEST_CASE("Loop.run: the stop signal of `up` never counts as a second signal", "[one-shutdown]") {
  World world;
  world.loop.watch_signals();
  world.process.on_start = [](Now) {
    for (const int signal : {kStopSignal, SIGTERM, kStopSignal}) ::raise(signal);
    return Status();
  };
  CHECK(world.loop.run(world.process).ok());
  CHECK(world.process.stop_requests == 1);
}

TEST_CASE("Loop.run: a second signal ends it at once") {
  World world;
  world.loop.watch_signals();
  world.process.stops = false;
  world.process.wake = 0;
  world.process.on_start = [](Now) {
    ::raise(SIGINT);
    ::raise(SIGTERM);
    return Status();
  };
  const Status status = world.loop.run(world.process);
  REQUIRE_FALSE(status.ok());
  CHECK(status.message().find("second signal") != std::string_view::npos);
  CHECK(world.process.stop_requests == 1);
}

}  // namespace chainring::io
