// constant PORT: a server that answers "+OK" to every request of the Redis protocol, and does nothing else. Its CPU
// time is what the kernel and the framing cost, so no real server on this machine can need much less. It waits for all
// its connections by io_uring, with one system call for each iteration of its loop. It listens on the loopback address.

#include <arpa/inet.h>
#include <liburing.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

namespace {

constexpr unsigned kRingEntries = 4096;
constexpr size_t kReadBytes = size_t{64} << 10;

int checked(int result, const char* what) {
  if (result >= 0) return result;
  std::fprintf(stderr, "constant: %s failed\n", what);
  std::_Exit(1);
}

// Finds the ends of requests in a stream of bytes. REQUIRES: each request is an array of bulk strings.
class RequestCounter {
 public:
  // Returns the number of requests that end in these bytes.
  size_t feed(std::string_view bytes) {
    size_t requests = 0;
    while (!bytes.empty()) {
      if (skip_ > 0) {
        const size_t skipped = std::min(skip_, bytes.size());
        bytes.remove_prefix(skipped);
        skip_ -= skipped;
        if (skip_ == 0 && --arguments_ == 0) ++requests;
        continue;
      }
      const char byte = bytes.front();
      bytes.remove_prefix(1);
      if (byte >= '0' && byte <= '9') number_ = number_ * 10 + static_cast<size_t>(byte - '0');
      if (byte != '\n') continue;
      if (arguments_ == 0) {
        arguments_ = number_;
      } else {
        skip_ = number_ + 2;
      }
      number_ = 0;
    }
    return requests;
  }

 private:
  size_t number_ = 0;     // of the header line that is being read
  size_t arguments_ = 0;  // that the present request still has
  size_t skip_ = 0;       // the bytes that are left of an argument and its line end
};

// One operation is in flight for a connection: a send while there are unsent replies, and otherwise a receive.
struct Connection {
  RequestCounter counter;
  std::string unsent;
  std::array<char, kReadBytes> received{};
};

class Server {
 public:
  explicit Server(uint16_t port) : listener_(checked(::socket(AF_INET, SOCK_STREAM, 0), "socket")) {
    const int yes = 1;
    ::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    ::setsockopt(listener_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);  // accepted sockets inherit it
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    checked(::bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address), "bind");
    checked(::listen(listener_, SOMAXCONN), "listen");
    if (io_uring_queue_init(kRingEntries, &ring_, IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN) < 0) {
      checked(io_uring_queue_init(kRingEntries, &ring_, 0), "io_uring");  // kernels before 6.1 lack these options
    }
  }

  [[noreturn]] void run() {
    submit(listener_);
    while (true) {
      io_uring_submit_and_wait(&ring_, 1);
      for (io_uring_cqe* done = nullptr; io_uring_peek_cqe(&ring_, &done) == 0;) {
        const auto fd = static_cast<int>(done->user_data);
        const int result = done->res;
        io_uring_cqe_seen(&ring_, done);
        completed(fd, result);
      }
    }
  }

 private:
  void completed(int fd, int result) {
    if (fd == listener_) {
      connections_[checked(result, "accept")] = std::make_unique<Connection>();
      submit(result);
    } else if (result <= 0) {
      connections_.erase(fd);
      ::close(fd);
      return;
    } else if (Connection& connection = *connections_[fd]; !connection.unsent.empty()) {
      connection.unsent.erase(0, static_cast<size_t>(result));
    } else {
      const size_t requests = connection.counter.feed({connection.received.data(), static_cast<size_t>(result)});
      for (size_t i = 0; i < requests; ++i) connection.unsent += "+OK\r\n";
    }
    submit(fd);
  }

  void submit(int fd) {
    if (io_uring_sq_space_left(&ring_) == 0) io_uring_submit(&ring_);
    io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
    if (fd == listener_) {
      io_uring_prep_accept(entry, fd, nullptr, nullptr, 0);
    } else if (Connection& connection = *connections_[fd]; !connection.unsent.empty()) {
      io_uring_prep_send(entry, fd, connection.unsent.data(), connection.unsent.size(), MSG_NOSIGNAL);
    } else {
      io_uring_prep_recv(entry, fd, connection.received.data(), connection.received.size(), 0);
    }
    entry->user_data = static_cast<uint64_t>(fd);
  }

  const int listener_;
  io_uring ring_{};
  std::unordered_map<int, std::unique_ptr<Connection>> connections_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fprintf(stderr, "usage: constant PORT\n");
    return 2;
  }
  Server(static_cast<uint16_t>(std::strtoul(argv[1], nullptr, 10))).run();
}
