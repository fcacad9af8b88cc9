// Listens in the place of lost processes, to learn whether a running cluster still dials their addresses [one-cluster].
//
// A caller counts if it proves the peer secret and has a cluster id. The listener completes no handshake, and closes
// each connection. It finishes with the first caller, or when its time is over.
//
// Thread-safety: none; one owner. What the constructor takes by reference outlives it. Limits: kCallsMax connections.
#pragma once

#include <map>
#include <vector>

#include "base/world/process.h"
#include "peer/handshake.h"

namespace chainring::peer {

struct Caller {
  PeerIdentity who;
  std::string host;  // from which it has called
};

class CallListener final : public Process {
 public:
  // A process dials a missing one at least twice in this time, even if its attempts have been timing out.
  static constexpr Micros kListensFor = 3 * kMicrosPerSecond;
  static constexpr size_t kCallsMax = 256;

  // It uses only the secrets of `settings`.
  CallListener(std::vector<Address> addresses, Micros duration, const Settings& settings, Transport& transport,
               Random& random);

  [[nodiscard]] const std::optional<Caller>& caller() const { return caller_; }

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return ends_at_; }
  void request_stop(Now now) override { ends_at_ = now.mono; }
  [[nodiscard]] bool finished() const override { return is_over_ || caller_.has_value(); }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  [[nodiscard]] bool continue_call(ConnId conn, std::vector<std::string>& words);

  const std::vector<Address> addresses_;
  const Micros duration_;
  const PeerSecrets secrets_;
  Transport& transport_;
  Random& random_;
  std::map<ConnId, std::vector<std::string>> calls_;  // the words of each handshake so far
  std::optional<Caller> caller_;
  Micros ends_at_ = kNever;
  bool is_over_ = false;
};

}  // namespace chainring::peer
