#include "tests/sim/faults/sickness.h"

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"

namespace chainring::sim {
namespace {

constexpr uint64_t kSickCopyRate = 60'000;  // at which a node's copies take about ten seconds
constexpr Micros kTakenOutWithin = 14 * kMicrosPerSecond;
constexpr Micros kServedAfterDeathWithin = 8 * kMicrosPerSecond;
constexpr Micros kRetransmitAfter = 200 * kMicrosPerMilli;  // as in Linux; it doubles each time
constexpr Micros kNarrowMicrosPerByte = 4;

}  // namespace

void Sickness::adapt(Shape& shape, Random& random) {
  shape.nodes_per_host = random.percent(20) ? 2 : 1;
  shape.founders = shape.nodes = shape.nodes_per_host == 2 ? 6 : random.percent(20) ? 5 : 3;
  shape.coordinators = 3;
  // A run takes many seconds, so few clients are enough.
  shape.clients = 2;
  shape.node_clients = 1;
  shape.spanning_clients = std::min<size_t>(shape.spanning_clients, 1);
  shape.expiry_clients = shape.queue_clients = shape.listening_clients = shape.waiting_clients = 0;
  shape.eager_clients = shape.slow_commands = shape.flushes = false;
  shape.long_per_mille = 0;
  shape.copy_rate = kSickCopyRate;
  shape.repair_after = Shape().repair_after;
}

Sickness::Sickness(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world_),
      hosts_(cluster.hosts_),
      kind_(static_cast<Kind>(cluster.plan_.seed % static_cast<uint64_t>(Kind::count_))) {}

Sickness::~Sickness() { world_.extra_delay = nullptr; }

void Sickness::run() {
  hosts_.the_operator()->retire();
  cluster_.duties_.leave_lost_slots(true);
  cluster_.fault_injector_.begin(FaultInjector::Mix::none);
  cluster_.notebook_.memory_is_short = hosts_.shape().evicts;
  watch_for(2 * kMicrosPerSecond);
  sick_ = world_.random().below(hosts_.coordinators().size());
  for (const HostId host : hosts_.coordinators()) {
    if (hosts_.coordinator(host)->leads() && (kind_ == Kind::all_disks_slow || world_.random().percent(50)))
      sick_ = host;
  }
  delay_ = kind_ == Kind::distance ? world_.between(1, 4) : world_.between(50, 90);
  world_.extra_delay = [this](HostId from, HostId to, size_t bytes) { return lateness(from, to, bytes); };
  for (const HostId host : hosts_.on_machine(sick_)) world_.note_harm(Harm::network, host, true);
  world_.say("sickness", concat("kind ", static_cast<int>(kind_), " begins at machine ", sick_ + 1));
  suffer();
  if (kind_ >= Kind::two_pauses || world_.random().percent(50)) die();
  world_.extra_delay = nullptr;
  for (const HostId host : hosts_.nodes()) hosts_.set_disk_time(host);
  cluster_.fault_injector_.end();
  is_dead_ = true;  // what was in flight may still have effects
  wait_for_copies("the sickness is over, and some copies do not come back");
}

bool Sickness::lacks_copies() const {
  if (hosts_.leader() == nullptr) return true;
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  return std::ranges::any_of(ring.ranges(), [&](const auto& range) { return range.chain.size() < ring.copies(); });
}

// The nodes get their memory back for it.
void Sickness::wait_for_copies(std::string_view complaint) {
  cluster_.notebook_.memory_is_short = false;
  cluster_.wait(90 * kMicrosPerSecond, complaint, [this] {
    check_data();
    return cluster_.all_in_place();
  });
}

Micros Sickness::lateness(HostId from, HostId to, size_t bytes) {
  const size_t one = hosts_.machine_of(from), other = hosts_.machine_of(to);
  if (one == other || one == Hosts::kNoMachine || other == Hosts::kNoMachine) return 0;
  if (kind_ == Kind::all_slow) return delay_ / 2 + world_.between(0, 10);
  if (one != sick_ && other != sick_) return 0;
  if (kind_ == Kind::delay || kind_ == Kind::distance) return delay_;
  if (kind_ == Kind::jitter) return world_.between(0, 120);
  if (kind_ == Kind::bandwidth) {
    link_free_at_ = std::max(link_free_at_, world_.now()) + static_cast<Micros>(bytes) * kNarrowMicrosPerByte;
    return link_free_at_ - world_.now();
  }
  const uint32_t lost_percent = kind_ == Kind::loss ? 10 : kind_ == Kind::heavy_loss ? 30 : 0;
  Micros late = 0;
  while (late < 3 * kMicrosPerSecond && world_.random().percent(lost_percent)) late = 2 * late + kRetransmitAfter;
  return late;
}

void Sickness::suffer() {
  if (kind_ == Kind::two_pauses) {
    for (const size_t step : {size_t{1}, size_t{2}}) {
      pause((sick_ + step) % hosts_.coordinators().size(), world_.between(1000, 2000));
      watch_for(4 * kMicrosPerSecond);
      // A node drops its kept copies when it is short of memory or the placement rules change, and a full copy takes
      // longer than that [kept-copy].
      if (!hosts_.shape().evicts && !(cluster_.notebook_.keys_move && lacks_copies())) continue;
      wait_for_copies("a pause is over, and some copies do not come back");
      cluster_.notebook_.memory_is_short = hosts_.shape().evicts;
    }
    return;
  }
  for (HostId host = 0; host <= hosts_.nodes().back(); ++host) {
    if (kind_ == Kind::slow_disk && hosts_.machine_of(host) == sick_)
      hosts_.set_disk_time(host, world_.between(100, 500));
    if (kind_ == Kind::all_disks_slow && hosts_.is_coordinator(host))
      hosts_.set_disk_time(host, world_.between(200, 400));
  }
  const bool lasts = world_.random().percent(50);
  const Micros until = world_.now() + (lasts ? kTakenOutWithin : world_.between(500, 10'000));
  while (cluster_.violation_.empty() && world_.now() < until) {
    const Micros paused = kind_ == Kind::stutter    ? world_.between(100, 300)
                          : kind_ == Kind::flapping ? world_.between(500, 1500)
                                                    : 0;
    if (paused != 0) pause(sick_, paused);
    watch_for(paused + world_.between(100, kind_ == Kind::flapping ? 1500 : 300));
  }
  const bool is_slow = kind_ <= Kind::stutter && kind_ != Kind::bandwidth;
  if (lasts && is_slow && !was_taken_out_) cluster_.violate("a machine has been slow for long, and is still in chains");
}

void Sickness::pause(size_t machine, Micros length) {
  for (const HostId host : hosts_.on_machine(machine)) world_.pause(host, length);
}

void Sickness::die() {
  if (!cluster_.violation_.empty()) return;
  is_dead_ = true;
  hosts_.cut_power(sick_);
  watch_for(kMicrosPerSecond);
  cluster_.wait(kServedAfterDeathWithin, "one machine has died, and some slot is not served",
                [this] { return cluster_.all_served(); });
}

void Sickness::watch_for(Micros length) {
  const Micros until = world_.now() + length;
  cluster_.wait(length + kMicrosPerSecond, "time stands still", [&] {
    if (hosts_.leader() != nullptr && !is_dead_) check_chains();
    check_data();
    return world_.now() >= until;
  });
}

void Sickness::check_chains() {
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  const std::string sick_host = concat("host", sick_);
  const auto is_sick = [&](MemberId id) { return ring.member(id)->listed.failure_host == sick_host; };
  const bool all_are_well = kind_ == Kind::distance || kind_ > Kind::two_pauses;
  const bool may_lose_healthy = kind_ == Kind::two_pauses || kind_ == Kind::heavy_loss;
  bool is_in_a_chain = false;
  for (const protocol::TableRange& range : ring.ranges()) {
    const auto sick = static_cast<size_t>(std::ranges::count_if(range.chain, is_sick));
    is_in_a_chain = is_in_a_chain || sick > 0;
    if (range.chain.size() - sick < (may_lose_healthy ? 1u : 2u) || (all_are_well && range.chain.size() < 3)) {
      return cluster_.violate(
          concat("slot ", range.first, " has lost a healthy node; copies left: ", range.chain.size()));
    }
  }
  was_taken_out_ = was_taken_out_ || !is_in_a_chain;
}

// A former head may have to replace a few slots.
void Sickness::check_data() {
  const std::vector<Slot> watched = hosts_.watched_slots();
  for (const HostId host : hosts_.nodes()) {
    if (hosts_.machine_of(host) == sick_ || hosts_.node(host) == nullptr) continue;
    const node::Chains& chains = hosts_.node(host)->store().chains();
    const auto slots =
        static_cast<size_t>(std::ranges::count_if(watched, [&](Slot slot) { return chains.applied(slot) > 0; }));
    const uint64_t era = hosts_.node(host)->table().era();
    Fullest& fullest = fullest_[host];
    if (slots >= fullest.slots) fullest = {slots, era};
    // Nodes that are short of memory drop their kept copies. So do those that have missed the end of a move of keys.
    const bool has_met_move = cluster_.notebook_.keys_move && era != fullest.era;
    if (2 * slots < fullest.slots && !hosts_.shape().evicts && !has_met_move)
      cluster_.violate(concat(world_.name(host), " is healthy, and has deleted its data"));
  }
}

}  // namespace chainring::sim
