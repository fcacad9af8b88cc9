#include "tests/sim/faults/cut_off.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/text.h"
#include "tests/sim/faults/excuses.h"

namespace chainring::sim {
namespace {

constexpr size_t kCutOffMachines = 3;
constexpr Micros kCachesFillWithin = 2 * kMicrosPerSecond;
constexpr Millis kLateWaitersAfterMost = 6000;
constexpr size_t kAskedAgainMost = 3;
constexpr const char* kSentinelClient = "Sentinel client";
constexpr const char* kForLong = "600000";  // milliseconds

// Nothing ever ends these waits, because nobody adds to the keys or releases the lock.
std::vector<PipelineCaller::Command> endless_waits(const std::string& owner) {
  return {{"BLPOP", "idle:a", "0"},
          {"BRPOP", "idle:a", "idle:b", "idle:c", "0"},
          {"BLMOVE", "idle:b", "idle:c", "LEFT", "RIGHT", "0"},
          {"BLMPOP", "0", "1", "idle:c", "LEFT"},
          {"BZPOPMIN", "idle:scored", "0"},
          {"XREAD", "BLOCK", "0", "STREAMS", "idle:stream", "$"},
          {"XREADGROUP", "GROUP", "workers", owner, "BLOCK", "0", "STREAMS", "idle:stream", ">"},
          {"BLPOP", "lock:idle", "0"},
          {"LOCK", "ACQUIRE", "lock:taken", owner, "TTL", "1000", "WAIT", kForLong},
          {"SUBSCRIBE", "idle"},
          {"PSUBSCRIBE", "idle:*"},
          {"SSUBSCRIBE", "idle"}};
}

bool has_error(const PipelineCaller& caller) {
  return caller.reply() && caller.reply()->kind == protocol::ReplyValue::Kind::error;
}

}  // namespace

void CutOff::adapt(Shape& shape, Random& random) {
  const size_t workers = random.percent(20) ? 2 : 1;
  shape = {.nodes = workers * kCutOffMachines,
           .founders = kCutOffMachines,
           .nodes_per_host = workers,
           .are_workers = workers > 1,
           .zones = random.percent(50) ? kCutOffMachines : 0,
           .coordinators = kCutOffMachines,
           .routers = kCutOffMachines,
           .clients = 2,
           .node_clients = 1,
           .spanning_clients = 1,
           .flushes = shape.flushes,
           .reads_keep_to_heads = shape.reads_keep_to_heads,
           .saves = shape.saves,
           .logs = shape.logs,
           .replies_loading = random.percent(50)};
}

void CutOff::run() {
  hosts_.the_operator()->retire();
  cluster_.duties_.leave_lost_slots(true);
  cluster_.fault_injector_.begin(FaultInjector::Mix::none);
  cluster_.run_for(kMicrosPerSecond);
  ask(0, {"XGROUP", "CREATE", "idle:stream", "workers", "$", "MKSTREAM"});
  ask(0, {"LOCK", "ACQUIRE", "lock:taken", "holder", "TTL", kForLong});
  machine_ = choose_machine();
  cluster_.caches_.emplace(world_, hosts_, cluster_.notebook_, cluster_.world_time_, machine_);
  cluster_.run_for(kCachesFillWithin);
  if (hosts_.shape().flushes) cluster_.run_for(kCachesFillWithin);
  const std::vector<Waiter> early = start_waiters(machine_);
  const std::vector<Waiter> elsewhere = start_waiters((machine_ + 1) % kCutOffMachines);
  const HostId worker = call(machine_, {{"RPOP", "idle:a"}, {"BRPOP", "idle:a", "0"}}, kSentinelClient);
  const bool was_master = named_master() == machine_;
  cluster_.run_for(kMicrosPerSecond / 2);
  check_still_waiting(early);

  cut();
  const Micros late_after = world_.between(0, kLateWaitersAfterMost);
  cluster_.run_for(late_after);
  const std::vector<Waiter> late = start_waiters(machine_);
  cluster_.run_for(kOutageToldWithin - late_after);
  check_told(early);
  if (was_master && !caller(worker).closed())
    note(concat("the Sentinels had named r", machine_ + 1, ". It is cut off, and keeps their client"));
  check_health_commands();
  cluster_.run_for(std::max(late_after, kCachesFillWithin));
  check_told(late);
  check_still_waiting(elsewhere);
  if (!cluster_.violation_.empty()) findings_.push_back(cluster_.violation_);
  cluster_.violation_ = join_with("\n", findings_);

  for (const HostId host : callers_) world_.kill(host);
  cluster_.fault_injector_.end();
}

size_t CutOff::choose_machine() {
  const uint64_t kind = cluster_.plan_.seed % 4;
  if (kind == 2) return named_master();
  if (kind == 3) {
    for (const HostId host : hosts_.coordinators()) {
      if (hosts_.coordinator(host) == hosts_.leader()) return hosts_.machine_of(host);
    }
  }
  const auto is_head = [this](HostId node) {
    return cluster_.invariants_.serves(node, hosts_.slot_at(node, "idle:a"));
  };
  const auto head = std::ranges::find_if(hosts_.nodes(), is_head);
  return head == hosts_.nodes().end() ? 0 : hosts_.machine_of(*head);
}

size_t CutOff::named_master() {
  const protocol::ReplyValue master = ask(0, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"}, kSentinelClient);
  for (size_t router = 0; router < kCutOffMachines; ++router) {
    if (!master.items.empty() && master.items.back().text == concat(hosts_.router_port(router))) return router;
  }
  cluster_.violate("nothing fails, and the Sentinels name no router");
  return 0;
}

// In some worlds, only what the machine sends is lost, or only what it should receive.
void CutOff::cut() {
  const uint64_t way = world_.random().below(8);
  world_.say("cut off", concat("machine ", machine_ + 1,
                               way == 0   ? " cannot send"
                               : way == 1 ? " cannot receive"
                                          : ""));
  for_each_path(hosts_.on_machine(machine_), hosts_.servers(), [&](HostId from, HostId to) {
    if (way != (hosts_.machine_of(from) == machine_ ? 1 : 0)) world_.cut(from, to, true);
  });
  world_.counts().add(Fault::machine_cut_off);
}

std::vector<CutOff::Waiter> CutOff::start_waiters(size_t router) {
  std::vector<Waiter> waiters;
  for (const Command& command : endless_waits(concat("owner", callers_.size()))) {
    if (command[0] == "XREADGROUP" && hosts_.shape().flushes) continue;  // FLUSHALL removes its group
    const std::string what = concat(join_with(" ", command), " from ", world_.now(), " at r", router + 1);
    waiters.push_back({call(router, {command}), what, command[0].ends_with("SUBSCRIBE")});
  }
  return waiters;
}

void CutOff::check_told(const std::vector<Waiter>& waiters) {
  std::vector<std::string> untold;
  for (const Waiter& waiter : waiters) {
    if (!caller(waiter.host).closed() && !has_error(caller(waiter.host))) untold.push_back(waiter.what);
  }
  if (untold.empty()) return;
  note(concat("a machine is cut off, and these clients have got neither an error nor a close by ", world_.now(), ": ",
              join_with("; ", untold)));
}

void CutOff::check_still_waiting(const std::vector<Waiter>& waiters) {
  for (const Waiter& waiter : waiters) {
    const PipelineCaller& client = caller(waiter.host);
    if (!client.closed() && !has_error(client) && client.reply().has_value() == waiter.is_subscriber) continue;
    note(concat("a router has its cluster, and does not keep ", waiter.what,
                " waiting: ", client.closed() ? "it is closed" : client.reply().value_or(protocol::ReplyValue()).text));
  }
}

void CutOff::check_health_commands() {
  const bool is_loading = hosts_.shape().replies_loading;
  const std::string ping = ask(machine_, {"PING"}).text;
  const bool says_loading = ask(machine_, {"INFO", "persistence"}).text.find("\nloading:1") != std::string::npos;
  if (is_loading && (!ping.starts_with("LOADING") || !says_loading)) {
    note(concat("r", machine_ + 1, " is cut off with `outage-reply loading`. PING gets ", ping,
                ", and INFO says loading:", says_loading ? 1 : 0));
  }
  if (const std::string other = ask((machine_ + 1) % kCutOffMachines, {"PING"}).text; other != "PONG")
    note(concat("a router has its cluster, and PING gets ", other));
}

// After a violation the run has stopped, so nothing follows from what the clients have got.
void CutOff::note(std::string finding) {
  if (cluster_.violation_.empty()) findings_.push_back(std::move(finding));
}

HostId CutOff::call(size_t router, const std::vector<Command>& commands, const std::string& address) {
  const auto make = [](Transport& transport, Random&, Log&) { return std::make_unique<PipelineCaller>(transport); };
  const HostId host = callers_.emplace_back(world_.add_host(address, 0, make, 0));
  world_.start(host);
  static_cast<PipelineCaller&>(*world_.process(host)).call(hosts_.router_port(router), commands);
  return host;
}

// A router that is cut off may disconnect any client.
protocol::ReplyValue CutOff::ask(size_t router, const Command& command, const std::string& address) {
  const std::string unanswered = concat("r", router + 1, " does not answer ", command.front());
  for (size_t tries = 0; tries < kAskedAgainMost; ++tries) {
    const PipelineCaller& client = caller(call(router, {command}, address));
    cluster_.wait(kOutageToldWithin, unanswered, [&] { return client.reply() || client.closed(); });
    if (client.reply()) return *client.reply();
  }
  cluster_.violate(unanswered);
  return {};
}

const PipelineCaller& CutOff::caller(HostId host) const {
  return static_cast<const PipelineCaller&>(*world_.process(host));
}

}  // namespace chainring::sim
