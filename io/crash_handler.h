// Handles SIGSEGV, SIGBUS, SIGFPE, SIGILL and SIGABRT, and with the last one failed assertions and std::terminate().
//
// The handler logs what the process was doing (base/activity.h). If it was executing a request, the handler also
// reports that request to all peers [crash-once]. Then it raises the signal again, so that the exit status and the core
// dump are what they would be without it. A signal that another process has sent blames no request.
//
// A node that crashes during a turn also tells its peers that it has exited [early-failover]. No output of that turn
// leaves, and no further turn begins, even if the signal fails to end the process. Outside a turn the handler sends
// nothing, because a link may be in the middle of a send, or the event loop may be running on in another thread.
//
// The handler runs on its own stack, and does not use the program's allocator. Its own state is not on the heap, which
// the bug may have overwritten. It waits for at most a second for the peers to read the report. If it hangs, SIGALRM
// kills the process after five seconds.
//
// Thread-safety: create and destroy it on the thread of the event loop. A crash of another thread is only logged.
#pragma once

#include <array>
#include <climits>
#include <csignal>
#include <functional>
#include <string_view>

#include "base/activity.h"
#include "io/fatal_log.h"

namespace chainring::io {

class CrashHandler {
 public:
  // Returns the bytes that report a request to a peer. REQUIRES: it is async-signal-safe, reads nothing on the heap,
  // and returns at most 512 bytes.
  using Report = std::function<std::string_view(const RequestDigest&)>;

  static constexpr size_t kExitNoticeBytesMax = 64;

  // Marks a turn of the event loop on this thread. Its destructor ends a process that has outlived its last words.
  class Turn {
   public:
    Turn();
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
  };

  // Installs the handler. `name` is that of the process in its log. `log_file` gets the line in addition to standard
  // error. `exit_notice` is sent to the peers after the report. These two may be empty. REQUIRES: this object is a
  // local variable, no other CrashHandler exists, and `exit_notice` has at most kExitNoticeBytesMax bytes.
  CrashHandler(std::string_view name, std::string_view log_file, LogFormat format, std::string_view exit_notice,
               Report report);
  ~CrashHandler();  // restores the previous handlers
  CrashHandler(const CrashHandler&) = delete;
  CrashHandler& operator=(const CrashHandler&) = delete;

  // A crash at an item of the append-only log sends its Activity::LogPlace to this socket, which is not owned.
  void send_log_place_to(int socket) { log_place_socket_ = socket; }

 private:
  static constexpr std::array kSignals = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};

  static void on_signal(int signal, siginfo_t* info, void* context);
  void report(int signal, const siginfo_t& info);
  void write_log(FatalLine& line) const;
  void restore_handlers();

  std::array<char, 256> name_{};  // these two end with a zero byte
  std::array<char, PATH_MAX> log_file_{};
  const LogFormat format_;
  const bool is_journal_;  // at standard error
  std::array<char, kExitNoticeBytesMax> exit_notice_{};
  size_t exit_notice_size_ = 0;
  const Report report_;
  int log_place_socket_ = -1;
  stack_t previous_stack_{};
  std::array<struct sigaction, kSignals.size()> previous_{};
};

}  // namespace chainring::io
