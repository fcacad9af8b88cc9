// lock_pairs resp|grpc|stub PORT CLIENTS own|queue|poll: the load generator of bench/locks.py. Every client has its own
// connection, and repeats an acquire and a release with one request in flight. With `queue` and `poll` the clients
// share a lock, so the order of grants is checked. With `poll` a refused acquire is retried after a random pause. With
// `stub` a thread of this program listens on PORT and answers every request at once.
//
// Standard input has three hexadecimal words for each client: a request that is sent once, the acquire, and the
// release. A dash stands for no request. The program prints "ready" after a warm-up, and measures until its input is
// closed. Then it finishes the pairs in flight, so that no lock stays held. It prints one line of names and figures,
// with times in microseconds, and one line with the first error.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <iostream>
#include <map>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "bench/load/lock_wire.h"

namespace chainring::load {
namespace {

using Clock = std::chrono::steady_clock;
using Events = std::array<epoll_event, 256>;

constexpr auto kWarmUp = std::chrono::milliseconds(100);
constexpr int kRetryPauseMicrosMax = 20'000;
constexpr int kSilenceMillisMax = 60'000;
constexpr uint64_t kStandardInput = UINT64_MAX;  // in place of a client's number in an event

template <typename Number>
Number checked(Number result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

double micros(Clock::duration duration) { return std::chrono::duration<double, std::micro>(duration).count(); }

double thread_cpu_micros() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
}

void watch(int epoll, int descriptor, uint64_t tag) {
  epoll_event event{EPOLLIN, {.u64 = tag}};
  checked(::epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event), "epoll_ctl");
}

// `attach` is bind or connect.
int loopback_socket(uint16_t port, decltype(&::connect) attach) {
  const int socket = checked(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int on = 1;
  ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  checked(attach(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address), "cannot use the port");
  return socket;
}

// Answers until the program exits. A request is short, so it arrives in one read.
void serve_stub(int listener) {
  const int epoll = checked(::epoll_create1(0), "epoll_create1");
  watch(epoll, listener, listener);
  Events events{};
  std::array<char, 4096> bytes{};
  for (;;) {
    const int count = ::epoll_wait(epoll, events.data(), events.size(), -1);
    for (int i = 0; i < count; ++i) {
      const int socket = static_cast<int>(events[i].data.u64);
      if (socket == listener) {
        const int accepted = checked(::accept(listener, nullptr, nullptr), "accept");
        watch(epoll, accepted, accepted);
      } else if (::recv(socket, bytes.data(), bytes.size(), 0) > 0) {
        ::send(socket, ":1\r\n", 4, MSG_NOSIGNAL);
      }
    }
  }
}

std::string read_request() {
  std::string word;
  if (!(std::cin >> word)) throw std::runtime_error("the input has too few requests");
  std::string request;
  for (size_t i = 0; i + 1 < word.size(); i += 2) {
    request += static_cast<char>(std::stoi(word.substr(i, 2), nullptr, 16));
  }
  return request;
}

// After an error a client cleans up: it sends a release whose outcome does not count.
enum class Step : uint8_t { prepare, acquire, release, clean_up };

struct Client {
  int socket = -1;
  std::unique_ptr<LockWire> wire;
  std::string prepare, acquire, release;
  Step step = Step::prepare;
  Clock::time_point began;
  uint64_t ticket = 0;  // the position of its acquire among all that were sent
  uint64_t pairs = 0;   // within the measurement
};

class Load {
 public:
  Load(bool grpc, uint16_t port, size_t clients, std::string_view sharing)
      : shared_(sharing != "own"), polls_(sharing == "poll"), clients_(clients), running_(clients) {
    for (size_t i = 0; i < clients; ++i) {
      Client& client = clients_[i];
      client.socket = loopback_socket(port, ::connect);
      client.wire = grpc ? grpc_wire() : resp_wire();
      for (std::string* request : {&client.prepare, &client.acquire, &client.release}) *request = read_request();
      watch(epoll_, client.socket, i);
    }
  }

  void run() {
    for (Client& client : clients_) client.prepare.empty() ? begin_pair(client) : send(client, client.prepare);
    Events events{};
    while (running_ > 0) {
      const int count = ::epoll_wait(epoll_, events.data(), events.size(), retries_.empty() ? kSilenceMillisMax : 1);
      if (count == 0 && retries_.empty()) throw std::runtime_error("the server has not answered for a minute");
      for (int i = 0; i < count; ++i) {
        events[i].data.u64 == kStandardInput ? end_measurement() : receive(clients_[events[i].data.u64]);
      }
      while (!retries_.empty() && retries_.begin()->first <= Clock::now()) {
        Client& client = *retries_.extract(retries_.begin()).mapped();
        send(client, client.acquire);
      }
    }
  }

  void report() {
    if (took_.empty()) throw std::runtime_error("no pair has succeeded: " + first_error_);
    std::sort(took_.begin(), took_.end());
    const auto [fewest, most] = std::ranges::minmax_element(clients_, {}, &Client::pairs);
    uint64_t pairs = 0;
    for (const Client& client : clients_) pairs += client.pairs;
    std::cout << std::fixed << "pairs " << pairs << " elapsed " << micros(ended_ - began_) << " p50 "
              << took_[took_.size() / 2] << " p99 " << took_[took_.size() * 99 / 100] << " longest " << took_.back()
              << " pause " << micros(pause_) << " errors " << errors_ << " grants " << grants_ << " overtaking "
              << overtaking_ << " fewest " << fewest->pairs << " most " << most->pairs << " generator " << cpu_micros_
              << '\n'
              << first_error_ << std::endl;
  }

 private:
  enum class Phase : uint8_t { warm_up, measure, drain };

  void flush(const Client& client) {
    if (!out_.empty()) checked(::send(client.socket, out_.data(), out_.size(), MSG_NOSIGNAL), "send");
    out_.clear();
  }

  void send(Client& client, const std::string& request) {
    client.wire->encode(request, out_);
    flush(client);
  }

  void receive(Client& client) {
    const ssize_t size = checked(::recv(client.socket, input_.data(), input_.size(), 0), "recv");
    if (size == 0) throw std::runtime_error("the server has closed a connection");
    const Outcome outcome = client.wire->decode({input_.data(), static_cast<size_t>(size)}, out_);
    if (outcome != Outcome::pending) advance(client, outcome);
    flush(client);
  }

  void advance(Client& client, Outcome outcome) {
    if (client.step == Step::clean_up) return begin_pair(client);
    if (client.step == Step::acquire && outcome == Outcome::refused && polls_) {
      retries_.emplace(Clock::now() + std::chrono::microseconds(random_() % kRetryPauseMicrosMax), &client);
      return;
    }
    if (outcome != Outcome::done) return fail(client, outcome);
    if (client.step == Step::prepare) return begin_pair(client);
    if (client.step == Step::release || client.release.empty()) return finish_pair(client);
    if (shared_ && phase_ == Phase::measure) {
      ++grants_;
      if (*waiting_.begin() < client.ticket) ++overtaking_;
    }
    waiting_.erase(client.ticket);
    client.step = Step::release;
    send(client, client.release);
  }

  void fail(Client& client, Outcome outcome) {
    const std::string error = outcome == Outcome::error ? client.wire->error() : "a request was refused";
    if (phase_ == Phase::warm_up) throw std::runtime_error(error);
    if (errors_++ == 0) first_error_ = error;
    waiting_.erase(client.ticket);
    if (client.release.empty()) return begin_pair(client);
    client.step = Step::clean_up;
    send(client, client.release);
  }

  void begin_pair(Client& client) {
    if (phase_ == Phase::drain) {
      --running_;
      return;
    }
    client.step = Step::acquire;
    client.began = Clock::now();
    client.ticket = ++tickets_;
    if (shared_) waiting_.insert(client.ticket);
    send(client, client.acquire);
  }

  // The latency of a pair that finishes after the measurement counts too, or a starved client would go unnoticed.
  void finish_pair(Client& client) {
    const auto now = Clock::now();
    if (phase_ != Phase::warm_up) {
      took_.push_back(micros(now - client.began));
      pause_ = std::max(pause_, now - last_finished_);
      if (phase_ == Phase::measure) ++client.pairs;
    } else if (++warm_up_pairs_ >= clients_.size() && now - began_ >= kWarmUp) {
      phase_ = Phase::measure;
      began_ = now;
      cpu_micros_ = thread_cpu_micros();
      watch(epoll_, STDIN_FILENO, kStandardInput);
      std::cout << "ready" << std::endl;
    }
    last_finished_ = now;
    begin_pair(client);
  }

  void end_measurement() {
    phase_ = Phase::drain;
    ended_ = Clock::now();
    cpu_micros_ = thread_cpu_micros() - cpu_micros_;
    checked(::epoll_ctl(epoll_, EPOLL_CTL_DEL, STDIN_FILENO, nullptr), "epoll_ctl");
  }

  const bool shared_;
  const bool polls_;
  const int epoll_ = checked(::epoll_create1(0), "epoll_create1");
  std::vector<Client> clients_;
  size_t running_;
  std::array<char, 4096> input_{};
  std::string out_;
  std::multimap<Clock::time_point, Client*> retries_;
  std::minstd_rand random_{1};
  std::set<uint64_t> waiting_;  // the tickets of the clients that wait for the shared lock
  uint64_t tickets_ = 0;

  Phase phase_ = Phase::warm_up;
  size_t warm_up_pairs_ = 0;
  Clock::time_point began_ = Clock::now();
  Clock::time_point ended_;
  Clock::time_point last_finished_;
  Clock::duration pause_{};  // the longest time in which no pair finished
  std::vector<double> took_;
  uint64_t grants_ = 0;
  uint64_t overtaking_ = 0;
  uint64_t errors_ = 0;
  std::string first_error_;
  double cpu_micros_ = 0;
};

void run(const std::vector<std::string>& words) {
  if (words.size() != 4) throw std::runtime_error("usage: lock_pairs resp|grpc|stub PORT CLIENTS own|queue|poll");
  const auto port = static_cast<uint16_t>(std::stoul(words[1]));
  if (words[0] == "stub") {
    const int listener = loopback_socket(port, ::bind);
    checked(::listen(listener, SOMAXCONN), "listen");
    std::thread(serve_stub, listener).detach();
  }
  Load load(words[0] == "grpc", port, std::stoul(words[2]), words[3]);
  load.run();
  load.report();
}

}  // namespace
}  // namespace chainring::load

int main(int argc, char** argv) {
  try {
    chainring::load::run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "lock_pairs: %s\n", error.what());
    return 1;
  }
  return 0;
}
