// A group of real coordinators in the simulated world. Its nodes and its router are fakes that speak only the part of
// the protocol that coordinators see.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/settings/settings.h"
#include "base/text.h"
#include "coordinator/coordinator.h"
#include "peer/coordinator_link.h"
#include "ring/table.h"
#include "tests/sim/world.h"
#include "tests/support/sim_disk.h"

namespace chainring::coordinator {

using sim::HostId;

class UnheardLog final : public Log {
 public:
  void write(LogLevel, std::string_view) override {}
};

// Keeps the errors and warnings.
class ErrorLog final : public Log {
 public:
  void write(LogLevel level, std::string_view text) override {
    if (level == LogLevel::error) errors.emplace_back(text);
    if (level == LogLevel::warning) warnings.emplace_back(text);
  }
  std::vector<std::string> errors, warnings;
};

// A node without data. Each slot has a sequence number that the test sets, and levelling changes it at once.
class FakeNode final : public Process {
 public:
  FakeNode(std::string name, uint16_t port, const Settings& settings, Transport& transport, Random& random);

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  [[nodiscard]] MemberId self() const { return self_; }
  [[nodiscard]] const ring::Table& table() const { return table_; }
  [[nodiscard]] bool has_lease(Micros now) const { return now < lease_until_; }
  [[nodiscard]] uint64_t grants() const { return grants_; }
  [[nodiscard]] bool is_told_to_restart() const { return is_told_to_restart_; }
  // The time of keys that it was told, carried on by its clock; 0: it was told none.
  [[nodiscard]] Millis time(Micros now) const { return time_base_ == 0 ? 0 : time_base_ + now / kMicrosPerMilli; }
  // Whether it serves the slot as head.
  [[nodiscard]] bool serves(Slot slot, Micros now) const;
  // From now on its handshakes name the cluster of its table, as those of a real node do.
  void keep_cluster() { identity_.cluster_id = table_.message().cluster_id; }
  void hold(Slot slot, Sequence applied) { applied_[slot] = applied; }
  [[nodiscard]] Sequence applied(Slot slot) const { return applied_[slot]; }
  [[nodiscard]] const std::vector<protocol::LevelItem>& levels() const { return levels_; }

  [[nodiscard]] bool is_relayed() { return link_.link().is_relayed(); }
  // The holder of its name, when it was refused because of that.
  [[nodiscard]] const std::optional<Address>& name_holder() const { return name_holder_; }
  bool mute = false;     // neither applies tables nor states stops
  bool joins = false;    // the setting `join`
  bool unaware = false;  // never says that it knows what all processes share
  [[nodiscard]] const protocol::Shared& shared() const { return shared_; }
  void forward(const protocol::CrashReport& report) { link_.link().send(protocol::FrameType::crashed, report); }
  [[nodiscard]] Incarnation incarnation() const { return identity_.incarnation; }
  void say_exited(Incarnation who) { link_.link().send(protocol::FrameType::exited, protocol::ExitNotice{who}); }
  void say_cut(protocol::Cut number) { link_.link().send(protocol::FrameType::cut, protocol::CutNumber{number}); }
  std::vector<protocol::Cut> cuts;  // that coordinators have sent
  std::string evict_only;           // its own value
  protocol::LogReport log_report;   // for its heartbeats
  TableVersion applied_before = 0;  // the version that it reports until it applies a table
  std::function<void(const protocol::LevelItem&)> on_level;

 private:
  void on_frame(const protocol::Frame& frame);
  void heartbeat();
  void state_stops();

  peer::PeerIdentity identity_;
  uint16_t port_;
  UnheardLog log_;
  peer::CoordinatorLink link_;
  ring::Table table_;
  MemberId self_ = kNoMember;
  Now now_;
  Micros lease_until_ = 0;
  Micros heartbeat_at_ = 0;
  Micros heard_at_ = 0;
  bool is_told_to_restart_ = false;
  uint64_t grants_ = 0;
  Millis time_base_ = 0;
  std::vector<Sequence> applied_ = std::vector<Sequence>(kSlotCount);
  std::vector<protocol::LevelItem> levels_;
  protocol::Shared shared_;
  std::optional<Address> name_holder_;
};

// Sends commands to the leader, repeatedly until one is answered, as a router does.
class FakeRouter final : public Process {
 public:
  FakeRouter(uint16_t port, const Settings& settings, Transport& transport, Random& random);

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  struct Call {
    uint64_t number = 0;
    std::string command;
    uint16_t flags = 0;
    uint8_t db = 0;
    uint32_t attempt = 0;
    uint64_t sent_as = 0;  // the request id of the last try; 0: not sent on this link
    Micros sent_at = 0;
    int tries = 0;
    int in_line = 0;  // how often the leader has said so
    std::optional<std::string> reply;
    std::optional<protocol::ReplyStatus> refused;  // expired
  };
  // Returns the index in calls(). The call is made in the next turns.
  size_t call(std::string_view line, uint64_t number_again = 0);
  [[nodiscard]] const Call& calls(size_t place) const { return calls_[place]; }
  [[nodiscard]] const protocol::TableMessage& table() const { return table_; }
  [[nodiscard]] const std::optional<Address>& name_holder() const { return name_holder_; }  // as a FakeNode's
  void send_again() { drop_ = true; }                                                       // as if the link had broken
  bool forget_answers = false;              // it never acknowledges answers
  bool unaware = false;                     // as a FakeNode
  Micros patience = 200 * kMicrosPerMilli;  // for a reply, before it sends the request again
  std::vector<protocol::FrameType> heard;   // the frames about crashes, exits and tables, in their order
  void say_exited(Incarnation who) { link_.link().send(protocol::FrameType::exited, protocol::ExitNotice{who}); }
  std::vector<MemberId> accused;  // sent with its subscriptions
  [[nodiscard]] bool is_relayed() { return link_.link().is_relayed(); }

 private:
  void on_frame(const protocol::Frame& frame);
  void send_calls();

  peer::PeerIdentity identity_;
  uint16_t port_;
  UnheardLog log_;
  peer::CoordinatorLink link_;
  protocol::TableMessage table_;
  uint64_t shared_revision_ = 0;
  std::deque<Call> calls_;
  Now now_;
  uint64_t last_request_ = 0;
  uint64_t last_number_ = 0;
  uint32_t attempt_ = 0;
  Epoch term_ = 0;  // of the leader, as its replies say
  Micros subscribe_at_ = 0;
  Micros heard_at_ = 0;
  bool drop_ = false;
  std::optional<Address> name_holder_;
};

class Group {
 public:
  struct Options {
    size_t coordinators = 3;
    uint64_t seed = 1;
    std::map<Setting, std::string> settings = {};
  };
  explicit Group(const Options& options);

  Coordinator* coordinator(size_t i) { return dynamic_cast<Coordinator*>(world.process(coordinators_[i])); }
  // The only coordinator that leads and is ready; nullptr: there is none.
  Coordinator* leader();
  [[nodiscard]] size_t leader_index();
  void start_coordinators() {
    for (size_t i = 0; i < coordinators_.size(); ++i) start(i);
  }
  void start(size_t i) { world.start(coordinators_[i]); }
  void kill(size_t i);  // data that was not synced is lost
  [[nodiscard]] HostId host(size_t i) const { return coordinators_[i]; }
  testing::SimDisk& disk(size_t i) { return *disks_[i]; }
  void replace_disk(size_t i) { *disks_[i] = testing::SimDisk(); }
  // Moves the disk's content to the caller and leaves an empty disk. REQUIRES: its coordinator does not run.
  testing::SimDisk take_disk(size_t i) { return std::exchange(*disks_[i], testing::SimDisk()); }
  // Changes a setting of coordinators that are started later.
  void configure(Setting id, std::string value) { options_.settings[id] = std::move(value); }

  // Gives a coordinator a memory limit from its next start on; 0: none.
  void limit_memory(size_t i, int64_t bytes) { memory_limits_[i] = bytes; }

  // Adds another coordinator with an empty disk and does not start it; returns its index. Its configuration has the
  // founders and itself.
  size_t new_coordinator();
  // Gives it another address from its next start on, with the same disk. Only its own configuration knows the address.
  void move(size_t i);
  [[nodiscard]] std::string name_of(size_t i) const { return concat("c", i + 1); }
  [[nodiscard]] std::string add_command(size_t i) const;
  [[nodiscard]] std::string remove_command(size_t i) const { return concat("RING COORDINATOR REMOVE ", name_of(i)); }
  // The names of the voters by the leader's Raft configuration and roster. A name in brackets is in one of the two
  // only.
  [[nodiscard]] std::string voters();

  // Starts a node, or its next incarnation.
  FakeNode& node(const std::string& name);
  FakeNode& running(const std::string& name) { return *dynamic_cast<FakeNode*>(world.process(nodes_.at(name))); }
  void kill_node(const std::string& name) { world.kill(nodes_.at(name)); }
  [[nodiscard]] HostId node_host(const std::string& name) const { return nodes_.at(name); }
  FakeRouter& router();
  // A further process with the name of one that may be running, at another address. It is not among those that the
  // other functions look at.
  FakeNode& second_node(const std::string& name);
  FakeRouter& second_router();
  HostId second_coordinator(size_t i, testing::SimDisk& disk);   // not started; the disk outlives the group
  [[nodiscard]] HostId router_host() const { return *router_; }  // REQUIRES: the router was started

  void pass(Micros time) { world.run_until(world.now() + time); }
  // Runs until the condition holds; false: not within the time.
  bool within(Micros time, const std::function<bool()>& condition);
  bool has_leader() {
    return within(5 * kMicrosPerSecond, [&] { return leader() != nullptr; });
  }
  // Sends a command by the router and returns the reply.
  std::string ask(std::string_view line);
  // Whether every slot is served by exactly one node.
  bool all_served();
  [[nodiscard]] std::vector<std::string> chain_of(Slot slot);  // names of the chain in force at the leader

  // Errors that coordinators have logged since the last call.
  [[nodiscard]] std::vector<std::string> errors() { return std::exchange(log_.errors, {}); }
  [[nodiscard]] std::vector<std::string> warnings() { return std::exchange(log_.warnings, {}); }

  // Whether one of them has logged a warning with this text.
  [[nodiscard]] bool warned(std::string_view text) const {
    return std::any_of(log_.warnings.begin(), log_.warnings.end(),
                       [&](const std::string& line) { return line.find(text) != std::string::npos; });
  }

 private:
  std::deque<ImmediateDisk> writers_;  // one for each start of a coordinator; they outlive the world

 public:
  sim::World world;

 private:
  [[nodiscard]] Settings founders() const;
  [[nodiscard]] Settings settings_of(size_t i) const;
  HostId host_for(size_t i);
  std::unique_ptr<Process> make_coordinator(const Settings& settings, Transport& transport, Disk& disk, Random& random);

  Options options_;
  std::map<size_t, int64_t> memory_limits_;
  ErrorLog log_;
  std::vector<uint16_t> ports_;  // of the coordinators
  std::vector<std::unique_ptr<testing::SimDisk>> disks_;
  std::vector<HostId> coordinators_;
  std::map<std::string, HostId> nodes_;
  std::optional<HostId> router_;
  uint16_t seconds_ = 0;  // processes with a name that another one has
};

}  // namespace chainring::coordinator
