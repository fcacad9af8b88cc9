#include "console/secret_input.h"

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <iostream>

#include "base/text.h"
#include "io/entropy.h"

namespace chainring::console {
namespace {

constexpr int kLookEveryMs = 50;

// While it lives, the terminal does not show what is typed. Signals that would end the process wait until it does
// again.
class SilentTerminal {
 public:
  SilentTerminal() {
    sigemptyset(&stops_);
    for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP}) sigaddset(&stops_, number);
    ::sigprocmask(SIG_BLOCK, &stops_, &mask_before_);
    ::tcgetattr(STDIN_FILENO, &before_);
    termios silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
  }
  ~SilentTerminal() {
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
    std::fputc('\n', stderr);
    ::sigprocmask(SIG_SETMASK, &mask_before_, nullptr);
  }
  SilentTerminal(const SilentTerminal&) = delete;
  SilentTerminal& operator=(const SilentTerminal&) = delete;

  // Returns true when there is a line, or false when a signal is pending.
  [[nodiscard]] bool wait_for_line() const {
    sigset_t pending;
    pollfd input{STDIN_FILENO, POLLIN, 0};
    do {
      sigpending(&pending);
      sigandset(&pending, &pending, &stops_);
    } while (sigisemptyset(&pending) == 1 && ::poll(&input, 1, kLookEveryMs) == 0);
    return ::poll(&input, 1, 0) == 1;
  }

 private:
  sigset_t stops_{}, mask_before_{};
  termios before_{};
};

}  // namespace

bool is_at_terminal() { return ::isatty(STDIN_FILENO) == 1; }

Result<std::string> read_secret(std::string_view question) {
  std::string secret;
  if (is_at_terminal()) {
    std::fputs(concat(question, ": ").c_str(), stderr);
    const SilentTerminal terminal;
    if (terminal.wait_for_line()) std::getline(std::cin, secret);
  } else {
    std::getline(std::cin, secret);
  }
  if (secret.ends_with('\r')) secret.pop_back();
  if (secret.empty()) return Status(ErrorCode::invalid_argument, "the value must not be empty; nothing was changed");
  return secret;
}

std::string draw_secret() { return concat(hex(io::read_entropy()), hex(io::read_entropy())); }

}  // namespace chainring::console
