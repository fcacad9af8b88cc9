#include "base/world/cluster_version.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"

namespace chainring {

std::string VersionOffer::misfit_text(WireVersion version) const {
  const bool is_old = version > newest;
  return concat("the cluster has wire version ", version, ", but release ", release, " speaks ",
                is_old ? "at most " : "at least ", is_old ? newest : oldest_spoken(newest),
                is_old ? ". A finished upgrade cannot be rolled back, so install the release that the cluster runs"
                       : ". Stop all processes of the cluster, and start them with this release. To avoid that outage, "
                         "put the previous release back on this host, upgrade one release at a time, and run "
                         "`chainring upgrade finish` after each");
}

WireVersion common_version(const VersionOffer& one, const VersionOffer& other) {
  const WireVersion known = std::max(one.cluster, other.cluster);
  return known != 0 ? known : oldest_spoken(std::max(one.newest, other.newest));
}

VersionOffer ClusterVersion::offer() const {
  return {release_.newest, is_known_ ? current_ : WireVersion{0}, std::string(release_.number)};
}

Status ClusterVersion::check(WireVersion version) const {
  const VersionOffer own = offer();
  return own.speaks(version) ? Status() : Status(ErrorCode::invalid_argument, own.misfit_text(version));
}

void ClusterVersion::learn(WireVersion version) {
  if (is_known_ && version <= current_) return;
  ASSERT(offer().speaks(version), "a process writes only in a version that it speaks");
  current_ = version;
  is_known_ = true;
}

void ClusterVersion::meet(const VersionOffer& theirs, bool is_trusted) {
  const WireVersion common = common_version(offer(), theirs);
  if (is_trusted) return learn(common);
  if (is_known_) return;
  // An earlier peer may need the present version, so it stays if this peer does not mind.
  if (theirs.cluster != 0 || !theirs.speaks(current_)) current_ = common;
}

bool ClusterVersion::accept_other_version(WireVersion version, bool is_trusted) {
  if (version == 0) return true;
  if (!offer().speaks(version)) return false;
  if (is_trusted) learn(version);
  return true;
}

}  // namespace chainring
