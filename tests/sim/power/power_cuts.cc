#include "tests/sim/power/power_cuts.h"

#include <algorithm>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/sim/misplaced_key.h"

namespace chainring::sim {
namespace {

using protocol::LogState;

constexpr Micros kSecond = kMicrosPerSecond;
constexpr size_t kEpisodesPerRun = 3;
constexpr uint16_t kLedgerPorts = 9500;
constexpr Micros kLedgerThinksMost = 40 * kMicrosPerMilli;
constexpr Micros kLostMost = 5 * kSecond;  // [crash-kept]
constexpr uint32_t kTurnsSlowedBy = 60;
constexpr Micros kSameMoment = 1;
constexpr Micros kALittleApart = 800 * kMicrosPerMilli;  // longer than a lease, so chains fail over meanwhile
constexpr Micros kStartedWithin = 10 * kSecond;
constexpr Micros kWholeWithin = 60 * kSecond;
constexpr Micros kStandsStillFor = 6 * kSecond;
constexpr Micros kFrozenFor = 7 * kSecond;
constexpr Micros kDiskPauseMost = node::AppendLog::kSyncPatience + kSecond;  // [log-brakes]
// A backup of this age is shorter than the note before the last one [log-lengths].
constexpr Micros kBackupAge = 2 * coordinator::LogBook::kLengthsEvery + 2 * kSecond;
constexpr size_t kLogFilesMost = 2;  // the file of the last pass, and the one before it
constexpr uint64_t kLogBytesWithoutData = uint64_t{16} << 20;

// Ends the run. The cluster has the text of the violation.
struct Violated {};

// Slots go back to different moments here. A ledger judges a key by the moment of one slot, so its keys must stay.
bool may_halve_transactions(Episode episode) {
  constexpr Episode kUneven[] = {Episode::frozen_member, Episode::chain_lost, Episode::left_behind,
                                 Episode::logs_behind,   Episode::old_disks,  Episode::moving_keys};
  return std::ranges::count(kUneven, episode) != 0;
}

std::vector<node::LogFileName> log_files_on(const testing::SimDisk& disk) {
  std::vector<node::LogFileName> files;
  const std::vector<std::string> names = *disk.list();
  for (const std::string& name : names) {
    if (const std::optional<node::LogFileName> file = node::LogFileName::parse(name)) files.push_back(*file);
  }
  return files;
}

}  // namespace

void PowerCuts::adapt(Shape& shape, size_t nodes, Random& random) {
  if (nodes == 0) nodes = random.percent(40) ? 3 : 5 + random.below(3);
  shape.nodes = shape.founders = nodes;
  shape.saves = shape.logs = true;
  shape.evicts = shape.flushes = shape.slow_commands = false;
  shape.repair_after = Shape().repair_after;
}

PowerCuts::PowerCuts(Cluster& cluster)
    : cluster_(cluster), world_(cluster.world_), hosts_(cluster.hosts_), random_(world_.random()) {}

void PowerCuts::add_clients(bool may_move_ledgers) {
  for (size_t i = 0; i < Ledger::kClients; ++i) {
    ledgers_.emplace_back(i, !may_move_ledgers);
    const RouterClient::Plan plan = {.id = i,
                                     .routers = {{"127.0.0.1", hosts_.router_port(i % hosts_.routers().size())}},
                                     .think_most = syncs() ? kLedgerThinksMost / 4 : kLedgerThinksMost};
    const auto factory = [this, plan](Transport& transport, Random& random, Log&) {
      return std::make_unique<LedgerClient>(ledgers_[plan.id], syncs() ? ledgers_ : std::span<Ledger>(), task_, plan,
                                            cluster_.notebook_, cluster_.world_time_, transport, random);
    };
    ledger_clients_.push_back(
        world_.add_host(concat("ledger", i), static_cast<uint16_t>(kLedgerPorts + i), factory, 0));
  }
  // The ledgers hardly read, and a few seeds with routers inside have to show local reads.
  const bool needs_readers = cluster_.plan_.router_inside && cluster_.plan_.seed % 2 == 1;
  if (random_.percent(30) || needs_readers || (cluster_.notebook_.keys_move && !may_move_ledgers)) {
    for (const auto* kind :
         {&hosts_.clients(), &hosts_.spanning_clients(), &hosts_.expiry_clients(), &hosts_.queue_clients()})
      other_clients_.insert(other_clients_.end(), kind->begin(), kind->end());
  }
  world_.start(hosts_.operator_host());
  hosts_.the_operator()->follow(*this);
  hosts_.the_operator()->retire();
  hosts_.the_operator()->move_keys(cluster_.notebook_.keys_move);
}

RunReport PowerCuts::run() {
  const std::optional<Episode> chosen = cluster_.plan_.episode;
  std::vector<Episode> episodes(chosen ? 1 : kEpisodesPerRun);
  const size_t kinds = syncs() ? kEpisodeNames.size() : static_cast<size_t>(kFirstEpisodeWithSyncs);
  for (Episode& episode : episodes) episode = chosen ? *chosen : static_cast<Episode>(random_.below(kinds));
  add_clients(cluster_.notebook_.keys_move && std::ranges::none_of(episodes, may_halve_transactions));
  try {
    for (const Episode episode : episodes) play(episode);
    hosts_.the_operator()->move_keys(false);
    wait(kWholeWithin, "the operator gets no reply", [this] { return hosts_.the_operator()->has_retired(); });
    make_whole();
    if (std::string misplaced = misplaced_key(hosts_); !misplaced.empty()) fail(std::move(misplaced));
    wait(kSecond, "the copies of a slot differ after the repair", [this] { return cluster_.difference().empty(); });
    check_files();
  } catch (const Violated&) {
    append_text(cluster_.violation_, "; the last episode was ", episode_name_);
  }
  return report();
}

RunReport PowerCuts::report() const {
  RunReport report;
  report.violation = cluster_.violation_;
  report.loads_compared = cluster_.loads_.compared();
  report.faults = world_.counts();
  report.ring_changes = hosts_.the_operator()->granted();
  for (const Ledger& ledger : ledgers_) {
    report.operations += ledger.writes();
    report.writes_undone += ledger.undone();
  }
  report.answered = cluster_.notebook_.answered;
  return report;
}

void PowerCuts::cut_at_rest() {
  cluster_.duties_.leave_lost_slots(true);
  for (HostId client = servers().back() + 1; client < hosts_.end(); ++client) world_.kill(client);
  try {
    wait(kWholeWithin, "all is quiet, and a log does not count", [this] { return all_logs_count(); });
    run_for(up_to(2 * kSecond));
    crash_all();
    start_again();
    wait(kStartedWithin, "all were started after a power cut, and some slot is not served",
         [this] { return cluster_.all_served(); });
    if (cluster_.loads_.compared() == 0) fail("no slot has come back from a log");
  } catch (const Violated&) {
    append_text(cluster_.violation_, "; this was in the power cut at the end");
  }
}

// ---- the episodes --------------------------------------------------------------------------------------------------

void PowerCuts::play(Episode episode) {
  static constexpr std::array<void (PowerCuts::*)(), kEpisodeNames.size()> kPlays = {&PowerCuts::cut,
                                                                                     &PowerCuts::cut_in_start,
                                                                                     &PowerCuts::cut_in_pass,
                                                                                     &PowerCuts::cut_in_move,
                                                                                     &PowerCuts::cut_in_shutdown,
                                                                                     &PowerCuts::frozen_member,
                                                                                     &PowerCuts::chain_lost,
                                                                                     &PowerCuts::bad_disk,
                                                                                     &PowerCuts::spoilt_disk,
                                                                                     &PowerCuts::left_behind,
                                                                                     &PowerCuts::logs_behind,
                                                                                     &PowerCuts::old_disks,
                                                                                     &PowerCuts::switched_on,
                                                                                     &PowerCuts::moving_keys,
                                                                                     &PowerCuts::cut_in_barrier,
                                                                                     &PowerCuts::syncs_switched,
                                                                                     &PowerCuts::disks_hang};
  const auto index = static_cast<size_t>(episode);
  episode_name_ = kEpisodeNames[index];
  world_.say("episode", episode_name_);
  task_ = LedgerClient::Task::write;
  rollback_ = {.moment_of = nullptr, .kept_before = kNever, .is_of_all = true, .ends_at_moment = !syncs()};
  if (syncs()) {  // With unequal disks, some logs lack the last records.
    rollback_.loses_nothing = true;
    for (const HostId node : hosts_.nodes()) hosts_.set_disk_time(node, kDiskJobTakes << random_.below(6));
  }
  // A switch moves the ledgers in spite of their tags.
  const bool pauses_switches = cluster_.plan_.switches && may_halve_transactions(episode);
  if (pauses_switches) {
    hosts_.the_operator()->move_keys(false);
    wait(kWholeWithin, "the move of keys does not end", [this] {
      return hosts_.the_operator()->has_retired() && ring() != nullptr && ring()->rules_change().since == 0;
    });
  }
  (this->*kPlays[index])();
  if (pauses_switches) hosts_.the_operator()->move_keys(true);
}

// After another episode, this also cuts the power during the repair.
void PowerCuts::cut() {
  if (random_.percent(50)) task_ = LedgerClient::Task::write_little;
  write_for(0, 12 * kSecond);
  crash_all();
  recover();
}

void PowerCuts::cut_in_start() {
  write_for(kSecond, 3 * kSecond);
  crash_all();
  rollback_.ends_at_moment = false;
  do {
    const size_t way = random_.below(4);
    // With slow disks, the slots that a node has loaded take a while to reach its new log.
    for (const HostId node : hosts_.nodes())
      hosts_.set_disk_time(node, random_.percent(70) ? 10 * kMicrosPerMilli : kDiskJobTakes);
    start_again();
    const TableVersion started = ring() == nullptr ? 0 : ring()->stop().append_logs.start().id;
    if (way == 0) run_for(up_to(kSecond));
    if (way == 1) {
      run_until(kStartedWithin, [&] { return ring() != nullptr && ring()->stop().append_logs.start().id != started; });
      run_for(up_to(kSecond / 10));
    }
    if (way > 1) run_until(kStartedWithin, [this] { return cluster_.all_served(); });
    crash_all();
  } while (random_.percent(30));
  for (const HostId node : hosts_.nodes()) hosts_.set_disk_time(node);
  recover();
}

// Turns take time here, so that records come while a slot is being copied.
void PowerCuts::cut_in_pass() {
  make_whole();
  for (const HostId node : hosts_.nodes()) world_.slow(node, kTurnsSlowedBy);
  start_writing();
  const HostId node = any_member();
  const auto figures = [&] { return hosts_.node(node)->append_log().figures(); };
  const uint64_t passes = figures().passes + 1 + random_.below(2);
  run_until(kWholeWithin, [&] { return figures().passes >= passes; });
  if (figures().passes < passes) fail("a log grows, and is not rewritten");
  check_files();
  const size_t way = random_.below(3);
  if (way == 0) run_for(up_to(kSecond / 5));
  if (way == 1) run_for(up_to(6 * kSecond));
  if (way == 2) {
    const testing::SimDisk& disk = hosts_.disk_of(node);
    run_until(kSecond, [&] { return log_files_on(disk).size() > 1; });
    run_until(kStartedWithin, [&, before = log_files_on(disk)] { return log_files_on(disk) != before; });
  }
  crash_all();
  for (const HostId host : hosts_.nodes()) world_.slow(host, 1);
  recover();
}

// With three nodes, slots move only in a repair.
void PowerCuts::cut_in_move() {
  make_whole();
  start_writing();
  const HostId node = any_member();
  if (ring()->members().placed_count() > 3) {
    order({"RING", "REMOVE", hosts_.name(node)},
          [&, revision = ring()->placement_revision()] { return ring()->placement_revision() != revision; });
  } else {
    world_.kill(node);
    world_.start(node);
  }
  if (random_.percent(50)) {
    run_for(up_to(8 * kSecond));
  } else {
    run_for(2 * kSecond);
    run_until(kStartedWithin, [&, left = ring()->slots_left()] { return ring()->slots_left() < left; });
    run_for(up_to(kSecond / 10));
  }
  crash_all();
  recover();
}

// The files of one node have the last writes, which the logs of the others lack [logs-together].
void PowerCuts::cut_in_shutdown() {
  write_for(2 * kSecond, 4 * kSecond);
  rollback_.kept_before = world_.now() - kLostMost;
  rollback_.ends_at_moment = false;
  const size_t way = random_.below(5);
  if (way < 3) {
    const HostId fast = any_member();
    for (const HostId node : hosts_.nodes()) {
      if (node != fast) hosts_.stall_disk(node, kSecond);
    }
    run_for(kSecond / 4);
  }
  if (way == 3) {  // the nodes make final saves
    for (const HostId coordinator : hosts_.coordinators()) world_.kill(coordinator);
  }
  const Micros spread = way == 4 && random_.percent(50) ? 3 * kSecond : kSecond / 50;
  cluster_.restarts_.ask_to_end(hosts_.nodes(), spread);
  const auto has_ended = [this](HostId node) { return !world_.running(node); };
  run_until(way == 4 ? up_to(spread + kSecond / 4) : kStartedWithin,
            [&] { return way != 4 && std::ranges::any_of(hosts_.nodes(), has_ended); });
  crash(servers(), kSameMoment);
  recover();
}

// The other slots of a larger cluster come from logs, so a transaction may be there by half.
void PowerCuts::frozen_member() {
  write_for(kSecond, 3 * kSecond);
  const HostId frozen = any_member();
  std::vector<HostId> others = servers();
  std::erase(others, frozen);
  world_.pause(frozen, kFrozenFor);
  crash(others, kSameMoment);
  rollback_.is_of_all = rollback_.ends_at_moment = false;
  start_again();
  run_for(kFrozenFor - kSecond);
  read_and_judge();
}

void PowerCuts::chain_lost() {
  write_for(kSecond, 3 * kSecond);
  const Slot slot = current_slot(protocol::slot_of(ledgers_.front().key(random_.below(Ledger::kKeys))));
  std::vector<HostId> members = hosts_.nodes();
  std::erase_if(members, [&](HostId node) { return !hosts_.node(node)->store().chains().view(slot).member; });
  crash(members, random_.percent(50) ? kSameMoment : kALittleApart);
  rollback_.is_of_all = rollback_.ends_at_moment = false;
  write_for(0, 7 * kSecond);
  if (random_.percent(30)) crash_all();  // the logs of the lost chain end long before the others
  recover();
}

// Here and in the next episode, all hosts crash at the same moment. Otherwise a failover could leave the node with the
// bad disk as the only member of a chain, and then no log would count.
void PowerCuts::bad_disk() {
  make_whole();
  start_writing();
  const HostId node = any_member();
  testing::SimDisk& disk = hosts_.disk_of(node);
  const Micros began_at = world_.now(), length = kSecond + up_to(5 * kSecond);
  const Fault fault = std::array{Fault::node_disk_stalled, Fault::node_disk_stalled, Fault::node_disk_full,
                                 Fault::node_disk_sync_failed}[random_.below(4)];
  if (fault == Fault::node_disk_stalled) hosts_.stall_disk(node, length);
  if (fault == Fault::node_disk_full) disk.set_full(true);
  if (fault == Fault::node_disk_sync_failed) disk.fail_sync_after(0);
  world_.counts().add(fault);
  run_for(length);
  disk.set_full(false);
  const bool catches_up = random_.percent(60);
  if (catches_up) make_whole();
  run_for(up_to(2 * kSecond));
  for (const Ledger& ledger : ledgers_) {
    if (ledger.last_error_at() >= began_at || ledger.longest_wait(began_at) > (syncs() ? kSecond : kDiskPauseMost))
      fail("one bad disk has cost a client more than a pause");
  }
  crash(servers(), kSameMoment);
  if (catches_up && hosts_.nodes().size() == 3) static_cast<void>(lose_disks_but(node));
  recover();
}

void PowerCuts::spoilt_disk() {
  make_whole();
  write_for(kSecond, 4 * kSecond);
  const HostId node = any_member();
  crash(servers(), kSameMoment);
  spoil(node);
  recover();
}

// [log-of-the-chain]
void PowerCuts::left_behind() {
  make_whole();
  write_for(kSecond, 2 * kSecond);
  const HostId node = any_member();
  world_.kill(node);
  run_for(2 * kSecond + up_to(5 * kSecond));
  if (log_files_on(hosts_.disk_of(node)).empty()) fail("a member of a chain has left no log");
  crash_all();  // It may wipe any disk that no chain needs.
  const bool has_older = !log_files_on(hosts_.disk_of(node)).empty();
  stand_still(lose_disks_but(node), has_older);
}

// [log-behind]
void PowerCuts::logs_behind() {
  make_whole();
  write_for(kSecond, 2 * kSecond);
  const HostId one = any_member();
  const std::vector<HostId> full = random_.percent(50) ? hosts_.nodes() : std::vector{one};
  for (const HostId node : full) hosts_.disk_of(node).set_full(true);
  world_.counts().add(Fault::node_disk_full);
  wait(kStartedWithin, "a disk is full, and its log still counts",
       [&] { return std::ranges::all_of(full, [this](HostId node) { return log_state(node) == LogState::behind; }); });
  run_for(up_to(4 * kSecond));
  // A node with a full disk removes its outdated log while other logs count. The power cut may bring some of these
  // files back, but not a log that can be loaded.
  const bool has_older = !log_files_on(hosts_.disk_of(one)).empty();
  crash(servers(), kSameMoment);
  for (const HostId node : full) hosts_.disk_of(node).set_full(false);
  stand_still(full.size() == 1 ? lose_disks_but(one) : Disks(), has_older);
}

// [log-lengths]
void PowerCuts::old_disks() {
  make_whole();
  write_for(kSecond, 2 * kSecond);
  const Disks backups = copy_disks();
  run_for(kBackupAge);
  crash(servers(), kSameMoment);
  const Disks good_disks = copy_disks();
  for (const auto& [node, files] : backups) hosts_.disk_of(node).restore(files);
  world_.counts().add(Fault::node_disk_spoilt);
  stand_still(good_disks);
}

void PowerCuts::switched_on() {
  write_for(0, 2 * kSecond);
  order({"CONFIG", "SET", "appendonly", "no"}, [this] { return all_logs_are(LogState::off); });
  run_for(up_to(2 * kSecond));
  order({"CONFIG", "SET", "appendonly", "yes"}, [this] { return all_logs_count(); });
  run_for(up_to(kSecond));
  crash_all();
  recover();
}

// ---- their steps ---------------------------------------------------------------------------------------------------

void PowerCuts::start_writing() {
  for (const auto* kind : {&ledger_clients_, &other_clients_}) {
    for (const HostId client : *kind) {
      if (!world_.running(client)) world_.start(client);
    }
  }
}

void PowerCuts::stop_clients() {
  for (const HostId client : ledger_clients_) world_.kill(client);
  for (const HostId client : other_clients_) world_.kill(client);
}

void PowerCuts::write_for(Micros least, Micros most) {
  start_writing();
  run_for(least + up_to(most - least));
}

// The clients go on until the last of the hosts has crashed.
void PowerCuts::crash(std::vector<HostId> hosts, Micros spread) {
  rollback_.kept_before = std::min(rollback_.kept_before, world_.now() - kLostMost);
  cluster_.restarts_.cut_power(std::move(hosts), spread);
  wait(kStartedWithin, "a host runs without power", [this] { return cluster_.restarts_.has_stopped(); });
  stop_clients();
}

void PowerCuts::crash_all() {
  if (rollback_.loses_nothing && ring() != nullptr && cluster_.all_served() && random_.percent(40))
    return crash_and_lose_disks();
  crash(servers(), random_.percent(50) ? kSameMoment : kALittleApart);
}

void PowerCuts::start_again() {
  for (const HostId node : hosts_.nodes()) hosts_.stall_disk(node, 0);
  cluster_.restarts_.start(false);
  run_until(kStartedWithin, [this] { return cluster_.restarts_.has_started(); });
}

void PowerCuts::recover() {
  start_again();
  read_and_judge();
}

// No log counts, so no slot may be served. Then the good disks are put back, or an operator accepts older data.
void PowerCuts::stand_still(const Disks& good_disks, bool has_older) {
  start_again();
  const auto serves = [this](HostId node) {
    const node::Node* const process = hosts_.node(node);
    return process != nullptr && process->table().has_ranges() && !process->table().headed_by(process->self()).empty();
  };
  run_until(kStandsStillFor, [&] { return std::ranges::any_of(hosts_.nodes(), serves); });
  if (std::ranges::any_of(hosts_.nodes(), serves)) fail("no log counts, and slots are served");
  if (good_disks.empty() || (hosts_.nodes().size() == 3 && random_.percent(50) && has_older)) {
    rollback_.is_older = true;
    rollback_.loses_nothing = rollback_.loses_nothing && good_disks.empty();  // all logs have failed together
    rollback_.is_of_all = rollback_.ends_at_moment = false;
    order({"RING", "SERVE-OLDER"}, [this] { return cluster_.all_served(); });
    return read_and_judge();
  }
  crash(hosts_.nodes(), kSameMoment);
  for (const auto& [node, files] : good_disks) hosts_.disk_of(node).restore(files);
  recover();
}

void PowerCuts::read_and_judge() {
  wait(kStartedWithin, "all hosts run again, and some slot is not served", [this] { return cluster_.all_served(); });
  stop_clients();
  task_ = LedgerClient::Task::read;
  for (const HostId client : ledger_clients_) world_.start(client);
  const auto values_of = [this](HostId client) -> const std::vector<std::string>& {
    return static_cast<const LedgerClient*>(world_.process(client))->values();
  };
  wait(kStartedWithin, "all slots are served again, and a client cannot read its keys",
       [&] { return std::ranges::none_of(ledger_clients_, [&](HostId client) { return values_of(client).empty(); }); });

  const Millis wall = world_.local_now(hosts_.operator_host()).wall;
  rollback_.moment_of = [this, wall](Slot slot) -> std::optional<Micros> {
    const auto load = cluster_.loads_.loads().find(current_slot(slot));
    if (load == cluster_.loads_.loads().end()) return std::nullopt;
    return world_.now() - (wall - load->second) * kMicrosPerMilli;
  };
  for (size_t i = 0; i < ledgers_.size(); ++i) {
    const std::string wrong = ledgers_[i].judge(values_of(ledger_clients_[i]), rollback_);
    if (!wrong.empty()) fail(wrong);
  }
  for (const auto& [slot, moment] : cluster_.loads_.loads()) {
    if (rollback_.is_older || rollback_.loses_nothing) continue;
    if (world_.now() - (wall - moment) * kMicrosPerMilli < rollback_.kept_before)
      fail(concat("the start names a moment more than five seconds before the crash: ", moment));
  }
  cluster_.loads_.forget_loads();
  stop_clients();
}

void PowerCuts::make_whole() {
  wait(kWholeWithin, "all hosts run, and not every slot gets three copies with logs that count",
       [this] { return is_whole(); });
}

// The logs of earlier processes go, and the log of this one stays small however much was written.
void PowerCuts::check_files() {
  const auto is_tidy = [this](HostId node) {
    const testing::SimDisk& disk = hosts_.disk_of(node);
    const std::vector<node::LogFileName> files = log_files_on(disk);
    uint64_t bytes = 0;
    for (const node::LogFileName& file : files) {
      if (file.writer != hosts_.node(node)->incarnation()) return false;
      bytes += disk.contents(file.text()).size();
    }
    // A pass begins when the files have twice the size of the data, and it writes the data once more.
    return files.size() <= kLogFilesMost && bytes <= kLogBytesWithoutData + 3 * cluster_.most_bytes_of_a_node_;
  };
  wait(kStartedWithin, "a node keeps logs that nobody needs",
       [&] { return std::ranges::all_of(hosts_.nodes(), is_tidy); });
}

void PowerCuts::spoil(HostId node) {
  testing::SimDisk::Files files = hosts_.disk_of(node).files();
  if (random_.percent(30)) files.clear();
  for (auto& [name, bytes] : files) {
    if (!bytes.empty() && random_.percent(70)) bytes[random_.below(bytes.size())] ^= 4;
  }
  hosts_.disk_of(node).restore(files);
  world_.counts().add(Fault::node_disk_spoilt);
}

PowerCuts::Disks PowerCuts::copy_disks() const {
  Disks disks;
  for (const HostId node : hosts_.nodes()) disks[node] = hosts_.disk_of(node).files();
  return disks;
}

// Returns what all disks had before.
PowerCuts::Disks PowerCuts::lose_disks_but(HostId node) {
  Disks before = copy_disks();
  for (const HostId other : hosts_.nodes()) {
    if (other != node) hosts_.disk_of(other).wipe();
  }
  world_.counts().add(Fault::node_disk_spoilt);
  return before;
}

void PowerCuts::order(std::vector<std::string> words, const Condition& done) {
  order_ = std::move(words);
  wait(kWholeWithin, concat(order_[0], " ", order_[1], " has no effect"), done);
  order_.clear();
}

void PowerCuts::fail(std::string what) {
  cluster_.violate(std::move(what));
  throw Violated();
}

void PowerCuts::run_for(Micros length) {
  cluster_.run_for(length);
  if (!cluster_.violation_.empty()) throw Violated();
}

void PowerCuts::wait(Micros most, std::string_view violation, const Condition& done) {
  cluster_.wait(most, violation, done);
  if (!cluster_.violation_.empty()) throw Violated();
}

void PowerCuts::run_until(Micros most, const Condition& done) {
  for (const Micros until = world_.now() + most; world_.now() < until && !done();) run_for(kMicrosPerMilli);
}

const coordinator::RingState* PowerCuts::ring() const {
  return hosts_.leader() == nullptr ? nullptr : &hosts_.leader()->state().ring();
}

LogState PowerCuts::log_state(HostId node) const {
  const node::Node& process = *hosts_.node(node);
  return log_status_of(process.table().message().logs, process.self()).state;
}

bool PowerCuts::all_logs_are(LogState state) const {
  return std::ranges::all_of(hosts_.nodes(), [&](HostId node) {
    return log_state(node) == state && hosts_.node(node)->append_log().report().state == state;
  });
}

bool PowerCuts::is_whole() const {
  const auto has_all_copies = [this](const protocol::TableRange& range) {
    const auto runs = [this](MemberId member) { return hosts_.node_of(member) != nullptr; };
    return range.chain.size() == 3 && range.next_epoch == 0 && std::ranges::all_of(range.chain, runs);
  };
  return ring() != nullptr && std::ranges::all_of(ring()->ranges(), has_all_copies) && cluster_.all_in_place() &&
         all_logs_count();
}

std::vector<HostId> PowerCuts::servers() const { return hosts_.servers(); }

Slot PowerCuts::current_slot(Slot sharded) const { return cluster_.has_home_ ? protocol::kHomeSlot : sharded; }

HostId PowerCuts::any_member() {
  const Slot slot = current_slot(protocol::slot_of(ledgers_[random_.below(ledgers_.size())].key(0)));
  std::vector<HostId> members = hosts_.nodes();
  std::erase_if(members, [&](HostId node) {
    return !world_.running(node) || !hosts_.node(node)->store().chains().view(slot).member;
  });
  return members.empty() ? hosts_.nodes().front() : members[random_.below(members.size())];
}

}  // namespace chainring::sim
