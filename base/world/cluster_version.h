// What a process knows of the cluster version, which is the wire version in which all processes write
// [cluster-version]. The coordinators keep it in their Raft state. docs/design/upgrades.md has the rules.
//
// Thread-safety: none; it belongs to one event loop. Ownership: the Transport of the process owns it.
#pragma once

#include <string>
#include <utility>

#include "base/release.h"
#include "base/result.h"

namespace chainring {

// What a process says about versions in a handshake.
struct VersionOffer {
  WireVersion newest = kWireVersion;
  WireVersion cluster = 0;  // 0: it does not know the cluster version yet
  std::string release = std::string(kChainringVersion);

  [[nodiscard]] bool speaks(WireVersion version) const { return oldest_spoken(newest) <= version && version <= newest; }
  // Says why this program cannot take part in a cluster of that version, and what to do.
  [[nodiscard]] std::string misfit_text(WireVersion version) const;
};

// The version in which two processes have to talk. One of them may not speak it.
[[nodiscard]] WireVersion common_version(const VersionOffer& one, const VersionOffer& other);

class ClusterVersion {
 public:
  constexpr explicit ClusterVersion(Release release = {}, WireVersion known = 0)
      : release_(release), current_(known != 0 ? known : oldest_spoken(release.newest)), is_known_(known != 0) {}

  [[nodiscard]] const Release& release() const { return release_; }
  // The version to write in. Until is_known(), it is only what the last handshake has agreed on.
  [[nodiscard]] WireVersion current() const { return current_; }
  [[nodiscard]] bool is_known() const { return is_known_; }
  // Whether the new behaviour of this program has to wait for the end of an upgrade [new-behaviour-waits].
  [[nodiscard]] bool is_behind() const { return current_ < release_.newest; }
  [[nodiscard]] VersionOffer offer() const;
  // Fails with an explanation if this program does not speak the version.
  [[nodiscard]] Status check(WireVersion version) const;

  // The cluster has this version or a later one. REQUIRES: check(version) succeeds.
  void learn(WireVersion version);
  // A handshake has ended. A peer `is_trusted` if its word about this cluster's version counts. REQUIRES: both speak
  // their common_version().
  void meet(const VersionOffer& theirs, bool is_trusted);
  // A frame with this version has come. Returns false if this program cannot read it.
  [[nodiscard]] bool accept_frame(WireVersion version, bool is_trusted) {
    return version == current_ || accept_other_version(version, is_trusted);
  }

  // A coordinator has proved that the cluster has a version which this program does not speak. The process has to exit
  // with exclusion() [misfit-refuses].
  void exclude(WireVersion version) { excluded_by_ = version; }
  [[nodiscard]] bool is_excluded() const { return excluded_by_ != 0; }
  [[nodiscard]] Status exclusion() const { return check(excluded_by_); }

  // A running node of this cluster has no version in common with this program [stopped-opens].
  void note_old_node() { has_met_old_node_ = true; }
  [[nodiscard]] bool take_old_node() { return std::exchange(has_met_old_node_, false); }

 private:
  [[nodiscard]] bool accept_other_version(WireVersion version, bool is_trusted);

  Release release_;
  WireVersion current_;
  WireVersion excluded_by_ = 0;
  bool is_known_;
  bool has_met_old_node_ = false;
};

// For code that runs outside a cluster, and may use all that this program has.
inline constexpr ClusterVersion kOwnVersion{Release(), kWireVersion};

}  // namespace chainring
