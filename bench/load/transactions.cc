// transactions: MULTI, SETs and EXEC to one server, for bench/transactions.py. Every connection waits for its EXEC
// before it begins the next transaction, and has keys of its own, in as many slots as there are SETs or all in one.
// With 0 SETs, each transaction is a script that increments a key of its own and then one key that all share.
//
// Prints: transactions, seconds, and the median and 99th percentile of a transaction in microseconds.

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <hiredis/hiredis.h>

namespace {

using Clock = std::chrono::steady_clock;

constexpr const char* kScript = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";

struct Options {
  int port = 0;
  size_t connections = 1;
  size_t sets = 2;
  bool together = false;  // all keys of a transaction are in one slot
  uint64_t transactions = 10'000;
};

struct Connection {
  std::unique_ptr<redisContext, decltype(&redisFree)> context{nullptr, redisFree};
  size_t number = 0;
  uint64_t sent_before = 0;  // transactions
  size_t replies_left = 0;
  Clock::time_point sent;
};

void check(bool good, const redisContext* context) {
  if (!good) throw std::runtime_error(context == nullptr ? "no connection" : context->errstr);
}

class Load {
 public:
  explicit Load(const Options& options) : options_(options), connections_(options.connections) {
    for (size_t i = 0; i < connections_.size(); ++i) {
      Connection& one = connections_[i];
      one.number = i;
      one.context.reset(redisConnect("127.0.0.1", options.port));
      check(one.context && one.context->err == 0, one.context.get());
      waiting_.push_back({one.context->fd, POLLIN, 0});
    }
  }

  void run() {
    const auto begun = Clock::now();
    for (Connection& one : connections_) send(one);
    while (took_.size() < options_.transactions) {
      if (::poll(waiting_.data(), waiting_.size(), 10'000) <= 0) throw std::runtime_error("no answer for 10 s");
      for (size_t i = 0; i < waiting_.size(); ++i) {
        if (waiting_[i].revents != 0) receive(connections_[i]);
      }
    }
    const double seconds = std::chrono::duration<double>(Clock::now() - begun).count();
    std::sort(took_.begin(), took_.end());
    std::printf("%zu %.6f %.1f %.1f\n", took_.size(), seconds, took_[took_.size() / 2], took_[took_.size() * 99 / 100]);
  }

 private:
  void send(Connection& to) {
    redisContext* const context = to.context.get();
    if (options_.sets == 0) {
      append_script(context, "own" + std::to_string(to.number));
    } else {
      append_sets(context, "t" + std::to_string(to.number) + "." + std::to_string(to.sent_before++ % 1000));
    }
    to.replies_left = options_.sets == 0 ? 1 : options_.sets + 2;
    to.sent = Clock::now();
    for (int done = 0; done == 0;) check(redisBufferWrite(context, &done) == REDIS_OK, context);
  }

  void append_script(redisContext* context, const std::string& tag) const {
    const std::string own = options_.together ? "{shared}" + tag : tag;
    check(redisAppendCommand(context, "EVAL %s 2 %s shared", kScript, own.c_str()) == REDIS_OK, context);
  }

  void append_sets(redisContext* context, const std::string& tag) const {
    check(redisAppendCommand(context, "MULTI") == REDIS_OK, context);
    for (size_t i = 0; i < options_.sets; ++i) {
      const std::string key = options_.together ? "{" + tag + "}" + std::to_string(i) : tag + "." + std::to_string(i);
      check(redisAppendCommand(context, "SET %b %b", key.data(), key.size(), value_.data(), value_.size()) == REDIS_OK,
            context);
    }
    check(redisAppendCommand(context, "EXEC") == REDIS_OK, context);
  }

  void receive(Connection& from) {
    redisContext* const context = from.context.get();
    check(redisBufferRead(context) == REDIS_OK, context);
    for (;;) {
      void* reply = nullptr;
      check(redisGetReplyFromReader(context, &reply) == REDIS_OK, context);
      if (reply == nullptr) return;
      const std::unique_ptr<redisReply, decltype(&freeReplyObject)> owned(static_cast<redisReply*>(reply),
                                                                          freeReplyObject);
      if (owned->type == REDIS_REPLY_ERROR) throw std::runtime_error(owned->str);
      if (--from.replies_left > 0) continue;
      if (owned->elements != options_.sets) throw std::runtime_error("EXEC has not answered all its commands");
      took_.push_back(std::chrono::duration<double, std::micro>(Clock::now() - from.sent).count());
      return send(from);
    }
  }

  const Options options_;
  std::vector<Connection> connections_;
  std::vector<pollfd> waiting_;
  const std::string value_ = std::string(64, 'x');
  std::vector<double> took_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 6) {
    std::fprintf(stderr, "transactions: five numbers are wanted\n");
    return 2;
  }
  const auto number = [&](int index) { return std::strtoull(argv[index], nullptr, 10); };
  Options options;
  options.port = static_cast<int>(number(1));
  options.connections = std::max<size_t>(number(2), 1);
  options.sets = number(3);
  options.together = number(4) != 0;
  options.transactions = std::max<uint64_t>(number(5), 1);
  try {
    Load(options).run();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "transactions: %s\n", error.what());
    return 1;
  }
  return 0;
}
