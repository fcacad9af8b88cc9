#include "server/parent/exit_notices.h"

#include <unistd.h>

#include <atomic>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "base/text.h"
#include "io/entropy.h"
#include "io/loop.h"
#include "io/real_clock.h"
#include "io/thread.h"
#include "peer/exit_notifier.h"
#include "server/config/environment.h"
#include "server/host/tls_settings.h"

namespace chainring::server {
namespace {

// The value is "<pid of the parent>:<incarnation>". The pid keeps any other process that inherits it from using it.
constexpr char kIncarnationVariable[] = "CHAINRING_CHILD_INCARNATION";
// A notice that misses this time only delays the failover until the lease expires.
constexpr Micros kLastNoticesWithin = 200 * kMicrosPerMilli;

Incarnation draw_incarnation() {
  Incarnation drawn = 0;
  while (drawn == 0) drawn = io::read_entropy();
  return drawn;
}

io::NetworkOptions notice_network(const Settings& settings, io::TlsCredentials& tls) {
  io::NetworkOptions options;
  options.tls = &tls;
  options.ring = false;
  options.local_sockets = settings.flag(Setting::local_sockets);
  options.lookup = io::look_up_beside(std::string(settings.text(Setting::bind)));
  return options;
}

}  // namespace

Incarnation choose_child_incarnation(std::vector<std::string>& environment) {
  const std::string start = concat(kIncarnationVariable, '=');
  std::erase_if(environment, [&](const std::string& variable) { return variable.starts_with(start); });
  const Incarnation chosen = draw_incarnation();
  environment.push_back(concat(start, ::getpid(), ':', chosen));
  return chosen;
}

Incarnation own_incarnation() {
  const std::string value = read_variable(kIncarnationVariable).value_or("");
  const std::string parent = concat(::getppid(), ':');
  const Incarnation chosen = value.starts_with(parent) ? parse_uint(value.substr(parent.size())).value_or(0) : 0;
  return chosen != 0 ? chosen : draw_incarnation();
}

// Runs an ExitNotifier on an event loop in a thread of its own.
class ExitNotices::Sender {
 public:
  explicit Sender(const Settings& settings)
      : loop_(log_, notice_network(settings, tls_)),
        wake_(loop_.waker()),
        notifier_(settings, loop_.transport(), random_),
        settings_(settings) {
    thread_ = io::start_thread([this] { run(); });
  }
  ~Sender() {
    stopping_ = true;
    wake_();
    thread_.join();
  }
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  void add(Incarnation exited, const Settings& settings) {
    const std::lock_guard lock(mutex_);
    if (exited_.size() < peer::ExitNotifier::kNoticesMax) exited_.push_back(exited);
    settings_ = settings;
    wake_();
  }

 private:
  class DiscardedLog final : public Log {
    void write(LogLevel, std::string_view) override {}
  };

  void run() {
    while (!stopping_) {
      take_notices();
      loop_.turn(notifier_);
    }
    take_notices();
    notifier_.request_stop(io::read_clocks());
    const Micros until = io::read_mono() + kLastNoticesWithin;
    for (Micros now = io::read_mono(); !notifier_.finished() && now < until; now = io::read_mono()) {
      loop_.turn(notifier_, until - now);
    }
  }

  void take_notices() {
    const std::lock_guard lock(mutex_);
    if (exited_.empty()) return;
    notifier_.set_settings(settings_);
    follow_peer_settings(tls_, settings_);
    for (const Incarnation exited : std::exchange(exited_, {})) notifier_.tell(exited, io::read_mono());
  }

  // While the thread runs, other threads use only wake_ of these six.
  DiscardedLog log_;
  SeededRandom random_{io::read_entropy()};
  io::TlsCredentials tls_{log_};
  io::Loop loop_;
  const std::function<void()> wake_;
  peer::ExitNotifier notifier_;

  std::mutex mutex_;  // guards the next two
  std::vector<Incarnation> exited_;
  Settings settings_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

ExitNotices::ExitNotices() = default;
ExitNotices::~ExitNotices() = default;

void ExitNotices::tell(Incarnation exited, const Settings& settings) {
  try {
    if (sender_ == nullptr) sender_ = std::make_unique<Sender>(settings);
  } catch (const std::system_error&) {
    return;  // the system has no thread to spare, so this notice is lost
  }
  sender_->add(exited, settings);
}

}  // namespace chainring::server
