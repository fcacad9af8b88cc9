// Starts child processes that shut down when this process exits, also after a crash.
// Thread-safety: one thread only; a child is asked to stop when the thread that started it exits.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace chainring::supervisor {

struct ChildCommand {
  std::string executable;
  std::vector<std::string> arguments;    // with the program's name first
  std::vector<std::string> environment;  // "NAME=value"; all that the child gets
  std::string output_file;               // standard output and error are appended here; empty: they are inherited
  std::vector<int> inherited = {};       // further descriptors that the child gets, under the same numbers
  // With a process group of its own, a Ctrl-C in the terminal reaches only this process, which then stops its children
  // in order. Without one, what is sent to the group of this process reaches the child too.
  bool own_group = true;
  int output = -1;  // a descriptor for standard output and error, if there is no output_file
};

// The null-terminated list of pointers that exec() takes. The strings must outlive it.
[[nodiscard]] std::vector<char*> exec_list(const std::vector<std::string>& strings);

// When this process dies, the kernel sends the child io::kStopSignal [one-shutdown].
[[nodiscard]] Result<pid_t> start_child(const ChildCommand& command);

// How a child ended. text() is "was killed by signal 9" or "exited with status 1".
struct ChildExit {
  bool by_signal;
  int number;
  [[nodiscard]] std::string text() const;
};
// nullopt while the child runs.
[[nodiscard]] std::optional<ChildExit> reap_child(pid_t pid);
// Blocks until the child has exited.
[[nodiscard]] ChildExit await_child(pid_t pid);
// A child that has exited and is not reaped yet. The first process of a container also inherits all orphans.
[[nodiscard]] std::optional<pid_t> exited_child();

}  // namespace chainring::supervisor
