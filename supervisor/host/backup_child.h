// Runs `chainring export` beside the roles of a host, when backup-schedule asks for a backup and it is this host's turn
// [backup-in-turns]. It also deletes outdated backups. The child's lines go to the host's log.
//
// Thread-safety: none; used only on the thread that created it. The destructor kills the child.
#pragma once

#include <future>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/settings/backup_schedule.h"
#include "client/redis_endpoint.h"
#include "supervisor/host/backup_plan.h"
#include "supervisor/host/host_list.h"
#include "supervisor/supervised_child.h"
#include "supervisor/up/output_pipe.h"

namespace chainring::supervisor {

class BackupChild {
 public:
  // `settings` are those of the host. `log` outlives the object.
  BackupChild(const Settings& settings, Log& log);
  ~BackupChild() { child_.kill(); }
  BackupChild(const BackupChild&) = delete;
  BackupChild& operator=(const BackupChild&) = delete;

  // Call it several times a second. It does not block. `router` is the host's own, and has these settings.
  void check(const client::RedisEndpoint& router, const Settings& settings, const HostList& list);
  // The next check() asks the cluster, however long it was going to wait.
  void decide_now() { decide_at_ = 0; }
  // Asks the child to give its backup up. Returns whether it has exited.
  [[nodiscard]] bool stop();
  [[nodiscard]] pid_t pid() const { return child_.pid(); }  // 0: it does not run

 private:
  // After a failure, the other hosts get their turns first.
  static constexpr RestartPolicy kRetries{30 * kMicrosPerSecond, 600 * kMicrosPerSecond, 3600 * kMicrosPerSecond};

  struct Decision {
    Millis wait = BackupTurns::kTurn;  // until the next decision
    std::string file = {};             // the backup to begin now, if any
    std::vector<std::string> deleted = {}, troubles = {};
  };

  // It blocks on the router and on the folder, so it runs on another thread.
  [[nodiscard]] static Decision decide(const client::RedisEndpoint& router, const BackupSchedule& schedule,
                                       const BackupTurns& turns);
  void watch();
  void retry_later(std::string_view why);
  [[nodiscard]] Status start(const client::RedisEndpoint& router, const Settings& settings, const std::string& file);

  BackupSchedule schedule_;
  Log& log_;
  SupervisedChild child_{kRetries, kUpCommand, "backup"};
  std::optional<OutputPipe> output_;
  std::future<Decision> decision_;
  Micros decide_at_ = 0;
  bool is_stopping_ = false;
};

}  // namespace chainring::supervisor
