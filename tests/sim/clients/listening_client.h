// A simulated client with one RESP3 connection on which it listens to channels and to changes of keys, and caches what
// it reads (CLIENT TRACKING). What it must see:
//
// - each message once at most, and those of one publisher in their order [channel-order];
// - every acknowledged message and event since its subscription, unless it is closed [messages-arrive];
// - at the end, when nobody writes: a message, and the event of a change, at every client that listens
// [subscribe-confirmed];
// - whatever it has cached then is what the cluster holds [invalidation-order, invalidate-once].
//
// Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

class ListeningClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

  // Whether it has heard the last message and the event of the last write of the run.
  [[nodiscard]] bool heard_last() const { return heard_message_ && heard_event_; }
  void say_last() { says_last_ = true; }  // this one publishes and writes them. Call it before make_last_calls()

 private:
  enum class Call : uint8_t { publish, write, read, compare };

  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void take_push(const protocol::ReplyValue& push) override;
  void publish(const std::string& channel, const std::string& number);
  void publish_with_write(const std::string& number);
  void note_call(std::string channel, bool is_event, bool may_follow_reply = false);
  void check_nothing_missed();
  void take_message(const std::string& channel, const std::string& message);
  void last_call(size_t left) override;
  [[nodiscard]] size_t last_call_count() const override;
  void opened() override;
  void lost() override;

  std::optional<Call> what_;
  std::string key_;                             // of the call
  uint64_t life_ = 0;                           // of this client as a publisher whose messages have an order
  std::map<std::string, std::string> cached_;   // by key
  std::map<std::string, uint64_t> last_heard_;  // the number of the last message, by channel and publisher
  uint64_t talks_left_ = 0;                     // messages that follow each other on its own channel
  uint64_t number_ = 0;                         // of the call
  // Of the present connection.
  Micros opened_at_ = 0;
  Micros subscribed_at_ = kNever;
  std::set<std::string> channels_;
  std::set<uint64_t> heard_;              // the numbers of the messages
  std::map<std::string, size_t> events_;  // how many, by channel
  std::string disorder_;  // a complaint that stands unless the router closes the connection [gap-closes]
  bool says_last_ = false;
  bool heard_message_ = false;
  bool heard_event_ = false;
};

}  // namespace chainring::sim
