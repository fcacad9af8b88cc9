#include "coordinator/group/founding.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "protocol/slot.h"

namespace chainring::coordinator {

uint64_t cluster_id_of(const Founders& founders) {
  const uint64_t hash = protocol::key_hash(encode(founders));
  return hash == 0 ? 1 : hash;
}

Founding::Founding(std::string_view name, uint64_t disk_id, std::vector<std::string> names)
    : name_(name), disk_id_(disk_id) {
  for (std::string& configured : names) probes_[std::move(configured)];
  const auto own = probes_.find(name_);
  listed_ = own != probes_.end();
  if (!listed_) return;
  own->second.name = name;
  own->second.disk_id = disk_id;
}

void Founding::add_probe(const protocol::Probe& probe, ProbeVersions versions) {
  const auto known = probes_.find(probe.name);
  if (known == probes_.end() || probe.name == name_ || probe.disk_id == 0) return;
  known->second = probe;
  versions_[probe.name] = versions;
}

std::vector<std::string> Founding::missing() const {
  std::vector<std::string> names;
  for (const auto& [name, probe] : probes_) {
    if (probe.disk_id == 0) names.push_back(name);
  }
  return names;
}

const protocol::Probe* Founding::founded_one() const {
  for (const auto& [name, probe] : probes_) {
    if (probe.founded) return &probe;
  }
  return nullptr;
}

uint64_t Founding::cluster_heard() const {
  const protocol::Probe* founded = founded_one();
  return founded == nullptr ? 0 : founded->cluster_id;
}

Founders Founding::founders_heard() const {
  Founders founders;
  std::set<uint64_t> disks;
  for (const auto& [name, probe] : probes_) {
    if (probe.disk_id == 0) return {};
    // Two coordinators have copies of one directory, and would vote as one.
    if (!disks.insert(probe.disk_id).second) return {};
    founders.push_back({name, probe.disk_id});
  }
  return founders;
}

Founders Founding::founders() const {
  const protocol::Probe* founded = founded_one();
  if (founded == nullptr) return founders_heard();
  Founders founders;
  for (const protocol::ListedCoordinator& listed : founded->list.coordinators) {
    founders.push_back({listed.name, listed.disk_id});
  }
  return founders;
}

Founding::Decision Founding::decide() const {
  if (const protocol::Probe* founded = founded_one()) {
    // This coordinator crashed while founding: the others have founded the group that it would have founded, too.
    const Founders theirs = founders();
    const bool is_founder = std::find(theirs.begin(), theirs.end(), Founder{name_, disk_id_}) != theirs.end();
    return is_founder && cluster_id_of(theirs) == founded->cluster_id ? Decision::found : Decision::join_blank;
  }
  return listed_ && !founders_heard().empty() ? Decision::found : Decision::wait;
}

// A group that exists may have an older member that this coordinator has not heard, or an unfinished upgrade.
bool Founding::begins_with(WireVersion newest) const {
  if (const protocol::Probe* founded = founded_one()) return versions_.at(founded->name).written == newest;
  return std::ranges::all_of(versions_, [newest](const auto& other) { return other.second.newest >= newest; });
}

Roster founding_roster(const Founders& founders, const std::vector<Settings::NamedAddress>& configured) {
  Roster roster;
  roster.version = 1;
  for (const Founder& founder : founders) {
    ListedCoordinator& listed = roster.coordinators.emplace_back();
    listed.name = founder.name;
    listed.disk_id = founder.disk_id;
    const auto at = std::find_if(configured.begin(), configured.end(),
                                 [&](const Settings::NamedAddress& address) { return address.name == founder.name; });
    if (at == configured.end()) continue;
    listed.host = at->host;
    listed.port = at->port;
  }
  return roster;
}

}  // namespace chainring::coordinator
