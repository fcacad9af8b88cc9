#include "supervisor/parent_service.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kParentCheckInterval = kMicrosPerSecond;  // for notices that the service manager has not taken
constexpr Micros kEarlierChildrenPoll = 100 * kMicrosPerMilli;

}  // namespace

Status ParentService::lock(const std::string& directory, std::string_view own_name, std::string_view shared_name,
                           std::string_view children) {
  Result<io::DirectoryLock> own = io::DirectoryLock::take(directory, own_name);
  if (!own) return own.status();
  locks_.push_back(*std::move(own));
  const Status waiting(ErrorCode::unavailable,
                       concat("the ", children, " of an earlier process are still shutting down"));
  for (bool is_first = true; !signals_.stop_asked(); is_first = false) {
    Result<io::DirectoryLock> shared = io::DirectoryLock::take(directory, shared_name);
    if (shared) {
      locks_.emplace_back(*std::move(shared)).share_with_children();
      break;
    }
    if (shared.status().code() != ErrorCode::already_exists) return shared.status();
    if (is_first) log_.info(concat("waiting: ", waiting.message()));
    notify(waiting, 0);
    signals_.wait(kEarlierChildrenPoll);
  }
  return {};
}

bool ParentService::wait(Micros until, std::vector<pollfd> fds) {
  const Micros left = std::clamp<Micros>(until - io::read_mono(), 0, kParentCheckInterval);
  signals_.wait(left + kMicrosPerMilli - 1, std::move(fds));  // rounded up, for it waits whole milliseconds
  if (!signals_.take_hangup()) return false;
  log_.reopen("");
  return true;
}

}  // namespace chainring::supervisor
