// Host names are looked up beside the loop. The name server is a function of the test.
#include <chrono>
#include <condition_variable>
#include <mutex>

#include "base/text.h"
#include "io/net/host_cache.h"
#include "tests/io/support.h"

namespace chainring::io {
namespace {

SocketAddress loopback(uint8_t last = 1) { return *numeric_address({concat("127.0.0.", last), 0}); }

Status unknown_host() { return Status(ErrorCode::invalid_argument, "cannot find the host 'n1.example'"); }

// A name server that answers when the test wants it to. Who asks gives up after ten seconds, so that a loop that waits
// for the answer itself fails the test and does not stand still for good.
class NameServer {
 public:
  ~NameServer() { answer(); }
  HostLookup lookup() {
    return [shared = shared_](const std::string&) -> Result<SocketAddress> {
      std::unique_lock lock(shared->mutex);
      ++shared->asked;
      shared->changed.notify_all();
      const bool answered = shared->changed.wait_for(lock, std::chrono::seconds(10), [&] { return shared->answers; });
      if (!answered) ++shared->given_up;
      return loopback();
    };
  }
  void answer() {
    const std::lock_guard lock(shared_->mutex);
    shared_->answers = true;
    shared_->changed.notify_all();
  }
  void await_question() {
    std::unique_lock lock(shared_->mutex);
    shared_->changed.wait(lock, [&] { return shared_->asked > 0; });
  }
  int asked() {
    const std::lock_guard lock(shared_->mutex);
    return shared_->asked;
  }
  int given_up() {
    const std::lock_guard lock(shared_->mutex);
    return shared_->given_up;
  }

 private:
  struct Shared {
    std::mutex mutex;
    std::condition_variable changed;
    bool answers = false;
    int asked = 0;
    int given_up = 0;
  };
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();  // a look-up may outlive the test
};

}  // namespace

TEST_CASE("Network.connect: while a name server does not answer the loop serves on") {
  NameServer names;
  World world({.lookup = names.lookup()});
  const uint16_t port = world.listen();
  const ConnId named = world.net().connect({"n1.example", port});
  REQUIRE(names.given_up() == 0);  // connect() has not waited for the answer
  world.net().output(named)->append("early");
  names.await_question();
  auto [client, conn] = world.accept(port);
  client.send("x");
  REQUIRE(world.until([&] { return world.net().input(conn) == "x"; }));
  CHECK(world.process.counts[NetEvent::Kind::connected] == 0);
  names.answer();
  REQUIRE(world.until(
      [&] { return world.process.accepted.size() == 2 && world.net().input(world.process.accepted[1]) == "early"; }));
  CHECK(world.process.counts[NetEvent::Kind::connected] == 1);
}

TEST_CASE("Network.connect: attempts for one name share a look-up, and a closed one is forgotten") {
  NameServer names;
  World world({.lookup = names.lookup()});
  const uint16_t port = world.listen();
  world.net().close(world.net().connect({"n1.example", port}));
  world.net().connect({"n1.example", port});
  names.await_question();
  names.answer();
  REQUIRE(world.until([&] { return world.process.accepted.size() == 1; }));
  CHECK(names.asked() == 1);
  world.net().connect({"n1.example", port});  // the address is known by now
  REQUIRE(world.until([&] { return world.process.accepted.size() == 2; }));
  CHECK(names.asked() == 1);
}

TEST_CASE(
    "look_up_beside: a name that stands for loopback means the address that this machine's processes are bound to") {
  const auto found = [](const std::string& bind, const std::string& host) {
    const HostLookup hosts_file = [](const std::string& name) -> Result<SocketAddress> {
      if (name == "host3") return unknown_host();
      return *numeric_address({name == "host2" ? "10.0.0.2" : "127.0.1.1", 0});
    };
    const Result<SocketAddress> address = look_up_beside(bind, hosts_file)(host);
    return address.ok() ? to_text(*address) : std::string(address.status().message());
  };
  CHECK(found("10.0.0.1", "host1") == "10.0.0.1:0");
  CHECK(found("127.0.0.1", "host1") == "127.0.0.1:0");
  CHECK(found("10.0.0.1", "host2") == "10.0.0.2:0");
  CHECK(found("10.0.0.1", "host3") == unknown_host().message());
  CHECK(found("10.0.0.1", "localhost") == "127.0.1.1:0");
  CHECK(found("0.0.0.0", "host1") == "127.0.1.1:0");  // who is bound to all addresses is reached there, too
}

TEST_CASE("HostCache: one look-up at a time, and again when the answer is old") {
  HostCache hosts;
  HostCache::Found found = hosts.find("n1", 0);
  CHECK(found.look_up);
  CHECK_FALSE(found.address.has_value());
  CHECK_FALSE(hosts.find("n1", 1).look_up);
  CHECK_FALSE(hosts.on_answer("n1", loopback(), 2));
  found = hosts.find("n1", HostCache::kFreshFor);
  CHECK_FALSE(found.look_up);
  REQUIRE(found.address.has_value());
  found = hosts.find("n1", HostCache::kFreshFor + 2);
  CHECK(found.look_up);
  CHECK(found.address.has_value());  // used meanwhile
}

TEST_CASE("HostCache: the last address outlives a failure, and each side of an outage is told once") {
  HostCache hosts;
  const auto ask = [&](Micros now) { return hosts.find("n1", now).address.has_value(); };
  CHECK_FALSE(ask(0));
  CHECK_FALSE(hosts.on_answer("n1", loopback(), 0));
  const Micros later = 2 * HostCache::kFreshFor;
  CHECK(ask(later));
  CHECK(hosts.on_answer("n1", unknown_host(), later));
  CHECK(ask(2 * later));
  CHECK_FALSE(hosts.on_answer("n1", unknown_host(), 2 * later));
  CHECK(ask(3 * later));
  CHECK(hosts.on_answer("n1", loopback(2), 3 * later));
  const HostCache::Found found = hosts.find("n1", 3 * later);
  CHECK(to_text(*found.address) == "127.0.0.2:0");
}

TEST_CASE("HostCache: hosts are bounded, and the one forgotten was not asked for lately") {
  HostCache hosts;
  for (size_t i = 0; i <= HostCache::kHostsMax; ++i) {
    const std::string host = concat("n", i);
    static_cast<void>(hosts.find(host, static_cast<Micros>(i)));
    static_cast<void>(hosts.on_answer(host, loopback(), static_cast<Micros>(i)));
  }
  CHECK(hosts.find("n1", 1000).address.has_value());
  CHECK_FALSE(hosts.find("n0", 1000).address.has_value());
}

}  // namespace chainring::io
