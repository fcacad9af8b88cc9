// batches PORT CONNECTIONS BATCH REQUESTS KEYS WAIT RATE [VALUE_BYTES READS_PER_WRITE]: SETs and GETs of random keys.
//
// Each connection sends a batch of requests, and waits for all its replies before it sends the next one. If WAIT is not
// 0, a batch that has a SET ends with a WAIT for so many replicas. If RATE is not 0, each connection is due to send so
// many batches a second. Latency then counts from when a batch was due, so a stall shows in all batches that it delays.
//
// SIGINT ends it early. It prints the requests, the seconds, and the p50, p99 and p99.9 of a batch in microseconds.

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <hiredis/hiredis.h>

namespace {

using Clock = std::chrono::steady_clock;

volatile std::sig_atomic_t interrupted = 0;

struct Options {
  int port = 0;
  int connections = 1;
  int batch = 1;
  uint64_t requests = 100'000;
  uint64_t keys = 1'000'000;
  int wait = 0;
  double rate = 0;  // batches a second on each connection; 0: at once
  size_t value_bytes = 64;
  uint64_t reads_per_write = 0;
};

struct Connection {
  std::unique_ptr<redisContext, decltype(&redisFree)> context{nullptr, redisFree};
  Clock::time_point sent;
  int replies = 0;  // that the batch in flight gets
};

void check(bool good, const redisContext* context) {
  if (!good) throw std::runtime_error(context == nullptr ? "no connection" : context->errstr);
}

class Load {
 public:
  explicit Load(const Options& options)
      : options_(options), connections_(static_cast<size_t>(options.connections)), value_(options.value_bytes, 'x') {
    for (Connection& one : connections_) {
      one.context.reset(redisConnect("127.0.0.1", options.port));
      check(one.context && one.context->err == 0, one.context.get());
    }
  }

  void run() {
    const auto begun = Clock::now();
    auto due = begun;
    for (uint64_t sent = 0; sent < options_.requests;) {
      if (options_.rate > 0) {
        std::this_thread::sleep_until(due);
      }
      for (Connection& one : connections_) {
        send(one);
        if (options_.rate > 0) one.sent = due;
        sent += static_cast<uint64_t>(options_.batch);
      }
      for (Connection& one : connections_) receive(one);
      if (options_.rate > 0) {
        due += std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(1 / options_.rate));
      }
      sent_ = sent;
      if (interrupted != 0) break;
    }
    seconds_ = std::chrono::duration<double>(Clock::now() - begun).count();
  }

  void report() {
    std::sort(took_.begin(), took_.end());
    std::printf("%llu %.6f %.1f %.1f %.1f\n", static_cast<unsigned long long>(sent_), seconds_, took_[took_.size() / 2],
                took_[took_.size() * 99 / 100], took_[took_.size() * 999 / 1000]);
  }

 private:
  void send(Connection& to) {
    redisContext* const context = to.context.get();
    bool must_wait = false;
    for (int i = 0; i < options_.batch; ++i) {
      const std::string key = "key:" + std::to_string(random_() % options_.keys);
      const bool writes = random_() % (options_.reads_per_write + 1) == 0;
      const int appended =
          writes ? redisAppendCommand(context, "SET %b %b", key.data(), key.size(), value_.data(), value_.size())
                 : redisAppendCommand(context, "GET %b", key.data(), key.size());
      check(appended == REDIS_OK, context);
      must_wait = must_wait || (writes && options_.wait > 0);
    }
    if (must_wait) check(redisAppendCommand(context, "WAIT %d 0", options_.wait) == REDIS_OK, context);
    to.replies = options_.batch + (must_wait ? 1 : 0);
    to.sent = Clock::now();
    for (int done = 0; done == 0;) check(redisBufferWrite(context, &done) == REDIS_OK, context);
  }

  void receive(Connection& from) {
    for (int i = 0; i < from.replies; ++i) {
      void* reply = nullptr;
      check(redisGetReply(from.context.get(), &reply) == REDIS_OK, from.context.get());
      const std::unique_ptr<redisReply, decltype(&freeReplyObject)> owned(static_cast<redisReply*>(reply),
                                                                          freeReplyObject);
      if (owned->type == REDIS_REPLY_ERROR) throw std::runtime_error(owned->str);
    }
    took_.push_back(std::chrono::duration<double, std::micro>(Clock::now() - from.sent).count());
  }

  const Options options_;
  std::vector<Connection> connections_;
  const std::string value_;
  std::mt19937_64 random_{1};
  std::vector<double> took_;
  uint64_t sent_ = 0;
  double seconds_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 8 && argc != 10) {
    std::fprintf(stderr,
                 "usage: batches PORT CONNECTIONS BATCH REQUESTS KEYS WAIT RATE [VALUE_BYTES READS_PER_WRITE]\n");
    return 2;
  }
  const auto number = [&](int index) { return std::strtoull(argv[index], nullptr, 10); };
  Options options;
  options.port = static_cast<int>(number(1));
  options.connections = static_cast<int>(number(2));
  options.batch = static_cast<int>(number(3));
  options.requests = number(4);
  options.keys = std::max<uint64_t>(number(5), 1);
  options.wait = static_cast<int>(number(6));
  options.rate = std::strtod(argv[7], nullptr);
  if (argc == 10) {
    options.value_bytes = number(8);
    options.reads_per_write = number(9);
  }
  std::signal(SIGINT, [](int) { interrupted = 1; });
  try {
    Load load(options);
    load.run();
    load.report();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "batches: %s\n", error.what());
    return 1;
  }
  return 0;
}
