#include "tests/sim/faults/upgrades.h"

#include <algorithm>
#include <fstream>

#include "coordinator/coordinator.h"
#include "engine/hash/hash_ops.h"
#include "node/node.h"
#include "tests/sim/faults/rollouts.h"
#include "tests/support/source_path.h"

namespace chainring::sim {
namespace {

constexpr Micros kUpgradeStepWithin = 60 * kMicrosPerSecond;
constexpr uint16_t kUpgraderPort = 8990;
constexpr int kMixedRestarts = 6;
// No other client of this scenario makes this op.
constexpr std::array<std::string_view, 1> kMadeUpNames = {"hpexpire"};
constexpr engine::OpCode kMadeUpOp = engine::kHashExpireAt;

std::bitset<256> frozen_op_codes(WireVersion version) {
  std::bitset<256> codes;
  std::ifstream file(testing::source_path(concat("tests/releases/wire-", version, "/ops.txt")));
  for (std::string line; std::getline(file, line);) codes.set(std::stoul(line));
  // The engine alone does not make these.
  for (const auto code : {engine::OpCode::publish, engine::OpCode::publish_sharded, engine::OpCode::staged})
    codes.set(static_cast<size_t>(code));
  return codes;
}

}  // namespace

void Upgrades::adapt(Shape& shape, Random& random) {
  Rollouts::adapt(shape);
  shape.copy_rate = 0;
  shape.stop_within = 0;
  shape.coordinators = std::max<size_t>(shape.coordinators, 3);
  shape.logs = shape.logs || random.percent(30);
}

// The first coordinator is old, so the cluster has to begin with the older version whoever leads.
Upgrades::Upgrades(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world_),
      hosts_(cluster.hosts_),
      on_end_(world_.on_end),
      is_made_up_(cluster.plan_.seed % 2 == 0),
      old_(is_made_up_ ? Release() : Release{"previous", oldest_spoken(kWireVersion), {}}),
      new_(is_made_up_ ? Release{"next", kWireVersion + 1, kMadeUpNames} : Release()),
      old_ops_(frozen_op_codes(old_.newest)) {
  if (is_made_up_) old_ops_.reset(static_cast<size_t>(kMadeUpOp));
  servers_ = hosts_.servers();
  for (const HostId host : servers_)
    world_.install(host, host != servers_[0] && world_.random().percent(30) ? new_ : old_);
  caller_ = world_.add_host(
      "upgrader", kUpgraderPort,
      [](Transport& transport, Random&, Log&) { return std::make_unique<PipelineCaller>(transport); }, 0);
  world_.on_send = [this](HostId, HostId to, std::string_view bytes) { check_output(to, bytes); };
  world_.on_end = [this](HostId host) {
    if (host != exiting_) return on_end_(host);
    outcome_ = world_.process(host)->outcome();
  };
}

Upgrades::~Upgrades() {
  world_.on_send = nullptr;
  world_.on_end = on_end_;
}

void Upgrades::run() {
  hosts_.the_operator()->retire();
  cluster_.duties_.leave_lost_slots(true);
  world_.start(caller_);
  cluster_.run_for(kMicrosPerSecond / 2);  // the clients write their first keys
  for (int i = 0; i < kMixedRestarts; ++i) {
    const HostId host = any_of(servers_);
    restart(host, is_old(host) ? new_ : old_);
    use_new_command(false);
  }
  start_misfit({"later", static_cast<WireVersion>(new_.newest + 1), {}});
  const HostId last = any_of(servers_);
  for (const HostId host : servers_) {
    if (is_old(host) != (host == last)) restart(host, host == last ? old_ : new_);
  }
  use_new_command(false);
  try_to_finish_early();
  restart(last, new_);
  finish();
  use_new_command(true);
  start_misfit(old_);
  restart(any_of(hosts_.coordinators()), new_);
}

bool Upgrades::is_old(HostId host) const {
  return host <= servers_.back() && world_.running(host) && world_.version(host).release().newest == old_.newest;
}

void Upgrades::stop(HostId host) {
  if (!world_.running(host)) return;
  exiting_ = host;
  outcome_ = {};
  world_.random().percent(30) ? world_.kill(host) : world_.request_stop(host);
  cluster_.wait(kUpgradeStepWithin, "a process does not exit", [&] { return !world_.running(host); });
  if (!outcome_.ok()) cluster_.violate(concat(world_.name(host), " failed: ", outcome_.message()));
  exiting_.reset();
  hosts_.disk_of(host).crash(world_.random());
}

void Upgrades::restart(HostId host, const Release& release) {
  stop(host);
  if (!cluster_.violation_.empty()) return;
  world_.install(host, release);
  world_.start(host);
  const auto is_ready = [this](HostId one) {
    return world_.running(one) && world_.process(one)->readiness(world_.local_now(one)).ok();
  };
  cluster_.wait(kUpgradeStepWithin,
                concat(world_.name(host), " got release ", release.number, ", and some process is not ready"),
                [&] { return std::ranges::all_of(servers_, is_ready) && cluster_.all_in_place(); });
}

// A real program of the older release would not know the command, so only routers and heads of the newer one get it.
void Upgrades::use_new_command(bool must_work) {
  if (!is_made_up_ || !cluster_.violation_.empty()) return;
  const std::string key = concat("up:", world_.random().below(1000));  // none of kMovingRules matches it
  const MemberId head =
      hosts_.node(hosts_.nodes()[0])->table().range(hosts_.slot_at(hosts_.nodes()[0], key)).chain.at(0);
  const auto is_old_head = [&](HostId node) { return is_old(node) && hosts_.node(node)->self() == head; };
  std::vector<PipelineCaller::Command> commands;
  if (!is_old(hosts_.routers()[0])) commands.push_back({"HPEXPIRE", key, "600000", "FIELDS", "1", "a"});
  if (std::ranges::none_of(hosts_.nodes(), is_old_head))
    commands.push_back({"EVAL", "return redis.call('hpexpire', KEYS[1], 700000, 'fields', 1, 'a')", "1", key});
  for (const PipelineCaller::Command& command : commands) {
    const std::string error = ask({{"SELECT", "9"}, {"HSET", key, "a", "1"}, command});
    if (must_work && !error.empty())
      cluster_.violate(concat("the upgrade is finished, and a new command gets: ", error));
  }
}

void Upgrades::try_to_finish_early() {
  const auto old = std::ranges::find_if(servers_, [this](HostId host) { return is_old(host); });
  if (old == servers_.end()) return;
  std::string reply;
  cluster_.wait(kUpgradeStepWithin, "the leader does not decide whether to finish", [&] {
    reply = ask({{"RING", "UPGRADE", "FINISH"}});
    return !reply.starts_with("TRYAGAIN");
  });
  if (reply.find(concat(' ', world_.name(*old))) == std::string::npos)
    cluster_.violate(concat("[finish-when-all] ", world_.name(*old), " is old, and the leader answers: ", reply));
}

// In half of the runs the leader dies while its entry is in flight.
void Upgrades::finish() {
  cluster_.run_for(2 * kMicrosPerSecond);  // the leader waits that long for routers
  const auto leader = std::ranges::find(hosts_.coordinators(), hosts_.leader(),
                                        [this](HostId host) { return hosts_.coordinator(host); });
  if (cluster_.violation_.empty() && hosts_.leader() != nullptr && world_.random().percent(50)) {
    call({{"RING", "UPGRADE", "FINISH"}});
    cluster_.run_for(static_cast<Micros>(world_.random().below(8 * kMicrosPerMilli)));
    world_.kill(*leader);
    hosts_.disk_of(*leader).crash(world_.random());
    restart(*leader, new_);
  }
  cluster_.wait(kUpgradeStepWithin, "all are new, and the upgrade cannot be finished",
                [this] { return ask({{"RING", "UPGRADE", "FINISH"}}) == "OK"; });
  cluster_.wait(kUpgradeStepWithin, "[version-spreads] some process does not learn the new version", [this] {
    return std::ranges::all_of(servers_, [this](HostId host) { return hosts_.cluster_version(host) == new_.newest; });
  });
}

void Upgrades::start_misfit(const Release& release) {
  const HostId host = any_of(world_.random().percent(50) ? hosts_.nodes() : hosts_.routers());
  stop(host);
  if (!cluster_.violation_.empty()) return;
  exiting_ = host;
  world_.install(host, release);
  world_.start(host);
  cluster_.wait(5 * kMicrosPerSecond, "[misfit-refuses] a program that does not speak the cluster version goes on",
                [&] { return !world_.running(host); });
  if (outcome_.message().find("the cluster has wire version") == std::string_view::npos)
    cluster_.violate(concat("[misfit-refuses] the program exits with: ", outcome_.message()));
  exiting_.reset();
  restart(host, new_);
}

// The production code checks the version of a frame, but it knows all ops.
void Upgrades::check_output(HostId to, std::string_view bytes) {
  if (!is_old(to)) return;
  for (protocol::Frame frame; protocol::parse_frame(bytes, frame) == protocol::FrameState::ready;
       bytes.remove_prefix(frame.size)) {
    if (frame.version == 0)
      cluster_.violate(concat("a frame of type ", static_cast<int>(frame.type), " has no version"));
    const auto batch = frame.type == protocol::FrameType::records ? frame.read<protocol::Records>() : std::nullopt;
    if (!batch) continue;
    for (const protocol::Record& record : batch->records) {
      engine::for_each_op(record.ops, [&](const engine::Op& op, std::string_view) {
        const auto code = static_cast<size_t>(engine::effective_code(op));
        if (!old_ops_[code])
          cluster_.violate(concat("[new-behaviour-waits] ", world_.name(to), " is old, and is sent the op ", code));
      });
    }
  }
}

const PipelineCaller& Upgrades::call(const std::vector<PipelineCaller::Command>& commands) {
  auto& caller = static_cast<PipelineCaller&>(*world_.process(caller_));
  caller.call(hosts_.router_port(0), commands);
  world_.wake(caller_);
  return caller;
}

std::string Upgrades::ask(const std::vector<PipelineCaller::Command>& commands) {
  const PipelineCaller& caller = call(commands);
  cluster_.wait(kUpgradeStepWithin, "a router does not answer", [&] { return caller.reply().has_value(); });
  return caller.reply().value_or(protocol::ReplyValue()).text;
}

}  // namespace chainring::sim
