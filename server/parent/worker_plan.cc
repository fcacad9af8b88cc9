#include "server/parent/worker_plan.h"

#include <filesystem>

#include "base/settings/process_name.h"
#include "base/settings/worker_name.h"
#include "base/text.h"

namespace chainring::server {
namespace {

// Consecutive ports that the workers take.
struct PortRun {
  std::string_view setting;
  int64_t first, count;
};

Status check_worker_ports(const Settings& parent, int count) {
  const int64_t port = parent.number(Setting::port);
  const int64_t offset = parent.number(Setting::replica_port_offset);
  const auto last = static_cast<uint16_t>(parent.role() == kNodeRole ? port + count - 1 : port);
  const bool lacks_announced_ports =
      parent.number(Setting::announce_port) != 0 && worker_announce_port(parent, last) == 0;
  std::vector<PortRun> runs;
  if (port != 0) runs.push_back({"port", port, parent.role() == kNodeRole ? count : 1});
  if (port != 0 && offset != 0) runs.push_back({"replica-port-offset", port + offset, count});
  if (const uint16_t http = parent.http_port().value_or(0); http != 0) runs.push_back({"http-port", http, count});
  if (const int64_t sentinel = parent.number(Setting::sentinel_port); sentinel != 0) {
    runs.push_back({"sentinel-port", sentinel, 1});
  }
  if (const int64_t tls = parent.number(Setting::tls_port); tls != 0 && !parent.is_tls_only()) {
    runs.push_back({"tls-port", tls, parent.role() == kNodeRole ? count : 1});
  }
  for (const PortRun& run : runs) {
    const std::string needs =
        concat(run.setting, ": ", count, " workers need the ports ", run.first, " to ", run.first + run.count - 1);
    if (run.first + run.count - 1 > UINT16_MAX) {
      return {ErrorCode::invalid_argument, concat(needs, ", but the last port is 65535")};
    }
    for (const PortRun* other = runs.data(); other != &run; ++other) {
      if (run.first >= other->first + other->count || other->first >= run.first + run.count) continue;
      return {ErrorCode::invalid_argument, concat(needs, ", which overlap with those for ", other->setting)};
    }
  }
  if (!lacks_announced_ports) return {};
  return {ErrorCode::invalid_argument, concat("announce-port: ", count, " workers would announce ports above 65535")};
}

}  // namespace

std::string worker_log_file(const Settings& parent, const std::string& name) {
  std::filesystem::path path(parent.text(Setting::logfile));
  std::error_code unknown;
  const bool is_device = std::filesystem::exists(path, unknown) && !std::filesystem::is_regular_file(path, unknown);
  if (path.empty() || is_device || path.parent_path() == "/dev") return path.string();
  return path.replace_filename(concat(path.stem().string(), '.', name, path.extension().string())).string();
}

Result<std::vector<PlannedWorker>> plan_workers(const Settings& parent, int count) {
  const std::string name(parent.text(Setting::name));
  if (count > 1 && !is_name(worker_name(name, count))) {
    return Status(ErrorCode::invalid_argument,
                  concat("name: the last worker would be called '", worker_name(name, count),
                         "', but a name has at most ", kNameBytesMax, " characters"));
  }
  if (Status fit = check_worker_ports(parent, count); !fit.ok()) return fit;
  const int64_t port = parent.number(Setting::port);
  const std::optional<uint16_t> http = parent.http_port();
  std::vector<PlannedWorker> workers(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) {
    PlannedWorker& worker = workers[static_cast<size_t>(i)];
    worker.name = count == 1 ? name : worker_name(name, i + 1);
    worker.port = static_cast<uint16_t>(port != 0 && parent.role() == kNodeRole ? port + i : port);
    if (const int64_t tls = parent.number(Setting::tls_port); tls != 0 && !parent.is_tls_only()) {
      worker.tls_port = static_cast<uint16_t>(parent.role() == kNodeRole ? tls + i : tls);
    }
    worker.settings = {{"name", worker.name},
                       {"workers", concat(count)},
                       {"http-port", http ? concat(*http == 0 ? 0 : *http + i) : "none"},
                       {"logfile", worker_log_file(parent, worker.name)}};
  }
  return workers;
}

// It has all of maxmemory, because it may have to load more than a present worker's part.
PlannedWorker plan_former_worker(const Settings& parent, const std::string& name, int position) {
  const int64_t first = parent.number(Setting::port);
  const bool has_port = first != 0 && first + position <= UINT16_MAX;
  return {name,
          static_cast<uint16_t>(has_port ? first + position : 0),
          {{"name", name}, {"workers", "1"}, {"http-port", "none"}, {"logfile", worker_log_file(parent, name)}}};
}

uint16_t worker_announce_port(const Settings& parent, uint16_t port) {
  const int64_t first = parent.number(Setting::announce_port);
  const int64_t announced = first + port - parent.number(Setting::port);
  const bool is_valid = announced + parent.number(Setting::replica_port_offset) <= UINT16_MAX;
  return static_cast<uint16_t>(first != 0 && port != 0 && is_valid ? announced : 0);
}

}  // namespace chainring::server
