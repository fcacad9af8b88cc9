#include "tests/sim/backups/backups.h"

#include <algorithm>

#include "base/text.h"
#include "tests/sim/power/ledger_client.h"

namespace chainring::sim {
namespace {

// The pause of a client grows with each backup, so that long courses do not take many more than short ones.
constexpr Millis kBackupPauseStep = 400;
constexpr Micros kBackupLedgerThinksMost = 10 * kMicrosPerMilli;

}  // namespace

Backups::Backups(World& world, const Hosts& hosts, Notebook& notebook, const Micros& world_time)
    : world_(world), hosts_(hosts), notebook_(notebook) {
  for (Taker& taker : takers_) taker = {&BackupClient::add_to(world, hosts), world.now() + world.between(200, 1000)};
  takers_[0].may_save = routers_have_disks();  // a second client would replace its file
  if (!hosts.shape().evicts && !hosts.shape().flushes) {
    const RouterClient::Plan plan = {.routers = {{"127.0.0.1", hosts.router_port(0)}},
                                     .think_most = kBackupLedgerThinksMost};
    const auto make = [this, plan, &world_time](Transport& transport, Random& random, Log&) {
      return std::make_unique<LedgerClient>(ledger_, std::span<Ledger>(), LedgerClient::Task::write_little, plan,
                                            notebook_, world_time, transport, random);
    };
    const HostId host = world.add_host("ledger", 0, make, 0);
    world.start(host);
    writer_ = static_cast<RouterClient*>(world.process(host));
  }
  step();
}

bool Backups::have_ended() const {
  return has_begun_last_ && std::ranges::none_of(takers_, [](const Taker& taker) { return taker.next_at == kNever; });
}

void Backups::step() {
  for (Taker& taker : takers_) {
    if (notebook_.failing_router == hosts_.router_port(taker.client->backup().router))
      taker.has_met_failing_router = true;
    if (taker.client->is_busy()) {
      if (taker.is_slow) taker.client->set_reading(world_.random().percent(10));
    } else if (taker.next_at == kNever) {
      judge(taker);
    } else if (!has_begun_last_ && world_.now() >= std::min(taker.next_at, notebook_.at_rest_from)) {
      begin(taker);
    }
  }
  if (!have_ended()) return world_.at(world_.now() + world_.between(1, 20), [this] { step(); });
  if (writer_ != nullptr) writer_->stop_calling();
}

void Backups::begin(Taker& taker) {
  Random& random = world_.random();
  const size_t router = random.below(hosts_.routers().size());
  const HostId host = hosts_.routers()[router];
  const bool saves = taker.may_save && random.percent(50);
  const auto ways =
      saves ? std::array{BackupWay::save, BackupWay::bgsave} : std::array{BackupWay::sync, BackupWay::retrying_sync};
  taker.client->begin(ways[random.below(ways.size())], router);
  taker.next_at = kNever;
  taker.is_slow = !saves && random.percent(30);
  taker.has_met_failing_router = !world_.running(host);
  has_begun_last_ = world_.now() >= notebook_.at_rest_from;
  for (Taker& other : takers_) {
    if (other.next_at != kNever && random.percent(25)) other.next_at = world_.now();
  }
}

// While clients must get no errors, the same holds for each backup that can begin again [backup-begins-again].
bool Backups::must_succeed(const Taker& taker) const {
  const Backup& backup = taker.client->backup();
  if (backup.began >= notebook_.at_rest_from) return true;
  const bool can_begin_again = backup.way != BackupWay::sync || routers_have_disks();
  return can_begin_again && backup.began >= notebook_.no_errors_from && !taker.has_met_failing_router;
}

void Backups::judge(Taker& taker) {
  const Backup& backup = taker.client->backup();
  const std::string text = concat("the backup from ", backup.began, " to ", backup.ended, " at r", backup.router + 1,
                                  backup.error.empty() ? " is complete" : " has failed: ", backup.error);
  world_.say("backup client", text);
  if (backup.error.empty()) {
    history_.add(backup);
  } else {
    ++failed_;
    if (must_succeed(taker)) notebook_.complaints.push_back(text);
  }
  taker.next_at = world_.now() + world_.between(0, kBackupPauseStep * static_cast<Millis>(history_.size() + 1));
}

}  // namespace chainring::sim
