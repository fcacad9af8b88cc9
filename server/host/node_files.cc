#include "server/host/node_files.h"

#include <algorithm>
#include <tuple>

#include "base/settings/worker_name.h"
#include "io/directory.h"
#include "node/disk/copy_name.h"
#include "node/disk/name_parts.h"

namespace chainring::server {
namespace {

std::optional<NodeFile> parse_node_file(const std::string& name) {
  using Kind = NodeFile::Kind;
  using node::take_last_number, node::take_suffix;
  if (const auto parsed = node::CopyName::parse(name)) {
    const auto& [copy, number] = *parsed;
    const uint64_t cluster = copy.kind == node::CopyName::Kind::sealed ? copy.id >> 32 : copy.scope;  // see Seal::id
    const bool is_log = copy.kind == node::CopyName::Kind::log;
    return NodeFile{is_log ? Kind::log : Kind::slots, is_log ? number : 0, copy.node, hex(cluster), name};
  }
  std::string_view rest = name;
  uint64_t id = 0;
  if (take_suffix(rest, ".unfinished") || take_suffix(rest, ".unfinished-map"))
    return NodeFile{Kind::unfinished, 0, std::string(rest), "", name};
  if (take_suffix(rest, ".map") && take_last_number(rest, 16, id))
    return NodeFile{Kind::map, 0, std::string(rest), hex(id), name};
  return std::nullopt;
}

}  // namespace

Result<std::vector<NodeFile>> list_node_files(const std::string& directory, std::string_view node) {
  const Result<io::DirectoryListing> listing = io::list_directory(directory);
  if (!listing) return listing.status();
  std::vector<NodeFile> files;
  for (const std::string& name : listing->files) {
    std::optional<NodeFile> file = parse_node_file(name);
    if (file && (file->member == node || worker_number(file->member, node) != 0)) files.push_back(*std::move(file));
  }
  std::ranges::sort(files, {}, [](const NodeFile& file) { return std::tie(file.kind, file.number, file.name); });
  return files;
}

bool may_have_logs(const std::string& directory, std::string_view node) {
  const Result<std::vector<NodeFile>> files = list_node_files(directory, node);
  if (!files) return files.status().code() == ErrorCode::io_error;
  return std::ranges::count(*files, NodeFile::Kind::log, &NodeFile::kind) > 0;
}

std::string keep_log_on(Settings& settings, const std::set<Setting>& given) {
  if (settings.flag(Setting::appendonly)) return {};
  if (given.contains(Setting::appendonly)) {
    return concat("appendonly is no, so the append-only logs in ", settings.text(Setting::dir),
                  " are deleted once the cluster has its data again. They stay only if CONFIG SET has switched "
                  "appendonly on for the whole cluster.");
  }
  const Status set = settings.set(Setting::appendonly, "yes");
  ASSERT(set.ok(), "the value is valid");
  return concat("appendonly is not set, but ", settings.text(Setting::dir),
                " has append-only logs. So the log stays on. To switch it off and delete "
                "the logs, start with --appendonly no, or send CONFIG SET appendonly no.");
}

void keep_own_log_on(Settings& settings, const std::set<Setting>& given, Log& log) {
  if (settings.role() != kNodeRole || settings.flag(Setting::appendonly)) return;
  if (!may_have_logs(std::string(settings.text(Setting::dir)), settings.text(Setting::name))) return;
  const std::string note = keep_log_on(settings, given);
  if (settings.flag(Setting::appendonly)) return log.info(note);
  log.warning(note);
}

}  // namespace chainring::server
