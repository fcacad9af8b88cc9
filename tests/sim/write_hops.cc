// write_hops: what one SET costs on each hop from a router through a chain of three: allocations, and copies of the
// value. A cluster runs in the simulated world, so this counts the code of the processes alone, without system and
// network.

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstring>
#include <map>
#include <string>

#include "base/text.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/sim/clients/metered_caller.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

namespace {

constexpr size_t kValueBytes = 10'000;  // nothing else that is copied is as long
constexpr int kWrites = 200;

bool counting = false;
size_t allocations = 0;
size_t copies = 0;

void note_copy(size_t bytes) {
  if (counting && bytes >= kValueBytes) ++copies;
}

}  // namespace

// The linker puts these in the place of the library's functions, and chooses their names.
// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" {
void* __real_malloc(size_t bytes);
void* __wrap_malloc(size_t bytes) {
  if (counting) ++allocations;
  return __real_malloc(bytes);
}
void* __real_memcpy(void* to, const void* from, size_t bytes);
void* __real_memmove(void* to, const void* from, size_t bytes);
void* __wrap_memcpy(void* to, const void* from, size_t bytes) {
  note_copy(bytes);
  return __real_memcpy(to, from, bytes);
}
void* __wrap_memmove(void* to, const void* from, size_t bytes) {
  note_copy(bytes);
  return __real_memmove(to, from, bytes);
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace chainring::sim {
namespace {

struct Cost {
  size_t allocations = 0;
  size_t copies = 0;
};

class Cluster {
 public:
  Cluster() : world_(1, false), hosts_(world_, shape(), notebook_, time_) {
    caller_ = world_.add_host(
        "caller", 8000, [](Transport& transport, Random&, Log&) { return std::make_unique<MeteredCaller>(transport); },
        0);
    for (const auto* kind : {&hosts_.coordinators(), &hosts_.nodes(), &hosts_.routers()}) {
      for (const HostId host : *kind) world_.start(host);
    }
    world_.start(caller_);
    world_.run_until(world_.now() + 3 * kMicrosPerSecond);
    world_.code_begins = [](HostId) {
      allocations = copies = 0;
      counting = true;
    };
    world_.code_ended = [this](HostId host) {
      counting = false;
      if (copies == 0) return;  // the turn had other work
      Cost& cost = costs_[role_of(host)];
      cost.allocations += allocations;
      cost.copies += copies;
    };
  }

  void write(const std::string& key, const std::string& value) {
    slot_ = protocol::slot_of(key);
    auto& caller = static_cast<MeteredCaller&>(*world_.process(caller_));
    caller.call(kRouterPort, {"SET", key, value});
    world_.wake(caller_);
    while (!caller.reply()) world_.run_until(world_.now() + 100);
    world_.run_until(world_.now() + 7 * kMicrosPerMilli);  // until it is acknowledged
  }
  void forget() { costs_.clear(); }
  [[nodiscard]] const std::map<std::string, Cost>& costs() const { return costs_; }

 private:
  static constexpr uint16_t kRouterPort = 7379;

  static Shape shape() {
    Shape shape;
    shape.nodes = shape.founders = 3;
    shape.coordinators = shape.routers = 1;
    shape.clients = shape.node_clients = 0;
    return shape;
  }

  [[nodiscard]] std::string role_of(HostId host) const {
    if (!hosts_.is_node(host)) return host == hosts_.routers()[0] ? "router" : "others";
    constexpr std::array kPlaces = {"head", "middle", "tail"};
    const node::Node& node = *hosts_.node(host);
    const std::vector<MemberId>& chain = node.table().range(slot_).chain;
    const auto place = std::find(chain.begin(), chain.end(), node.self()) - chain.begin();
    return kPlaces.at(static_cast<size_t>(place));
  }

  Notebook notebook_;
  Micros time_ = 0;
  World world_;
  Hosts hosts_;
  HostId caller_ = 0;
  Slot slot_ = 0;
  std::map<std::string, Cost> costs_;
};

int run() {
  Cluster cluster;
  const std::string value(kValueBytes, 'x');
  for (const bool measured : {false, true}) {  // the first time the keys are new
    cluster.forget();
    for (int i = 0; i < kWrites; ++i) cluster.write(concat("key", i), value);
    if (!measured) continue;
    std::printf("%-8s%14s%22s\n", "hop", "allocations", "copies of the value");
    for (const char* const hop : {"router", "head", "middle", "tail"}) {
      const Cost& cost = cluster.costs().at(hop);
      std::printf("%-8s%14.1f%22.1f\n", hop, static_cast<double>(cost.allocations) / kWrites,
                  static_cast<double>(cost.copies) / kWrites);
    }
  }
  return 0;
}

}  // namespace
}  // namespace chainring::sim

int main() { return chainring::sim::run(); }
