// Founding of a group of coordinators ([cluster-identity]; docs/design/coordinators.md). Also
// detects that the group was founded before without this disk.
//
// **[founders-choose]** A cluster in which no older program has run has the newest cluster version, whichever
// coordinator is absent at the first election. The first coordinator that bootstraps has heard from all the others. If
// they all speak its newest version, it stores that version together with the group. The others take it from that
// coordinator's probes. If an older program took part, the first leader chooses, and counts an absent coordinator as an
// older one.
//
// Pure: takes probes, returns a decision. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/release.h"
#include "base/settings/settings.h"
#include "coordinator/state/roster.h"

namespace chainring::coordinator {

// A coordinator of the first configuration: its name, and the id that was written to its disk at the first start.
struct Founder {
  std::string name;
  uint64_t disk_id = 0;
  void fields(auto& a) { a(name, disk_id); }
  friend bool operator==(const Founder&, const Founder&) = default;
};
using Founders = std::vector<Founder>;  // sorted by name

// The cluster id, which all founders compute alike. Never 0.
[[nodiscard]] uint64_t cluster_id_of(const Founders& founders);

// The first version, for a group that was just founded. Founders whose address is not configured have none.
[[nodiscard]] Roster founding_roster(const Founders& founders, const std::vector<Settings::NamedAddress>& configured);

// The wire versions of a coordinator that has sent a probe.
struct ProbeVersions {
  WireVersion newest = kWireVersion;  // the newest one that its program speaks
  WireVersion written = 0;            // the one in which it wrote the probe
};

class Founding {
 public:
  enum class Decision {
    wait,        // some configured coordinators have not answered yet
    found,       // founders() is the group
    join_blank,  // there is a group, and this disk does not belong to it
  };

  // `names` are all configured coordinators. A coordinator that is not among them founds nothing and waits for a group
  // to join.
  Founding(std::string_view name, uint64_t disk_id, std::vector<std::string> names);

  // Takes another coordinator's statement about itself. Probes of names that are not configured are ignored.
  void add_probe(const protocol::Probe& probe, ProbeVersions versions = {});
  [[nodiscard]] Decision decide() const;
  // REQUIRES: decide() == found.
  [[nodiscard]] Founders founders() const;
  // Whether the group can begin with `newest`, which is the newest wire version of this program [founders-choose].
  // REQUIRES: decide() == found.
  [[nodiscard]] bool begins_with(WireVersion newest) const;
  // The cluster id that founded coordinators report; 0: none has answered. REQUIRES for use: decide() == join_blank.
  [[nodiscard]] uint64_t cluster_heard() const;
  // Whether this coordinator is among the configured ones.
  [[nodiscard]] bool listed() const { return listed_; }
  // The configured coordinators that have not answered.
  [[nodiscard]] std::vector<std::string> missing() const;

 private:
  [[nodiscard]] const protocol::Probe* founded_one() const;
  [[nodiscard]] Founders founders_heard() const;  // all configured coordinators; empty while some are missing

  const std::string name_;
  const uint64_t disk_id_;
  bool listed_ = false;
  std::map<std::string, protocol::Probe> probes_;  // the newest probe of each; disk_id 0: none yet
  std::map<std::string, ProbeVersions> versions_;  // of the probes of the others
};

}  // namespace chainring::coordinator
