// A simulated client that keeps a cache full, and measures how long its writes take. Most values are small, and go to
// the same few keys. The others are larger than a packet, and go to new keys. All keys have a TTL.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

class TimedWriter final : public RouterClient {
 public:
  static constexpr size_t kLargeBytes = 2000;

  struct Results {
    std::vector<Micros> waits;  // a write that is still in flight counts with its wait so far
    std::string error;          // the last one, or empty
  };

  using RouterClient::RouterClient;

  // The value is random, so that a full cache cannot compress it.
  [[nodiscard]] static Command write_of(std::string key, size_t bytes, Random& random) {
    std::string value(bytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random.next());
    return {"SET", std::move(key), std::move(value), "EX", "3600"};
  }

  // Returns what has happened since the last call.
  Results take_results() {
    if (!quiet()) results_.waits.push_back(world_time_ - asked_at_);
    return std::exchange(results_, {});
  }

 private:
  static constexpr size_t kSmallBytes = 100;
  static constexpr uint64_t kSmallKeys = 50;
  static constexpr uint32_t kLargePercent = 10;

  void call() override {
    const bool is_large = random_.percent(kLargePercent);
    const uint64_t number = is_large ? kSmallKeys + writes_ : writes_ % kSmallKeys;
    ++writes_;
    send(write_of(concat("cached:", plan_.id, ":", number), is_large ? kLargeBytes : kSmallBytes, random_));
  }
  void take_reply(const protocol::ReplyValue& reply) override {
    results_.waits.push_back(world_time_ - asked_at_);
    if (reply.kind == protocol::ReplyValue::Kind::error && accepts(reply)) results_.error = reply.text;
  }
  void lost() override { results_.error = "the connection was closed"; }
  void last_call(size_t /*left*/) override {}
  [[nodiscard]] size_t last_call_count() const override { return 0; }

  Results results_;
  uint64_t writes_ = 0;
};

}  // namespace chainring::sim
