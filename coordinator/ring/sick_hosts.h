// Finds hosts that keep their leases but are slow, and hosts that lose them again and again [sick-host]. Such a host is
// first named, and then excluded from its chains until it is well.
//
// Volatile: the nodes keep the measurements, so a new leader knows a slow host at once. Pure: time is an argument.
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/ring/growing_waits.h"
#include "coordinator/ring/lease.h"
#include "coordinator/ring/witness_book.h"

namespace chainring::coordinator {

struct SickHost {
  enum class Symptom : uint8_t { slow, flapping };
  // Whether it is excluded, or why not.
  enum class Measure : uint8_t { named, excluded, needed, second, overloaded };

  Symptom symptom = Symptom::slow;
  std::string node = {};  // that shows the symptom
  Micros takes = 0, others_take = 0;
  Micros since = 0;
  Micros until = 0;  // it counts as sick until then at least
  Measure measure = Measure::named;
};

struct SlowLink {
  MemberId from = kNoMember, to = kNoMember;
  Micros takes = 0, others_take = 0;
};

class SickHosts {
 public:
  static constexpr size_t kFlapsFrom = 3;  // returns within kTroubleCountsFor
  static constexpr Micros kNamedFor = 2 * kMicrosPerSecond;
  using Hosts = std::map<std::string, SickHost, std::less<>>;

  // `slow_from` is the setting slow-host-ms. With 0, no host is sick.
  SickHosts(const RingState& ring, LeaseBook& leases, const WitnessBook& book, Micros slow_from)
      : ring_(ring), leases_(leases), book_(book), slow_from_(slow_from) {}

  void begin();  // of a leadership
  // A member is back after it was removed from its chains.
  void on_return(const Member& member, Micros now);
  void on_load(MemberId member, const protocol::NodeLoad& load);
  // Call it when is_due(). While hosts() is not empty, also call it before each plan. Returns whether the exclusions
  // have changed.
  bool judge(Micros now);
  [[nodiscard]] bool is_due(Micros now) const { return now - judged_at_ >= leases_.lease_us() / 2; }

  [[nodiscard]] const Hosts& hosts() const { return hosts_; }
  // Links that are slow although neither end is sick, one for each pair of hosts.
  [[nodiscard]] std::vector<SlowLink> slow_links(Micros now) const;

 private:
  using Figure = Micros protocol::Lateness::*;
  [[nodiscard]] bool is_slow(Micros takes, Micros others_take) const;
  void add_other_times(MemberId witness, MemberId except, Figure figure, Micros now, std::vector<Micros>& times) const;
  [[nodiscard]] std::optional<SickHost> slowness_of(const Member& member, Figure figure, Micros now) const;
  void find_slow_hosts(Micros now);
  [[nodiscard]] SickHost::Measure measure_for(std::string_view host, const SickHost& sick, Micros now) const;
  [[nodiscard]] bool leaves_two_copies(std::string_view host, Micros now) const;
  bool update_exclusions(Micros now);

  const RingState& ring_;
  LeaseBook& leases_;
  const WitnessBook& book_;
  const Micros slow_from_;
  Micros judged_at_ = 0;
  Hosts hosts_;
  std::set<MemberId> excluded_;
  std::set<MemberId> overloaded_;
  std::multimap<MemberId, Micros> returns_;
  GrowingWaits waits_;  // by host
};

// "node n2 on host h2 answers in 100 ms, while the others answer in 2 ms", and what the leader does about it.
[[nodiscard]] std::string sickness_text(std::string_view host, const SickHost& sick);

}  // namespace chainring::coordinator
