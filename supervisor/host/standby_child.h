// Runs `chainring standby follow` beside the roles of a host, while the cluster's setting standby-of names a source
// [standby-once]. The child exits by itself when that ends. Its lines go to the host's log.
//
// Thread-safety: none; used only on the thread that created it. The destructor kills the child.
#pragma once

#include <future>
#include <optional>
#include <string>

#include "base/log.h"
#include "client/redis_endpoint.h"
#include "supervisor/supervised_child.h"
#include "supervisor/up/output_pipe.h"

namespace chainring::supervisor {

class StandbyChild {
 public:
  // `directory` is that of the host. `log` outlives the object.
  StandbyChild(const std::string& directory, Log& log) : folder_(directory + "/standby"), log_(log) {}
  ~StandbyChild() { child_.kill(); }
  StandbyChild(const StandbyChild&) = delete;
  StandbyChild& operator=(const StandbyChild&) = delete;

  // Call it several times a second. It does not block. `router` is the host's own, and has these settings.
  void check(const client::RedisEndpoint& router, const Settings& settings, int coordinator_port);
  // Asks the child to hand its turn over and to exit. Returns whether it has.
  [[nodiscard]] bool stop();
  [[nodiscard]] pid_t pid() const { return child_.pid(); }  // 0: it does not run

 private:
  static constexpr RestartPolicy kRestarts{kMicrosPerSecond / 2, 30 * kMicrosPerSecond, 60 * kMicrosPerSecond};

  void watch();
  [[nodiscard]] Status start(const client::RedisEndpoint& router);

  const std::string folder_;
  Log& log_;
  SupervisedChild child_{kRestarts, kUpCommand, "standby"};
  std::optional<OutputPipe> output_;
  std::vector<std::string> environment_;  // of the child; it has the secrets
  std::future<bool> names_source_;
  Micros ask_at_ = 0;
};

}  // namespace chainring::supervisor
