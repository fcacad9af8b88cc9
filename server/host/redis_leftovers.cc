#include "server/host/redis_leftovers.h"

#include <filesystem>
#include <set>

#include "base/text.h"
#include "base/utf8.h"
#include "console/phrases.h"
#include "engine/rdb/backup_file.h"
#include "io/whole_file.h"

namespace chainring::server {
namespace {

// The logs of nodes also end in .aof (node/disk/log_format.h).
bool is_log_of_redis(const std::filesystem::path& path) {
  std::error_code ignored;
  const std::string name = path.filename().string();
  if (name == "appendonlydir" || (name.ends_with(".aof") && name.find("-log-") == std::string::npos)) {
    return !std::filesystem::is_empty(path, ignored);
  }
  return std::filesystem::exists(path / "appendonly.aof.manifest", ignored);  // appenddirname was changed
}

bool is_backup_of_router(const std::string& path) {
  const Result<io::FilePieces> next = io::read_pieces(path);
  if (!next) return false;
  Result<std::string> head = (*next)();
  return head && engine::has_backup_origin(*std::move(head));
}

}  // namespace

std::vector<std::string> redis_leftover_warnings(const Settings& settings) {
  namespace fs = std::filesystem;
  const bool is_up = settings.role() == kUpCommand;  // its routers save in directories of their own
  std::error_code failed, ignored;
  const fs::path directory = fs::absolute(settings.text(Setting::dir), ignored).lexically_normal();
  std::set<std::string> logs, snapshots;
  for (fs::directory_iterator entry(directory, failed), end; !failed && entry != end; entry.increment(failed)) {
    const std::string name = entry->path().filename().string(), path = entry->path().string();
    if (is_log_of_redis(entry->path())) logs.insert(path);
    const bool is_snapshot =
        (name == "dump.rdb" || name == settings.text(Setting::dbfilename)) && entry->is_regular_file(ignored);
    if (is_snapshot && (is_up || !is_backup_of_router(path))) snapshots.insert(path);
  }
  std::vector<std::string> warnings;
  const auto warn = [&](const std::string& path, std::string_view when) {
    warnings.push_back(concat(
        printable(path), " is not loaded at startup; ", when, "run `chainring import ", console::shell_quoted(path),
        is_up ? concat(" --dir ", console::shell_quoted(directory.string())) : "", "` once, and then move it away"));
  };
  for (const std::string& path : logs) warn(path, "");
  for (const std::string& path : snapshots) warn(path, logs.empty() ? "" : "if Redis ran with appendonly no, ");
  return warnings;
}

}  // namespace chainring::server
