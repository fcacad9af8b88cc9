#include "io/net/resolver.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "io/fd.h"
#include "io/thread.h"

namespace chainring::io {
namespace {}  // namespace

HostLookup look_up_beside(const std::string& bind, HostLookup lookup) {
  const std::optional<SocketAddress> own = numeric_address({bind, 0});
  if (!own || is_wildcard(*own)) return lookup;
  return [own, lookup = std::move(lookup)](const std::string& host) {
    const Result<SocketAddress> found = lookup(host);
    return found.ok() && is_loopback(*found) && !is_localhost(host) ? *own : found;
  };
}

struct Resolver::Shared {
  explicit Shared(HostLookup function) : lookup(std::move(function)), event(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
    ASSERT(event.is_open(), "a process has file descriptors left when it starts");
  }
  // REQUIRES: `mutex` is held.
  void add(Answer answer) {
    answers.push_back(std::move(answer));
    const uint64_t one = 1;
    static_cast<void>(!::write(event.number(), &one, sizeof one));
  }

  const HostLookup lookup;
  const Fd event;
  std::mutex mutex;  // guards all below
  std::deque<std::string> waiting;
  std::vector<Answer> answers;
  size_t threads = 0;
};

Resolver::Resolver(HostLookup lookup) : shared_(std::make_shared<Shared>(std::move(lookup))) {}

int Resolver::fd() const { return shared_->event.number(); }

void Resolver::look_up(const std::string& host) {
  const std::lock_guard lock(shared_->mutex);
  shared_->waiting.push_back(host);
  if (shared_->threads >= kThreadsMax) return;
  try {
    start_thread([shared = shared_] { work(shared); }).detach();
    ++shared_->threads;
  } catch (const std::system_error& error) {
    if (shared_->threads > 0) return;  // one of them takes it
    shared_->waiting.pop_back();
    shared_->add({host, Status(ErrorCode::resource_exhausted, concat("cannot look up the host '", host,
                                                                     "': no thread can be started: ", error.what()))});
  }
}

std::vector<Resolver::Answer> Resolver::take_answers() {
  const std::lock_guard lock(shared_->mutex);
  uint64_t count = 0;
  static_cast<void>(!::read(shared_->event.number(), &count, sizeof count));
  return std::exchange(shared_->answers, {});
}

void Resolver::work(const std::shared_ptr<Shared>& shared) {
  std::unique_lock lock(shared->mutex);
  while (!shared->waiting.empty()) {
    const std::string host = std::move(shared->waiting.front());
    shared->waiting.pop_front();
    lock.unlock();
    Result<SocketAddress> address = shared->lookup(host);
    lock.lock();
    shared->add({host, std::move(address)});
  }
  --shared->threads;
}

}  // namespace chainring::io
