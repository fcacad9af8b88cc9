// What the nodes have last reported about each other, and about the leader (docs/design/sick-hosts.md).
//
// Volatile: a new leader gets all reports within a heartbeat. Pure. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <vector>

#include "coordinator/state/ring_state.h"
#include "ring/witnesses.h"

namespace chainring::coordinator {

// How much longer the leader waits before it acts on a failure that may be its own, or that would leave one copy. TCP
// has sent a lost packet three more times by then, and a request that waits for the outcome has not timed out yet.
inline constexpr Micros kDoubtFor = 1500 * kMicrosPerMilli;
// The same wait for a second copy while most hosts answer late [starved-keep-copies].
inline constexpr Micros kStarvedDoubtFor = 10 * kMicrosPerSecond;
// How long the troubles of a host count against it.
inline constexpr Micros kTroubleCountsFor = 60 * kMicrosPerSecond;
// Only what takes so many times as long as the rest is slow. So nothing is when all hosts are overloaded.
inline constexpr Micros kSlowFactor = 5;

class WitnessBook {
 public:
  void follow(const RingState& ring) {
    std::vector<const protocol::TableMember*> members;
    members.reserve(ring.members().size());
    for (const Member& member : ring.members()) members.push_back(&member.listed);
    if (witnesses_.follow(members))
      std::erase_if(reports_, [this](const auto& one) { return host_of(one.first).empty(); });
  }
  void on_report(MemberId witness, const protocol::WitnessReport& report) { reports_[witness] = report; }

  [[nodiscard]] std::string_view host_of(MemberId member) const { return witnesses_.host_of(member); }
  [[nodiscard]] std::vector<MemberId> witnesses_of(MemberId member) const { return witnesses_.of(member); }
  [[nodiscard]] const std::map<MemberId, protocol::WitnessReport>& reports() const { return reports_; }
  // Returns nullptr when the witness has reported nothing about the member.
  [[nodiscard]] const protocol::WatchedMember* report_on(MemberId member, MemberId witness) const {
    const auto report = reports_.find(witness);
    if (report == reports_.end()) return nullptr;
    const auto found = std::ranges::find(report->second.watched, member, &protocol::WatchedMember::member);
    return found == report->second.watched.end() ? nullptr : &*found;
  }
  // How many witnesses of the member have lately waited longer than this for an answer.
  [[nodiscard]] size_t count_late(MemberId member, Micros late_from) const;
  // Whether the cluster is starved [starved-keep-copies]. One sick host or zone does not make it so.
  [[nodiscard]] bool most_hosts_are_late(Micros late_from) const;

 private:
  ring::Witnesses witnesses_;
  std::map<MemberId, protocol::WitnessReport> reports_;
};

}  // namespace chainring::coordinator
