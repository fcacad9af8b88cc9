// The simulated world has the faults that world.h describes, and no others.
#include "tests/sim/world.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::sim;

namespace {

constexpr uint16_t kPort = 7000;

const std::string kWord = "word ";

// Sends a word every millisecond to the host that it connects to, and connects again when the stream ends.
class Talker final : public Process {
 public:
  Talker(Transport& transport, const std::string& word, std::vector<ConnId>& dialled)
      : transport_(transport), word_(word), dialled_(dialled) {}
  Status start(Now now) override {
    turn(now, {});
    return {};
  }
  void turn(Now now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.kind == NetEvent::Kind::closed) conn_ = kNoConn;
    }
    if (conn_ == kNoConn) dialled_.push_back(conn_ = transport_.connect({"127.0.0.1", kPort}));
    if (std::string* out = transport_.output(conn_)) out->append(word_);
    next_ = now.mono + kMicrosPerMilli;
  }
  [[nodiscard]] size_t unsent() const { return transport_.unsent(conn_); }
  Micros next_wake() const override { return next_; }
  void request_stop(Now) override {}
  bool finished() const override { return false; }
  Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  const std::string& word_;
  std::vector<ConnId>& dialled_;
  ConnId conn_ = kNoConn;
  Micros next_ = 0;
};

struct Heard {
  Micros at;  // true time
  ConnId on;
  size_t bytes;
};

class Listener final : public Process {
 public:
  Listener(Transport& transport, const World& world, std::vector<Heard>& heard)
      : transport_(transport), world_(world), heard_(heard) {}
  Status start(Now) override { return transport_.listen({"127.0.0.1", kPort}).status(); }
  void turn(Now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.kind != NetEvent::Kind::input) continue;
      const size_t bytes = transport_.input(event.conn).size();
      transport_.consume(event.conn, bytes);
      heard_.push_back({world_.now(), event.conn, bytes});
    }
  }
  Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  bool finished() const override { return false; }
  Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  const World& world_;
  std::vector<Heard>& heard_;
};

struct SmallWorld {
  SmallWorld() {
    listener = world.add_host(
        "listener", kPort,
        [this](Transport& transport, Random&, Log&) { return std::make_unique<Listener>(transport, world, heard); }, 0);
    talker = world.add_host(
        "talker", kPort + 1,
        [this](Transport& transport, Random&, Log&) { return std::make_unique<Talker>(transport, word, dialled); }, 0);
    world.start(listener);
    world.start(talker);
  }
  void run_for(Micros length) { world.run_until(world.now() + length); }
  // The longest time without a received word.
  [[nodiscard]] Micros longest_silence() const {
    Micros longest = 0;
    for (size_t i = 1; i < heard.size(); ++i) longest = std::max(longest, heard[i].at - heard[i - 1].at);
    return longest;
  }

  World world{1, false};
  std::string word = kWord;
  std::vector<Heard> heard;
  std::vector<ConnId> dialled;
  HostId listener = 0, talker = 0;
};

}  // namespace

TEST_CASE("World: words arrive soon, on one stream") {
  SmallWorld scene;
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.heard.size() > 500);
  CHECK(scene.dialled.size() == 1);
  CHECK(scene.longest_silence() < 50 * kMicrosPerMilli);
}

TEST_CASE("World.stall: what a stalled turn says leaves when it is over") {
  SmallWorld scene;
  scene.run_for(kMicrosPerSecond);
  scene.world.stall(scene.talker, 300 * kMicrosPerMilli);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.longest_silence() >= 300 * kMicrosPerMilli);
  CHECK(scene.longest_silence() < 350 * kMicrosPerMilli);
  CHECK(scene.dialled.size() == 1);
}

TEST_CASE("World.drop_large_packets: a stream stalls at its first large write, until the path heals") {
  SmallWorld scene;
  scene.world.drop_large_packets(scene.talker, scene.listener, true);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.heard.size() > 500);
  scene.word.assign(kPacketBytesMax + 1, 'x');
  scene.run_for(50 * kMicrosPerMilli);
  scene.word = kWord;
  scene.heard.clear();
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.heard.empty());
  scene.world.heal_all();
  scene.run_for(kMicrosPerMilli);
  REQUIRE(!scene.heard.empty());
  CHECK(scene.heard.front().bytes > kPacketBytesMax);
}

TEST_CASE("World.delay_path: only one direction is late") {
  SmallWorld scene;
  scene.run_for(kMicrosPerSecond);
  scene.world.delay_path(scene.listener, scene.talker, 300 * kMicrosPerMilli);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.longest_silence() < 50 * kMicrosPerMilli);
  scene.world.delay_path(scene.talker, scene.listener, 300 * kMicrosPerMilli);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.longest_silence() > 250 * kMicrosPerMilli);
}

TEST_CASE("World.slow: each turn takes so many times as long") {
  SmallWorld scene;
  scene.run_for(kMicrosPerSecond);
  const size_t quick = scene.heard.size();
  scene.world.slow(scene.talker, 100);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.heard.size() - quick < quick / 2);
  CHECK(scene.heard.size() - quick > 50);
}

TEST_CASE("World: more than a link takes waits at its sender, and what comes behind it as well") {
  SmallWorld scene;
  scene.world.faults().bytes_per_us = 100;
  scene.word = std::string(200'000, 'x');  // every millisecond: twice as much as the link takes
  scene.run_for(100 * kMicrosPerMilli);
  const size_t unsent = static_cast<Talker&>(*scene.world.process(scene.talker)).unsent();
  CHECK(unsent > 8'000'000);
  CHECK(unsent < 12'000'000);
  scene.word = kWord;
  size_t heard = 0;
  for (const Heard& one : scene.heard) heard += one.bytes;
  CHECK(heard > 8'000'000);
  CHECK(heard < 10'000'000);
  scene.run_for(50 * kMicrosPerMilli);
  CHECK(scene.heard.back().bytes > kWord.size());
  scene.run_for(100 * kMicrosPerMilli);
  CHECK(scene.heard.back().bytes == kWord.size());
  CHECK(static_cast<Talker&>(*scene.world.process(scene.talker)).unsent() == 0);
}

TEST_CASE("World.cut: what a cut holds up comes when it is mended") {
  SmallWorld scene;
  scene.world.cut(scene.talker, scene.listener, true);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.heard.empty());
  scene.world.cut(scene.talker, scene.listener, false);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.heard.size() > 500);
}

TEST_CASE("World: an old stream's words may come after those of a new one") {
  SmallWorld scene;
  scene.world.faults().late_per_100k = 1000;
  bool overtaken = false;
  for (int second = 0; second < 20 && !overtaken; ++second) {
    scene.run_for(kMicrosPerSecond);
    for (size_t i = 1; i < scene.heard.size(); ++i) overtaken |= scene.heard[i].on < scene.heard[i - 1].on;
  }
  CHECK(overtaken);
  CHECK(scene.world.counts().of(static_cast<size_t>(Fault::stream_late)) > 0);
  CHECK(scene.dialled.size() > 1);
}

TEST_CASE("World: clocks drift and step, and a monotonic one never jumps") {
  SmallWorld scene;
  const Now begun = scene.world.local_now(scene.talker);
  scene.world.set_drift(scene.talker, 10'000);
  CHECK(scene.world.local_now(scene.talker).mono == begun.mono);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.world.local_now(scene.talker).mono == begun.mono + 1'010'000);
  scene.world.set_drift(scene.talker, -10'000);
  scene.run_for(kMicrosPerSecond);
  CHECK(scene.world.local_now(scene.talker).mono == begun.mono + 2'000'000);
  scene.world.set_wall(scene.talker, -250);
  CHECK(scene.world.local_now(scene.talker).wall == begun.wall + 2000 - 250);
}
