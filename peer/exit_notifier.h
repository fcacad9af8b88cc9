// Tells the coordinators that nodes have exited, on behalf of the parent of these nodes [early-failover].
//
// It has links to the coordinators only while it has notices. A notice goes to every coordinator, and is sent again on
// every new link. It is dropped after the length of a lease, because the node's lease has expired by then.
//
// Thread-safety: none; one owner. The Transport and Random are not owned and outlive it.
#pragma once

#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "base/settings/settings.h"
#include "peer/peer.h"

namespace chainring::peer {

class ExitNotifier final : public Process {
 public:
  static constexpr size_t kNoticesMax = 4096;  // one more drops the oldest

  // It uses the settings coordinators, lease-ms and drift-margin-ms, and the secrets.
  ExitNotifier(Settings settings, Transport& transport, Random& random);
  ExitNotifier(const ExitNotifier&) = delete;
  ExitNotifier& operator=(const ExitNotifier&) = delete;

  // Links that are opened later use these settings.
  void set_settings(Settings settings) { settings_ = std::move(settings); }
  // The next turn begins to send the notice. REQUIRES: the process with this incarnation has exited.
  void tell(Incarnation exited, Micros now);

  [[nodiscard]] Status start(Now) override { return {}; }
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now) override { stopping_ = true; }
  // After request_stop(), it finishes when each coordinator has been sent all notices or could not be reached.
  [[nodiscard]] bool finished() const override;
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  struct Notice {
    Incarnation exited = 0;
    Micros until = 0;
  };

  void open_links();
  void send_notices(PeerLink& link, size_t newest) const;

  Settings settings_;
  Transport& transport_;
  Random& random_;
  PeerIdentity identity_;
  std::deque<Notice> notices_;  // the oldest first
  size_t unsent_ = 0;           // so many of the newest notices have come since the last turn
  std::vector<std::unique_ptr<PeerLink>> links_;
  bool stopping_ = false;
};

}  // namespace chainring::peer
