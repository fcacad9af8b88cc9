// Looks up host names in threads of its own, so that the event loop never waits for a name server.
//
// getaddrinfo() does the work: it respects /etc/hosts and nsswitch.conf as users expect. It cannot be cancelled, so the
// threads are detached, and a Resolver may go while one of them still waits for a name server.
// Thread-safety: none; one owner, which takes the answers on its own thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/net/socket.h"

namespace chainring::io {

// Blocks until the address of a host is known, or the look-up has failed. Called on several threads at once.
using HostLookup = std::function<Result<SocketAddress>(const std::string& host)>;

// The look-up of a process that is bound to this address. Where a name stands for a loopback address (Debian gives one
// to the machine's own name), processes of this machine are meant. They are bound as this one is, and not reached
// there.
[[nodiscard]] HostLookup look_up_beside(const std::string& bind, HostLookup lookup = look_up_host);

class Resolver {
 public:
  static constexpr size_t kThreadsMax = 16;  // further look-ups wait for one of these to end

  struct Answer {
    std::string host;
    Result<SocketAddress> address;
  };

  explicit Resolver(HostLookup lookup);

  // Becomes readable when there are answers.
  [[nodiscard]] int fd() const;
  void look_up(const std::string& host);
  [[nodiscard]] std::vector<Answer> take_answers();

 private:
  struct Shared;
  static void work(const std::shared_ptr<Shared>& shared);

  std::shared_ptr<Shared> shared_;  // with the threads
};

}  // namespace chainring::io
