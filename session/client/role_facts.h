// What the program around a role tells the role about its process.
//
// Thread-safety: plain values. The role calls the functions on the thread of its event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "base/settings/settings.h"
#include "base/time.h"
#include "base/world/allocator.h"
#include "base/world/background_disk.h"

namespace chainring::session {

class LocalNode;
class WorkerBoard;

// Figures that only the system knows and that change. The owner of the event loop keeps them up to date.
struct ProcessFigures {
  int64_t rss_bytes = 0;
  int64_t startup_bytes = 0;        // of these, when the process began to serve
  int64_t system_memory_bytes = 0;  // of the whole host
  Micros cpu_user = 0;
  Micros cpu_system = 0;
  uint64_t open_files = 0;  // these two as of the last request for /metrics
  uint64_t open_files_max = 0;
};

// How the roles differ in what they offer to clients.
struct RoleTraits {
  std::string_view name;
  bool speaks_cluster = false;  // the Redis Cluster protocol
  bool has_pubsub = false;  // clients can subscribe and track keys; the role tells the nodes about them (ListenerLinks)
  // The role answers for the whole cluster. Its Backend receives commands such as INFO and CONFIG SET as requests, and
  // runs the local part with Clients::run(). It also writes the SLOWLOG entries of the requests that it forwards.
  bool fronts_cluster = false;
  // The clients of a router's sentinel-port. They may send only a few commands, and the Backend answers INFO and ROLE.
  bool is_sentinel = false;
};
inline constexpr RoleTraits kRouterTraits{.name = "router", .has_pubsub = true, .fronts_cluster = true};
inline constexpr RoleTraits kNodeTraits{.name = "node", .speaks_cluster = true, .has_pubsub = true};
inline constexpr RoleTraits kSentinelTraits{.name = "sentinel", .has_pubsub = true, .is_sentinel = true};
inline constexpr RoleTraits kCoordinatorTraits{.name = "coordinator"};

// Facts of the role and its process. The views and `figures` outlive the Clients.
struct RoleFacts {
  RoleTraits role;
  std::string run_id;           // 40 hex digits
  Incarnation incarnation = 0;  // of a node; 0: the node draws one
  bool is_under_host = false;   // of a coordinator: `chainring host` has started it
  // Ids of clients are greater. Each process has others, so that CLIENT UNBLOCK at one router meets no client of
  // another.
  uint64_t client_ids_from = 0;
  // The directory of a node or router; nullptr: it has none that it can write in.
  std::shared_ptr<BackgroundDisk> disk;
  // For INFO; empty or 0 where they are not known (in the simulator).
  int64_t pid = 0;
  std::string os;
  std::string_view multiplexing_api = "epoll";
  std::string executable;
  std::string config_file;
  std::string from_environment;  // names of settings: "requirepass,peer-secret"
  uint64_t machine = 0;          // see protocol::Heartbeat
  // CONFIG REWRITE: writes the settings that have changed into config_file. Empty without such a file.
  std::function<Status(const Settings&)> rewrite_config;
  // CONFIG SET: for what concerns the process beside its role, such as its log. May be empty.
  std::function<void(const Settings&)> settings_changed;
  // The next two keep the settings of workers equal, and may be empty. The first is called after a client's CONFIG SET,
  // with the names and values that it gave. The second is called once, with a function that sets valid names and values
  // as such a command would. That function may be called between turns, while the role exists.
  using SettingPairs = std::span<const std::string_view>;
  std::function<void(const Settings&, SettingPairs)> on_config_set;
  std::function<void(std::function<void(SettingPairs)>)> take_config_setter;
  // The last step of a client's CONFIG SET that can fail. It gets the new settings, and loads the files that they name.
  // After an error nothing has changed. May be empty.
  std::function<Status(const Settings&, SettingPairs)> load_files;
  // Takes the payload of a frame `status`: see Process::ask_status().
  std::function<void(std::string_view, Micros)> on_status = [](std::string_view, Micros) {};
  // Called before the role begins to stop because the leader has ordered a restart [restart-in-order].
  std::function<void()> on_restart = [] {};
  // A node with a router inside then calls this instead of stopping itself [router-drains-first]. It is empty
  // otherwise.
  std::function<void()> stop_pair;
  LocalNode* local_node = nullptr;  // not owned; nullptr unless the role is a router inside a node's process
  // Returns random bits that are fit for passwords. It is nullptr in the simulator.
  uint64_t (*read_entropy)() = nullptr;
  Micros started_at = 0;  // monotonic
  const ProcessFigures* figures = nullptr;
  WorkerBoard* board = nullptr;    // not owned; nullptr unless the process is a worker of a router
  Allocator* allocator = nullptr;  // not owned; nullptr in the simulator and under sanitizers
  // The process exits when the role ends. The kernel then frees the keys at once, for which the role would need
  // seconds.
  bool leaves_keys_to_exit = false;
};

}  // namespace chainring::session
