// A simulated cluster in which a test plays one scene by hand, without random faults.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/resp.h"
#include "protocol/slot.h"
#include "tests/sim/hosts.h"

#include <catch2/catch.hpp>
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "tests/sim/clients/pipeline_caller.h"

namespace chainring::sim {

using Command = PipelineCaller::Command;

class Scene {
 public:
  // Starts all processes.
  explicit Scene(const Shape& shape, uint64_t seed = 7) : world_(seed, false), hosts_(world_, shape, notebook_, time_) {
    caller_ = add_caller("caller", 8000);
    for (const HostId host : hosts_.servers()) world_.start(host);
    world_.start(caller_);
  }

  // The last reply of this router; none when the connection has ended.
  std::optional<protocol::ReplyValue> ask(size_t router, const std::vector<Command>& commands) {
    return ask_at(static_cast<uint16_t>(kRouterPort + router), commands);
  }
  // The same of any process.
  std::optional<protocol::ReplyValue> ask_at(uint16_t port, const std::vector<Command>& commands) {
    const PipelineCaller& caller = call(caller_, port, commands);
    wait([&] { return caller.reply() || caller.closed(); });
    return caller.reply();
  }
  // The same by a new client, which is not waited for.
  const PipelineCaller& begin(size_t router, const std::vector<Command>& commands) {
    const HostId other = add_caller("other caller", 8001);
    world_.start(other);
    return call(other, static_cast<uint16_t>(kRouterPort + router), commands);
  }

  void wait(const std::function<bool()>& done) {
    const Micros until = world_.now() + 60 * kMicrosPerSecond;
    while (!done()) {
      REQUIRE(world_.now() < until);
      world_.run_until(world_.now() + kMicrosPerMilli);
    }
  }

  // The member at this place of the chain that has the key.
  [[nodiscard]] HostId member(const std::string& key, size_t place) const {
    const MemberId member = chain(key).at(place);
    return *std::find_if(hosts_.nodes().begin(), hosts_.nodes().end(),
                         [&](HostId host) { return world_.running(host) && hosts_.node(host)->self() == member; });
  }
  [[nodiscard]] const std::vector<MemberId>& chain(const std::string& key) const {
    return table().range(protocol::slot_of(key)).chain;
  }
  // The newest that a node knows.
  [[nodiscard]] const ring::Table& table() const {
    const node::Node* newest = nullptr;
    for (const HostId host : hosts_.nodes()) {
      const node::Node* node = hosts_.node(host);
      if (node != nullptr && (newest == nullptr || node->table().version() > newest->table().version())) newest = node;
    }
    return newest->table();
  }
  // The coordinators have a leader, and the slot three members, each of which serves it under the newest table.
  [[nodiscard]] bool is_whole(const std::string& key) const {
    const ring::Table& newest = table();
    if (!newest.has_ranges() || hosts_.leader() == nullptr) return false;
    const Slot slot = protocol::slot_of(key);
    const protocol::TableRange& range = newest.range(slot);
    return range.chain.size() == 3 && range.next_epoch == 0 &&
           std::all_of(range.chain.begin(), range.chain.end(), [&](MemberId member) {
             const node::Node* node = hosts_.node_of(member);
             return node != nullptr && node->store().chains().view(slot).active;
           });
  }

  void set_maxmemory(HostId node, uint64_t bytes) { hosts_.set_maxmemory(node, bytes); }
  void set_disk_time(HostId host, Micros time) { hosts_.set_disk_time(host, time); }
  void stall_disk(HostId host, Micros length) { hosts_.stall_disk(host, length); }

  [[nodiscard]] World& world() { return world_; }
  [[nodiscard]] const Hosts& hosts() const { return hosts_; }

 private:
  static constexpr size_t kRouterPort = 7379;

  HostId add_caller(const std::string& name, uint16_t port) {
    return world_.add_host(
        name, port, [](Transport& transport, Random&, Log&) { return std::make_unique<PipelineCaller>(transport); }, 0);
  }
  const PipelineCaller& call(HostId host, uint16_t port, const std::vector<Command>& commands) {
    auto& caller = static_cast<PipelineCaller&>(*world_.process(host));
    caller.call(port, commands);
    world_.wake(host);
    return caller;
  }

  World world_;
  Notebook notebook_;
  Micros time_ = 0;
  Hosts hosts_;
  HostId caller_ = 0;
};

}  // namespace chainring::sim
