#include "server/roles.h"

#include <optional>
#include <system_error>

#include "base/text.h"
#include "coordinator/make_coordinator.h"
#include "coordinator/ring/node_count.h"
#include "io/disk_thread.h"
#include "io/file_watch.h"
#include "io/real_disk.h"
#include "node/make_node.h"
#include "router/make_router.h"
#include "server/allocator/allocator.h"

namespace chainring::server {
namespace {

constexpr Micros kCountFileInterval = kMicrosPerSecond / 4;

// A node or a router also serves when it cannot open its directory.
template <auto make_role>
Result<std::unique_ptr<Process>> make_server(RoleParts parts) {
  if (auto disk = io::RealDisk::open_shared(std::string(parts.settings.text(Setting::dir)))) {
    parts.facts.disk = std::make_shared<io::DiskThread>(*std::move(disk), parts.make_waker(),
                                                        io::DiskThread::Wakes::after_awaited_jobs);
  } else {
    parts.log.warning(concat("this process saves no data: ", disk.status().message()));
  }
  parts.facts.allocator = program_allocator();
  parts.facts.leaves_keys_to_exit = parts.facts.allocator != nullptr;  // a sanitizer would report them as leaks
  return std::unique_ptr<Process>(
      make_role(parts.settings, parts.transport, parts.random, parts.log, std::move(parts.facts)));
}

// A coordinator together with its directory, the two threads that write there, and one that reads the count file.
class DurableCoordinator final : public Process {
 public:
  DurableCoordinator(RoleParts parts, std::unique_ptr<io::RealDisk> disk)
      : count_file_(parts.settings.text(Setting::node_count_file)),
        disk_(std::move(disk)),
        log_thread_(disk_, parts.make_waker()),
        snapshot_thread_(disk_, parts.make_waker()),
        coordinator_(coordinator::make_coordinator(parts.settings, parts.transport,
                                                   {*disk_, log_thread_, snapshot_thread_}, parts.random, parts.log,
                                                   std::move(parts.facts))) {}

  Status start(Now now) override {
    try {
      if (!count_file_.empty()) count_watch_.emplace(count_file_, coordinator::kCountFileBytesMax, kCountFileInterval);
    } catch (const std::system_error& error) {
      return {ErrorCode::resource_exhausted, concat("cannot start a thread: ", error.what())};
    }
    return coordinator_->start(now);
  }
  // A reading needs no turn of its own: it matters only while there are nodes, whose heartbeats cause turns.
  void turn(Now now, std::span<const NetEvent> events) override {
    const std::optional<io::FileWatch::Reading> count = count_watch_ ? count_watch_->take() : std::nullopt;
    if (count) coordinator_->on_count_file(count->contents, count->began_at);
    coordinator_->turn(now, events);
  }
  Micros next_wake() const override { return coordinator_->next_wake(); }
  void request_stop(Now now) override { coordinator_->request_stop(now); }
  uint64_t stop_progress() const override { return coordinator_->stop_progress(); }
  bool finished() const override { return coordinator_->finished(); }
  Status outcome() const override { return coordinator_->outcome(); }
  void metrics(Now now, MetricsWriter& out) const override {
    coordinator_->metrics(now, out);
    out.histogram(Metric::coordinator_disk_syncs, disk_->sync_durations());
    out.value(Metric::coordinator_disk_free, disk_->free_bytes());
  }
  Status health(Now now) const override { return coordinator_->health(now); }
  Status readiness(Now now) const override { return coordinator_->readiness(now); }
  void ask_status(StatusKind kind) override { coordinator_->ask_status(kind); }

 private:
  const std::string count_file_;
  std::optional<io::FileWatch> count_watch_;
  std::shared_ptr<io::RealDisk> disk_;
  io::DiskThread log_thread_;
  io::DiskThread snapshot_thread_;
  std::unique_ptr<coordinator::CoordinatorProcess> coordinator_;
};

Result<std::unique_ptr<Process>> make_coordinator(RoleParts parts) {
  auto disk = io::RealDisk::open_directory(std::string(parts.settings.text(Setting::dir)));
  if (!disk) return disk.status();
  parts.facts.allocator = program_allocator();
  return std::unique_ptr<Process>(new DurableCoordinator(std::move(parts), *std::move(disk)));
}

}  // namespace

RoleFactory factory_of(Role role) {
  switch (role) {
    case kNodeRole:
      return make_server<node::make_node>;
    case kRouterRole:
      return make_server<router::make_router>;
    default:
      ASSERT(role == kCoordinatorRole, "`up` is a command, not a role");
      return make_coordinator;
  }
}

}  // namespace chainring::server
