// Counters of clients and commands, for INFO and /metrics.
// Thread-safety: none; owned by the Connections.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/metrics/latency.h"
#include "base/metrics/metrics.h"
#include "protocol/command/command.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::session {

// How much a counter has grown per second over the last 1.6 seconds, computed as Redis does: the mean of 16 samples,
// each over 100 ms or more.
class RecentRate {
 public:
  void sample(uint64_t counted, Micros now);
  [[nodiscard]] int64_t per_second() const;

 private:
  static constexpr size_t kSamples = 16;
  std::array<int64_t, kSamples> samples_{};
  size_t next_ = 0;
  uint64_t last_counted_ = 0;
  Micros last_at_ = 0;
};

// The greatest value of the last 8 seconds, as Redis keeps it for INFO clients.
class RecentPeak {
 public:
  void see(uint64_t value, Micros now) {
    if (value > newest_peak_ || now >= newest_ends_) raise(value, now);
  }
  [[nodiscard]] uint64_t peak(Micros now) const;

 private:
  static constexpr size_t kSlots = 8;
  struct Slot {
    int64_t second = -1;
    uint64_t value = 0;
  };
  void raise(uint64_t value, Micros now);

  uint64_t newest_peak_ = 0;
  Micros newest_ends_ = 0;
  std::array<Slot, kSlots> slots_{};
};

struct Counters {
  uint64_t connections = 0;
  uint64_t rejected_connections = 0;
  uint64_t commands = 0;
  uint64_t net_input_bytes = 0;
  uint64_t net_output_bytes = 0;
  uint64_t error_replies = 0;
  uint64_t output_limit_closed = 0;
  uint64_t query_limit_closed = 0;
  uint64_t evicted_clients = 0;
  uint64_t idle_closed = 0;
  Micros longest_turn = 0;
  uint64_t login_closed = 0;  // unread output, a long request or too much time before the login
  uint64_t failed_logins = 0;
  static constexpr std::array<std::string_view, 3> kDenialReasons = {"command", "key", "channel"};
  std::array<uint64_t, kDenialReasons.size()> denials{};  // by protocol::Denial::Reason
  LatencyHistogram durations;
  std::array<uint64_t, protocol::kCommandCount> calls{};
  std::array<uint64_t, protocol::kCommandCount> rejected{};
  std::array<uint64_t, protocol::kCommandCount> failed{};   // answered by an error after their execution began
  std::array<uint64_t, protocol::kCommandCount> time_us{};  // from the turn that read a request to its reply's

  // So many requests of a command have been answered, each after this time. count_ stands for refused requests.
  void count_answered(protocol::CommandId command, Micros duration, uint64_t times, bool tracks_latency) {
    durations.add(duration, times);
    if (command == protocol::CommandId::count_) return;
    time_us[static_cast<size_t>(command)] += static_cast<uint64_t>(std::max<Micros>(duration, 0)) * times;
    if (!tracks_latency) return;
    std::unique_ptr<LatencyHistogram>& own = by_command_[static_cast<size_t>(command)];
    if (own == nullptr) own = std::make_unique<LatencyHistogram>();
    own->add(duration, times);
  }
  // nullptr when none has been answered.
  [[nodiscard]] const LatencyHistogram* durations_of(protocol::CommandId command) const {
    return by_command_[static_cast<size_t>(command)].get();
  }

  // Counts all errors in the reply. If there is one, the command has failed.
  void count_errors(protocol::CommandId command, std::string_view reply);
  void count_in_script(const protocol::ScriptRan::Failure& failure);
  // Errors by their first word.
  [[nodiscard]] const std::map<std::string, uint64_t, std::less<>>& errors() const { return errors_; }
  void write_metrics(MetricsWriter& out) const;

  // The second adds the counts of INFO that the first has written. REQUIRES: the same program has written them.
  void write_to(ByteWriter& out) const;
  void add_from(ByteReader& in);

 private:
  void count_code(std::string_view code, uint64_t times);

  // the same limit as in Redis: a client must not fill the memory with codes that it makes up
  static constexpr size_t kErrorCodesMax = 128;
  std::map<std::string, uint64_t, std::less<>> errors_;
  std::array<std::unique_ptr<LatencyHistogram>, protocol::kCommandCount> by_command_;
};

// Figures of the last seconds, which CONFIG RESETSTAT leaves alone.
struct RecentLoad {
  RecentRate commands, input, output;
  RecentPeak input_buffer, output_buffer;  // of a single client, in bytes

  void sample(const Counters& counters, Micros now) {
    commands.sample(counters.commands, now);
    input.sample(counters.net_input_bytes, now);
    output.sample(counters.net_output_bytes, now);
  }
};

}  // namespace chainring::session
