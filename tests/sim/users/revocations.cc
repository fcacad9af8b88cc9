#include "tests/sim/users/revocations.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "engine/keyspace/entry.h"
#include "node/node.h"
#include "protocol/slot.h"

namespace chainring::sim {
namespace {

constexpr uint16_t kAccountPorts = 9600;
constexpr Micros kUsersMadeWithin = 10 * kMicrosPerSecond;
constexpr Micros kChangedAgainWithin = 20 * kMicrosPerSecond;
constexpr Micros kLeftoversRunWithin = 500 * kMicrosPerMilli;
constexpr Micros kRevocationTakes = 15 * kMicrosPerMilli;  // without faults
constexpr uint32_t kBreaksPer100kMost = 120;

constexpr std::array kAimedFaults = {Fault::router_cut_from_coordinators,
                                     Fault::router_cut_from_coordinators,
                                     Fault::router_cut_from_coordinators,
                                     Fault::router_isolated,
                                     Fault::router_cut_from_node,
                                     Fault::replies_cut,
                                     Fault::router_paused,
                                     Fault::router_killed,
                                     Fault::leader_killed,
                                     Fault::coordinator_killed,
                                     Fault::coordinator_paused,
                                     Fault::node_paused,
                                     Fault::node_killed,
                                     Fault::server_cut_from_peers,
                                     Fault::server_cut_from_peers,
                                     Fault::coordinators_cut_off};

}  // namespace

// Evictions and flushes would remove the writes that show what has run.
void Revocations::adapt(Shape& shape) {
  shape.has_peer_secret = true;
  shape.evicts = shape.flushes = shape.slow_commands = shape.eager_clients = false;
  shape.long_per_mille = shape.piece_bytes = 0;
  shape.clients = shape.node_clients = 1;
  shape.expiry_clients = 0;
}

Revocations::Revocations(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world_),
      hosts_(cluster.hosts_),
      after_turn_(world_.after_turn),
      before_kill_(world_.before_kill) {
  world_.after_turn = [this](HostId host) {
    after_turn_(host);
    if (!hosts_.is_node(host)) return;
    note_writes(host, false);
    // A node that has been replaced closes its clients. Its process lives on while the router in it drains. That router
    // still accepts clients, and may close them in any of its turns.
    if (cluster_.is_leaving_replaced(host)) note_death(host);
  };
  world_.before_kill = [this](HostId host) {
    before_kill_(host);
    note_death(host);
  };
}

Revocations::~Revocations() {
  for (const HostId host : own_hosts_) world_.kill(host);
  world_.after_turn = after_turn_;
  world_.before_kill = before_kill_;
}

void Revocations::run(RunReport& report) {
  Random& random = world_.random();
  add_account(Account::Kind::steady, "steady");
  add_account(Account::Kind::stranger, "stranger");
  cluster_.wait(kUsersMadeWithin, "nothing fails, and the first users are not made", [this] {
    return std::ranges::none_of(accounts_, [](const Account& account) { return account.user.empty(); });
  });
  for (uint64_t left = 1 + random.below(3); left > 0; --left)
    add_account(Account::Kind::changing, concat("user", left, "-"));

  const bool has_all_faults = random.percent(40);
  if (has_all_faults) {
    world_.faults().breaks_per_100k = static_cast<uint32_t>(random.below(kBreaksPer100kMost));
    world_.faults().late_per_100k = static_cast<uint32_t>(random.below(kBreaksPer100kMost / 2));
  }
  cluster_.fault_injector_.begin(has_all_faults ? FaultInjector::Mix::no_disasters : FaultInjector::Mix::none);
  cluster_.run_for(cluster_.plan_.faults_for);
  cluster_.fault_injector_.end();
  const uint64_t during_faults = acknowledged();
  cluster_.wait(kChangedAgainWithin, "faults stopped, and no revocation is acknowledged",
                [&] { return acknowledged() > during_faults; });
  cluster_.run_for(kLeftoversRunWithin);

  for (const HostId node : hosts_.nodes()) note_writes(node, true);
  apply_excuses();
  cluster_.violate(history_.judge());
  if (!has_all_faults) cluster_.violate(history_.judge_closings());
  report.revocations = acknowledged();
  for (const RightsHistory::Call& call : history_.calls) {
    report.limited_calls_done += call.done != kNever ? 1 : 0;
    report.limited_calls_refused += call.refused != kNever ? 1 : 0;
  }
}

uint64_t Revocations::acknowledged() const {
  const auto has_ok = [](const RightsHistory::Revocation& one) { return one.acknowledged != kNever; };
  return static_cast<uint64_t>(std::ranges::count_if(history_.revocations, has_ok));
}

void Revocations::add_account(Account::Kind kind, std::string prefix) {
  Account& account = accounts_.emplace_back(Account{.kind = kind, .prefix = std::move(prefix)});
  UsersOperator::Plan plan = {.ports = {}, .before_revocation = [this](Micros at) { aim_faults(at); }};
  const std::vector<Endpoint> servers = hosts_.endpoints();
  for (const Endpoint& server : servers) {
    plan.ports.push_back(server.port);
    add_client(account, server, kind == Account::Kind::stranger ? Habit::calls : Habit::administers);
  }
  start(concat("operator of ", account.prefix), [this, plan, &account](Transport& transport, Random& random, Log&) {
    return std::make_unique<UsersOperator>(plan, account, history_, world_, transport, random);
  });
  if (kind == Account::Kind::stranger) return;
  for (const Habit habit : {Habit::calls, Habit::waits, Habit::listens}) {
    for (const Endpoint& router : std::span(servers).last(hosts_.routers().size())) add_client(account, router, habit);
    add_client(account, servers[any(hosts_.nodes())], habit);
  }
  add_client(account, servers[any(hosts_.nodes())], Habit::calls);
  add_client(account, servers[any(hosts_.coordinators())], Habit::calls);
}

void Revocations::add_client(const Account& account, const Endpoint& server, Habit habit) {
  const LimitedClient::Plan plan = {.port = server.port, .habit = habit};
  start(concat(account.prefix, " at ", server.name),
        [this, plan, &account](Transport& transport, Random& random, Log&) {
          return std::make_unique<LimitedClient>(plan, account, history_, world_, transport, random);
        });
}

void Revocations::start(const std::string& name, World::Factory factory) {
  const auto port = static_cast<uint16_t>(kAccountPorts + own_hosts_.size());
  own_hosts_.push_back(world_.add_host(name, port, std::move(factory), 0));
  world_.start(own_hosts_.back());
}

// Half of the faults come before the revocation, and the others while it is in progress.
void Revocations::aim_faults(Micros revocation_at) {
  Random& random = world_.random();
  for (uint64_t left = random.below(3); left > 0; --left) {
    const bool is_early = random.percent(50);
    const Micros from = is_early ? world_.now() : revocation_at;
    const Micros span = is_early ? revocation_at - from + 1 : kRevocationTakes;
    const Fault fault = kAimedFaults[random.below(kAimedFaults.size())];
    world_.at(from + static_cast<Micros>(random.below(static_cast<uint64_t>(span))),
              [&injector = cluster_.fault_injector_, fault] { injector.cause(fault); });
  }
}

void Revocations::note_death(HostId host) {
  history_.deaths.push_back({world_.port(host), world_.now()});
  if (hosts_.is_pair(host)) history_.deaths.push_back({hosts_.inner_router_port(host), world_.now()});
}

void Revocations::apply_excuses() {
  const Excuses& excuses = cluster_.excuses_;
  const std::vector<Endpoint> servers = hosts_.endpoints();
  for (RightsHistory::Closing& closing : history_.closings) {
    const HostId host = std::ranges::find(servers, closing.port, &Endpoint::port)->host;
    closing.is_due_to_fault =
        closing.listened && (excuses.may_have_gap(host, closing.at) || excuses.may_be_cut_off(host, closing.at));
  }
  for (RightsHistory::Call& call : history_.calls) {
    if (call.failed_in_script) call.failed_in_script = excuses.nodes_hit(call.called, call.refused) > 0;
  }
}

// New marks are at the end of a value. So the search after a turn stops at the first mark that is known.
void Revocations::note_writes(HostId host, bool are_final) {
  const node::Node* const node = hosts_.node(host);
  if (node == nullptr || node->store().database() == nullptr) return;
  for (const std::string& key : marked_keys()) {
    const Slot slot = hosts_.slot_at(host, key);
    if (are_final && !cluster_.invariants_.serves(host, slot)) continue;
    engine::TextScratch scratch;
    const std::optional<engine::KeyView> value = node->store().database()->view(slot, key, 0, scratch);
    for (std::string_view marks = value ? value->text : ""; !marks.empty();) {
      marks.remove_suffix(1);
      const size_t begin = marks.rfind(',') + 1;
      RightsHistory::Call& call = history_.calls.at(parse_uint(marks.substr(begin)).value_or(SIZE_MAX));
      if (call.seen != kNever && !are_final) break;
      // The head has overwritten this value in the turn in which it wrote it. A learner may show it much later.
      if (call.seen == kNever && !node->store().chains().heads(slot, 0)) call.writes_at_once = false;
      call.seen = std::min(call.seen, world_.now());
      call.is_kept = are_final;
      marks = marks.substr(0, begin);
    }
  }
}

}  // namespace chainring::sim
