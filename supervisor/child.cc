#include "supervisor/child.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/text.h"
#include "io/fd.h"
#include "io/stop_signal.h"

namespace chainring::supervisor {
namespace {

// Runs in the child between fork and exec, so it makes only calls that are safe there.
// With an `output` of -1, the child keeps that of its parent. It returns only if exec fails.
void exec_child(const ChildCommand& child, char* const* arguments, char* const* environment, int input, int output,
                pid_t parent) {
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  ::signal(SIGPIPE, SIG_DFL);
  ::signal(io::kStopSignal, SIG_DFL);        // ends a child that is too young to handle it, and so holds no data
  ::signal(io::kStopRouterSignal, SIG_IGN);  // until the child has a router
  if (child.own_group) ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, io::kStopSignal);
  if (::getppid() != parent) ::_exit(1);  // the parent died before prctl()
  ::dup2(input, STDIN_FILENO);
  if (output >= 0) {
    ::dup2(output, STDOUT_FILENO);
    ::dup2(output, STDERR_FILENO);
  }
  for (const int fd : child.inherited) ::fcntl(fd, F_SETFD, 0);
  ::execve(child.executable.c_str(), arguments, environment);
}

ChildExit child_exit_of(int status) {
  return WIFSIGNALED(status) ? ChildExit{true, WTERMSIG(status)} : ChildExit{false, WEXITSTATUS(status)};
}

}  // namespace

std::vector<char*> exec_list(const std::vector<std::string>& strings) {
  std::vector<char*> list;
  for (const std::string& text : strings) list.push_back(const_cast<char*>(text.c_str()));
  list.push_back(nullptr);
  return list;
}

Result<pid_t> start_child(const ChildCommand& command) {
  const std::vector<char*> arguments = exec_list(command.arguments);
  const std::vector<char*> environment = exec_list(command.environment);
  const io::Fd input(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  const bool redirects = !command.output_file.empty();
  const io::Fd output(redirects ? ::open(command.output_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)
                                : -1);
  if (redirects && !output.is_open()) {
    return Status(ErrorCode::io_error, concat("cannot write ", command.output_file, ": ", std::strerror(errno)));
  }
  int ends[2];
  if (!input.is_open() || ::pipe2(ends, O_CLOEXEC) != 0) {
    return Status(ErrorCode::resource_exhausted, concat("cannot start a process: ", std::strerror(errno)));
  }
  const io::Fd reading(ends[0]);
  io::Fd writing(ends[1]);
  const int output_fd = redirects ? output.number() : command.output;
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid == 0) {
    exec_child(command, arguments.data(), environment.data(), input.number(), output_fd, parent);
    const int error = errno;
    static_cast<void>(!::write(writing.number(), &error, sizeof error));
    ::_exit(1);
  }
  if (pid < 0) return Status(ErrorCode::resource_exhausted, concat("cannot start a process: ", std::strerror(errno)));
  writing.reset();
  int error = 0;
  ssize_t got = 0;
  do {
    got = ::read(reading.number(), &error, sizeof error);  // returns 0 when exec has closed the other end
  } while (got < 0 && errno == EINTR);
  if (got != sizeof error) return pid;
  ::waitpid(pid, nullptr, 0);
  return Status(ErrorCode::io_error, concat("cannot run ", command.executable, ": ", std::strerror(error)));
}

std::string ChildExit::text() const {
  return concat(by_signal ? "was killed by signal " : "exited with status ", number);
}

std::optional<ChildExit> reap_child(pid_t pid) {
  int status = 0;
  if (::waitpid(pid, &status, WNOHANG) != pid) return std::nullopt;
  return child_exit_of(status);
}

std::optional<pid_t> exited_child() {
  siginfo_t info{};
  if (::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid == 0) return std::nullopt;
  return info.si_pid;
}

ChildExit await_child(pid_t pid) {
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  return child_exit_of(status);
}

}  // namespace chainring::supervisor
