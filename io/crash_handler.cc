#include "io/crash_handler.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csetjmp>
#include <ctime>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/time.h"
#include "io/fd.h"
#include "io/net/peer_sockets.h"

namespace chainring::io {
namespace {

constexpr Millis kReportWithinMs = 1000;
constexpr unsigned kHandlerSecondsMax = 5;
constexpr size_t kReportBytesMax = 512;
constexpr int kSignalStatusBase = 128;  // as a shell reports a process that a signal has ended

std::atomic<CrashHandler*> installed_crash_handler = nullptr;
std::array<char, size_t{256} << 10> signal_stack;  // send_last_words() alone takes 64 KiB
volatile sig_atomic_t is_reading_request = 0;
thread_local volatile sig_atomic_t is_in_turn = 0;
volatile sig_atomic_t last_words_signal = 0;  // the signal after which last words were sent
sigjmp_buf after_unreadable_request;

// The bug may have destroyed the request, so that reading it faults. Returns nullopt then.
std::optional<RequestDigest> read_request() {
  if (sigsetjmp(after_unreadable_request, 1) != 0) {
    is_reading_request = 0;
    return std::nullopt;
  }
  is_reading_request = 1;
  sigset_t faults;
  sigset_t before;
  sigemptyset(&faults);
  sigaddset(&faults, SIGSEGV);
  sigaddset(&faults, SIGBUS);
  ::pthread_sigmask(SIG_UNBLOCK, &faults, &before);
  const RequestDigest request = Activity::request();
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  is_reading_request = 0;
  return request;
}

Millis clock_ms(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return time.tv_sec * 1000 + time.tv_nsec / 1'000'000;
}

std::string_view fatal_signal_name(int signal) {
  switch (signal) {
    case SIGSEGV:
      return "SIGSEGV";
    case SIGBUS:
      return "SIGBUS";
    case SIGFPE:
      return "SIGFPE";
    case SIGILL:
      return "SIGILL";
    default:
      return "SIGABRT";
  }
}

}  // namespace

CrashHandler::Turn::Turn() { is_in_turn = 1; }

// A raised signal does not end a process that ignores it, or that is the first process of a container.
CrashHandler::Turn::~Turn() {
  is_in_turn = 0;
  if (last_words_signal != 0) ::_exit(kSignalStatusBase + last_words_signal);
}

CrashHandler::CrashHandler(std::string_view name, std::string_view log_file, LogFormat format,
                           std::string_view exit_notice, Report report)
    : format_(format),
      is_journal_(is_journal_at_stderr()),
      exit_notice_size_(exit_notice.size()),
      report_(std::move(report)) {
  ASSERT(exit_notice.size() <= kExitNoticeBytesMax, "an exit notice is one short frame");
  exit_notice.copy(exit_notice_.data(), exit_notice_.size());
  name.copy(name_.data(), name_.size() - 1);
  log_file.copy(log_file_.data(), log_file_.size() - 1);
  const CrashHandler* const other = installed_crash_handler.exchange(this);
  ASSERT(other == nullptr, "a process has one crash handler");
  stack_t stack{};
  stack.ss_sp = signal_stack.data();
  stack.ss_size = signal_stack.size();
  ::sigaltstack(&stack, &previous_stack_);
  struct sigaction action{};
  action.sa_sigaction = on_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  sigfillset(&action.sa_mask);  // so any other fault inside the handler kills the process at once
  sigdelset(&action.sa_mask, SIGALRM);
  for (size_t i = 0; i < kSignals.size(); ++i) ::sigaction(kSignals[i], &action, &previous_[i]);
}

CrashHandler::~CrashHandler() {
  restore_handlers();
  ::sigaltstack(&previous_stack_, nullptr);
  installed_crash_handler = nullptr;
}

void CrashHandler::restore_handlers() {
  for (size_t i = 0; i < kSignals.size(); ++i) ::sigaction(kSignals[i], &previous_[i], nullptr);
}

void CrashHandler::on_signal(int signal, siginfo_t* info, void* /*context*/) {
  if (is_reading_request != 0) siglongjmp(after_unreadable_request, 1);
  CrashHandler& handler = *installed_crash_handler;
  std::signal(SIGALRM, SIG_DFL);
  ::alarm(kHandlerSecondsMax);
  handler.report(signal, *info);
  ::alarm(0);
  handler.restore_handlers();
  // A sanitizer's handler needs the address of the fault. It gets it when the instruction runs and faults again.
  struct sigaction previous{};
  ::sigaction(signal, nullptr, &previous);
  if (info->si_code > 0 && (previous.sa_flags & SA_SIGINFO) != 0) return;
  ::raise(signal);  // it is delivered when this handler returns, so a core dump shows the place of the crash
}

void CrashHandler::report(int signal, const siginfo_t& info) {
  FatalLine line(name_.data(), format_);
  if (info.si_code <= 0 && info.si_pid != ::getpid()) {
    line.text("killed with ").text(fatal_signal_name(signal)).text(" by process ").number(info.si_pid);
    return write_log(line.text("; no request is blamed"));
  }
  line.text("crashed with ").text(fatal_signal_name(signal));
  const std::optional<RequestDigest> readable = read_request();
  const RequestDigest request = readable.value_or(RequestDigest());
  if (request.command.empty()) {
    if (!readable) line.text(" while executing a request that cannot be read any more");
    if (const Activity::Change* const change = Activity::applying()) {
      line.text(" while applying ").text(change->text);
      if (change->place.writer != 0)
        ::send(log_place_socket_, &change->place, sizeof change->place, MSG_NOSIGNAL | MSG_DONTWAIT);
    }
    line.text("; no request is blamed");
  } else {
    line.text(" while executing a request (command ").text(request.command).text(", digest ");
    line.number(request.hash, 16, 16).text(")");
  }
  // During a turn, the network is not in the middle of a send. Requests run only then.
  std::array<char, kReportBytesMax + kExitNoticeBytesMax> bytes{};
  size_t size = request.command.empty() ? 0 : report_(request).copy(bytes.data(), kReportBytesMax);
  if (is_in_turn != 0) {
    size += std::string_view(exit_notice_.data(), exit_notice_size_).copy(bytes.data() + size, kExitNoticeBytesMax);
  }
  if (size == 0) return write_log(line);
  last_words_signal = signal;
  const std::string_view words(bytes.data(), size);
  const Millis deadline = clock_ms(CLOCK_MONOTONIC) + kReportWithinMs;
  // A log that blocks must not delay the report of a request. Without a report, the line is written before the
  // failover.
  bool done = !request.command.empty() && send_last_words(words);
  write_log(line);
  while (!done && clock_ms(CLOCK_MONOTONIC) < deadline) {
    ::poll(nullptr, 0, 1);
    done = send_last_words(words);
  }
}

void CrashHandler::write_log(FatalLine& line) const {
  if (log_file_.front() != '\0') {
    const Fd file(::open(log_file_.data(), O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK));
    if (file.is_open()) line.write_to(file.number(), false);
  }
  line.write_to(STDERR_FILENO, is_journal_);
}

}  // namespace chainring::io
