// The load generator of bench/generator.py, whose class Load explains the arguments:
//
//   batches PORT CONNECTIONS BATCH KEYS IN_ORDER WRITE_PERCENT REPLICAS RATE VALUE_BYTES MAY_MISS
//           READ_WORD... -- WRITE_WORD...
//
// It connects, and prints "ready". Each line "SECONDS REQUESTS" on its standard input then runs one slice of the load,
// which ends at either limit or at SIGINT. When all replies have arrived, it prints the requests, the seconds, and the
// p50, p99 and p99.9 of a batch in microseconds. An error reply ends the program, also inside an array. So does a null
// or an empty array, unless MAY_MISS is 1.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;
using Words = std::vector<std::string>;
using Request = std::vector<Words>;  // its commands

constexpr std::string_view kKeyNumber = "__rand_int__";
constexpr std::string_view kSameKeyNumber = "__same_int__";
constexpr std::string_view kRandomValue = "__value__";
constexpr size_t kDistinctValues = 1 << 20;
constexpr int kSilenceMsMax = 120'000;

volatile std::sig_atomic_t interrupted = 0;

Request split_commands(Words::const_iterator word, Words::const_iterator end) {
  Request request(1);
  for (; word != end; ++word) {
    if (*word == ";") {
      request.emplace_back();
    } else {
      request.back().push_back(*word);
    }
  }
  // A server does not answer an empty command.
  if (std::ranges::any_of(request, &Words::empty)) throw std::runtime_error("a command is empty");
  return request;
}

struct Options {
  explicit Options(const Words& words) {
    auto next = words.begin();
    const auto separator = std::find(next, words.end(), "--");
    for (uint64_t* number :
         {&port, &connections, &batch, &keys, &in_order, &write_percent, &replicas, &rate, &value_bytes, &may_miss}) {
      if (next == separator || separator == words.end()) throw std::runtime_error("arguments are missing");
      *number = std::stoull(*next++);
    }
    if (connections == 0 || batch == 0 || keys == 0) throw std::runtime_error("the load is empty");
    read = split_commands(next, separator);
    write = split_commands(separator + 1, words.end());
  }

  uint64_t port = 0;
  uint64_t connections = 0;
  uint64_t batch = 0;
  uint64_t keys = 0;
  uint64_t in_order = 0;
  uint64_t write_percent = 0;
  uint64_t replicas = 0;
  uint64_t rate = 0;
  uint64_t value_bytes = 0;
  uint64_t may_miss = 0;
  Request read;
  Request write;
};

struct Connection {
  int socket = -1;
  Clock::time_point due;  // of the batch in flight
  int64_t missing = 0;    // replies, and elements of arrays
  std::string input;
};

void check(bool good, const char* call) {
  if (!good) throw std::system_error(errno, std::generic_category(), call);
}

// Removes the complete replies from the input. It allocates nothing, because the servers share the cores with it.
void skip_replies(Connection& from, bool may_miss) {
  const std::string& input = from.input;
  size_t at = 0;
  for (size_t end = input.find('\n'); end != std::string::npos; end = input.find('\n', at)) {
    const char type = input[at];
    if (type == '-') throw std::runtime_error(input.substr(at, end - at));
    const int64_t length = type == '$' || type == '*' ? std::strtoll(&input[at + 1], nullptr, 10) : -1;
    const bool is_miss = (type == '$' && length < 0) || (type == '*' && length <= 0);
    if (is_miss && !may_miss) throw std::runtime_error("a key is missing, or a transaction was aborted");
    if (type == '$' && length >= 0) end += static_cast<size_t>(length) + 2;
    if (end >= input.size()) break;
    if (type == '*' && length > 0) from.missing += length;
    --from.missing;
    at = end + 1;
  }
  from.input.erase(0, at);
}

class Generator {
 public:
  explicit Generator(const Words& arguments) : options_(arguments), connections_(options_.connections) {
    while (values_.size() < kDistinctValues + options_.value_bytes) values_ += static_cast<char>(random_());
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(options_.port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int yes = 1;
    for (Connection& one : connections_) {
      one.socket = socket(AF_INET, SOCK_STREAM, 0);
      check(connect(one.socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0, "connect");
      check(setsockopt(one.socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) == 0, "setsockopt");
      epoll_event event{EPOLLIN, {&one}};
      check(epoll_ctl(poller_, EPOLL_CTL_ADD, one.socket, &event) == 0, "epoll_ctl");
    }
  }

  void run_slice(Seconds time_max, uint64_t requests_max) {
    sent_ = 0;
    latencies_.clear();
    const auto begun = Clock::now();
    const auto continues = [&] { return interrupted == 0 && sent_ < requests_max && Clock::now() - begun < time_max; };
    do {
      const Seconds offset(options_.rate == 0 ? 0 : static_cast<double>(sent_) / static_cast<double>(options_.rate));
      const auto due = begun + std::chrono::duration_cast<Clock::duration>(offset);
      std::this_thread::sleep_until(due);
      for (Connection& one : connections_) send_batch(one, due);
      await_replies([&] { return options_.rate == 0 && continues(); });
    } while (continues());
    interrupted = 0;
    std::cout << sent_ << ' ' << Seconds(Clock::now() - begun).count();
    std::sort(latencies_.begin(), latencies_.end());
    for (const size_t permille : {500U, 990U, 999U})
      std::cout << ' ' << latencies_[latencies_.size() * permille / 1000];
    std::cout << std::endl;
  }

 private:
  void append_command(const Words& words, std::string_view value) {
    output_.append("*").append(std::to_string(words.size())).append("\r\n");
    for (std::string_view word : words) {
      std::string number;
      if (word == kRandomValue) {
        word = value;
      } else if (word.ends_with(kKeyNumber)) {
        word.remove_suffix(kKeyNumber.size());
        last_key_ = (options_.in_order != 0 ? next_key_++ : random_()) % options_.keys;
        number = std::to_string(last_key_);
      } else if (word.ends_with(kSameKeyNumber)) {
        word.remove_suffix(kSameKeyNumber.size());
        number = std::to_string(last_key_);
      }
      output_.append("$").append(std::to_string(word.size() + number.size())).append("\r\n");
      output_.append(word).append(number).append("\r\n");
    }
  }

  void send_batch(Connection& to, Clock::time_point due) {
    output_.clear();
    bool must_wait = false;
    for (uint64_t i = 0; i < options_.batch; ++i) {
      const bool writes = random_() % 100 < options_.write_percent;
      const auto value = std::string_view(values_).substr(random_() % kDistinctValues, options_.value_bytes);
      for (const Words& command : writes ? options_.write : options_.read) {
        append_command(command, value);
        ++to.missing;
      }
      must_wait = must_wait || (writes && options_.replicas > 0);
    }
    if (must_wait) {
      append_command(wait_, {});
      ++to.missing;
    }
    to.due = due;
    sent_ += options_.batch;
    for (std::string_view rest = output_; !rest.empty();) {
      const ssize_t written = send(to.socket, rest.data(), rest.size(), MSG_NOSIGNAL);
      check(written > 0, "send");
      rest.remove_prefix(static_cast<size_t>(written));
    }
  }

  // Returns when no batch is in flight. While `sends_more()` holds, each answered batch is followed by another one.
  void await_replies(const auto& sends_more) {
    std::array<epoll_event, 64> events{};
    for (size_t in_flight = connections_.size(); in_flight > 0;) {
      const int ready = epoll_wait(poller_, events.data(), static_cast<int>(events.size()), kSilenceMsMax);
      if (ready == 0) throw std::runtime_error("the server does not answer");
      check(ready > 0 || errno == EINTR, "epoll_wait");
      for (int i = 0; i < ready; ++i) {
        Connection& from = *static_cast<Connection*>(events[static_cast<size_t>(i)].data.ptr);
        const ssize_t received = read(from.socket, buffer_.data(), buffer_.size());
        if (received <= 0) throw std::runtime_error("the server has closed a connection");
        from.input.append(buffer_.data(), static_cast<size_t>(received));
        skip_replies(from, options_.may_miss != 0);
        if (from.missing > 0) continue;
        const auto now = Clock::now();
        latencies_.push_back(std::chrono::duration<double, std::micro>(now - from.due).count());
        if (sends_more()) {
          send_batch(from, now);
        } else {
          --in_flight;
        }
      }
    }
  }

  const Options options_;
  const Words wait_{"WAIT", std::to_string(options_.replicas), "0"};
  const int poller_ = epoll_create1(0);
  std::vector<Connection> connections_;
  std::mt19937_64 random_{1};
  std::string values_;
  std::string output_;
  std::array<char, 1 << 16> buffer_{};
  std::vector<double> latencies_;
  uint64_t next_key_ = 0;
  uint64_t last_key_ = 0;
  uint64_t sent_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGINT, [](int) { interrupted = 1; });
  try {
    Generator generator(Words(argv + 1, argv + argc));
    std::cout << "ready" << std::endl;
    double seconds = 0;
    uint64_t requests = 0;
    while (std::cin >> seconds >> requests) generator.run_slice(Seconds(seconds), requests);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "batches: %s\n", error.what());
    return 1;
  }
  return 0;
}
