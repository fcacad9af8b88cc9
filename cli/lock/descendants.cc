#include "cli/lock/descendants.h"

#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>

#include "base/text.h"
#include "io/whole_file.h"
#include "protocol/command/words.h"

namespace chainring::cli {

Status adopt_orphans() {
  // This path is also missing if /proc belongs to another PID namespace, whose ids would name the wrong processes.
  const std::string list = concat("/proc/self/task/", ::getpid(), "/children");
  if (io::read_file(list).ok() && ::prctl(PR_SET_CHILD_SUBREAPER, 1) == 0) return {};
  return {ErrorCode::io_error,
          "cannot track the command's processes; this needs /proc and a kernel with CONFIG_PROC_CHILDREN"};
}

std::vector<pid_t> children_of(pid_t parent) {
  std::vector<pid_t> children;
  std::error_code gone;
  for (std::filesystem::directory_iterator thread(concat("/proc/", parent, "/task"), gone), end; !gone && thread != end;
       thread.increment(gone)) {
    const Result<std::string> list = io::read_file(thread->path() / "children");
    if (!list) continue;
    for (const std::string_view word : protocol::split_words(*list, ' ')) {
      if (const int64_t child = parse_int(word).value_or(0); child > 0) children.push_back(static_cast<pid_t>(child));
    }
  }
  return children;
}

pid_t signal_trees(std::vector<pid_t> roots, int number, pid_t spared_group) {
  pid_t out_of_reach = 0;
  while (!roots.empty()) {
    const pid_t process = roots.back();  // the youngest comes first, which catches up with a loop of forks
    roots.pop_back();
    const auto send = [&](int signal) {
      if (::getpgid(process) != spared_group && ::kill(process, signal) != 0 && errno == EPERM) out_of_reach = process;
    };
    // SIGKILL precedes the listing, because it stops further forks. Other signals follow it, so that they do not hit
    // the processes that their handlers start.
    if (number == SIGKILL) send(SIGKILL);
    for (const pid_t child : children_of(process)) roots.push_back(child);
    if (number == SIGKILL) continue;
    send(number);
    send(SIGCONT);
  }
  return out_of_reach;
}

}  // namespace chainring::cli
