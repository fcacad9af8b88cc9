// Sends requests without waiting for each reply. At most kRequestsMax of them, and kBytesMax with one request more, are
// unanswered; add() blocks beyond that.
//
// **[import-rights]** `chainring import` sends ordinary commands, and stops at the first NOPERM.
//
// Thread-safety: none. Lifetime: that of the client, which takes other commands only after drain().
#pragma once

#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "client/redis_client.h"
#include "protocol/resp.h"

namespace chainring::transfer {

class Pipeline {
 public:
  // Gets each reply as RESP, in the order of the requests. It may not call the pipeline.
  using OnReply = std::function<Status(std::string_view reply)>;
  enum class Peer : uint8_t { router, old_server };  // for the wording of errors
  Pipeline(client::RedisClient& client, OnReply on_reply, Peer peer = Peer::router)
      : client_(client), on_reply_(std::move(on_reply)), peer_(peer) {}

  void add(std::span<const std::string_view> request);
  // Waits for all replies, and returns status().
  const Status& drain() {
    exchange_until(0, 0);
    return status_;
  }
  // The first error of the connection or of `on_reply`. From then on nothing is sent. For NOPERM it names the
  // command, which the reply does not if a key was forbidden [import-rights].
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  static constexpr size_t kRequestsMax = 8192;
  static constexpr size_t kBytesMax = size_t{4} << 20;
  static constexpr size_t kBatchRequests = 1024;  // are gathered for one write
  static constexpr size_t kBatchBytes = size_t{256} << 10;

  struct Unanswered {
    size_t bytes;
    std::string command;  // its name
  };

  // Sends all, and waits until no more than this is unanswered.
  void exchange_until(size_t requests, size_t bytes);
  [[nodiscard]] Status take_replies();

  client::RedisClient& client_;
  const OnReply on_reply_;
  const Peer peer_;
  std::string out_, in_;
  size_t gathered_ = 0;  // requests in `out_`
  std::deque<Unanswered> unanswered_;
  size_t unanswered_bytes_ = 0;
  protocol::ReplyScanner scanner_;
  Status status_;
};

}  // namespace chainring::transfer
