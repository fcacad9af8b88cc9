#include "server/host/open_files.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::server {
namespace {

// The open files of one role for logs, disk and peers, in addition to the clients' sockets. Where the system allows
// few, the roles keep half of them, but never less than the second number.
constexpr int64_t kOwnFiles = 64;
constexpr int64_t kOwnFilesMin = 40;

}  // namespace

Status fit_clients(Settings& settings, Settings* inner_router, uint64_t files, Log& log) {
  const auto allowed = static_cast<int64_t>(std::min<uint64_t>(files, INT64_MAX));
  const int64_t roles = inner_router == nullptr ? 1 : 2;
  const int64_t own = std::clamp(allowed / 2, roles * kOwnFilesMin, roles * kOwnFiles);
  const int64_t of_router = inner_router == nullptr ? 0 : inner_router->number(Setting::maxclients);
  const int64_t wanted = settings.number(Setting::maxclients) + of_router + roles * kOwnFiles;
  const int64_t possible = allowed - own;
  if (possible < roles) {
    return {ErrorCode::resource_exhausted, concat("the system allows ", files, " open files, and this process needs ",
                                                  own, " for itself; raise the limit (ulimit -n ", wanted, ")")};
  }
  const auto limit = [&](Settings& role, int64_t most, std::string_view whose) {
    const int64_t clients = role.number(Setting::maxclients);
    role.limit_clients(most);
    if (clients <= most) return;
    log.warning(concat("maxclients is ", clients, ", but the system allows ", files, " open files: it is lowered to ",
                       most, whose, "; raise the limit (ulimit -n ", wanted, ") or lower maxclients"));
  };
  int64_t first = possible;
  if (inner_router != nullptr) {
    first = std::max((possible + 3) / 4, std::min(settings.number(Setting::maxclients), possible - of_router));
    limit(*inner_router, possible - first, " for the router, which shares these files with its node");
  }
  limit(settings, first, inner_router == nullptr ? "" : " for the node, which shares these files with its router");
  return {};
}

int files_for_links(uint64_t files) { return static_cast<int>(std::min<uint64_t>(files / 8, kOwnFiles / 2)); }

}  // namespace chainring::server
