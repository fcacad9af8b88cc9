#include "io/tls/handshake_lane.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "io/thread.h"

namespace chainring::io {

HandshakeLane::HandshakeLane(Poller& poller, size_t places, int niceness, Taker take)
    : poller_(poller), places_(places), niceness_(niceness), take_(std::move(take)) {}

HandshakeLane::~HandshakeLane() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_one();
  thread_.join();
}

Status HandshakeLane::start() {
  if (thread_.joinable()) return {};
  const auto lacking = [](std::string_view why) {
    return Status(ErrorCode::resource_exhausted, concat("this process cannot start its thread for handshakes: ", why));
  };
  if (!done_event_.is_open()) {
    done_event_ = Fd(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    if (!done_event_.is_open()) return lacking(std::strerror(errno));
    done_watch_.emplace(poller_, done_event_.number(), [this](int) { take_done(); }).set(EV_READ);
  }
  try {
    thread_ = start_thread([this] { work(); });
  } catch (const std::system_error& error) {
    return lacking(error.what());
  }
  return {};
}

ConnId HandshakeLane::give_place() {
  if (waiting_.empty() || placed_.size() >= places_ || steps_ahead_ >= kStepsAheadMax) return kNoConn;
  return *placed_.insert(waiting_.extract(waiting_.begin())).position;
}

void HandshakeLane::leave(ConnId conn) {
  waiting_.erase(conn);
  placed_.erase(conn);
}

void HandshakeLane::run(HandshakeStep step) {
  ++steps_ahead_;
  {
    const std::lock_guard lock(mutex_);
    to_do_.push_back(std::move(step));
  }
  has_work_.notify_one();
}

void HandshakeLane::discard(std::unique_ptr<TlsSession> session) {
  {
    const std::lock_guard lock(mutex_);
    discarded_.push_back(std::move(session));
    if (discarded_.size() > 1) return;  // the thread was told with the first
  }
  has_work_.notify_one();
}

void HandshakeLane::take_done() {
  eventfd_t count = 0;
  ::eventfd_read(done_event_.number(), &count);
  std::vector<HandshakeStep> done;
  {
    const std::lock_guard lock(mutex_);
    done.swap(done_);
  }
  for (HandshakeStep& step : done) {
    --steps_ahead_;
    take_(std::move(step));
  }
}

// The thread makes no system call while it has the lock, so that it is rarely preempted while the loop needs that lock.
void HandshakeLane::work() {
  ::pthread_setname_np(::pthread_self(), "tls-handshakes");
  static_cast<void>(!::nice(niceness_));  // on Linux, each thread has its own nice value
  for (;;) {
    std::vector<std::unique_ptr<TlsSession>> discarded;
    std::optional<HandshakeStep> step;
    {
      std::unique_lock lock(mutex_);
      has_work_.wait(lock, [this] { return is_stopping_ || !to_do_.empty() || !discarded_.empty(); });
      if (is_stopping_) return;
      discarded.swap(discarded_);
      if (!to_do_.empty()) {
        step = std::move(to_do_.front());
        to_do_.pop_front();
      }
    }
    if (!step) continue;
    std::string_view arrived = step->arrived;
    step->progress = step->session->shake_hands(arrived, step->leaving);
    step->arrived = std::string(arrived);
    {
      const std::lock_guard lock(mutex_);
      done_.push_back(*std::move(step));
    }
    ::eventfd_write(done_event_.number(), 1);
  }
}

}  // namespace chainring::io
