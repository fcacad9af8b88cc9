// What clients of other routers are to be told instead of those here that cache keys, until somebody has told them.
//
// The first message for a client goes to all routers, and the later ones to the one that had the client. A node that
// passes a message on may fail, or have no link to that router. So a message is sent again, through another node and to
// all routers, until its client was told. Being told twice does no harm.
//
// Pure. Thread-safety: none; one owner. Limits: kMessagesMax messages.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::router {

class RedirectedMessages {
 public:
  static constexpr size_t kMessagesMax = 10'000;
  static constexpr Micros kAnswerWait = 300 * kMicrosPerMilli;
  static constexpr Micros kAnswerWaitMax = 2 * kMicrosPerSecond;
  // After so many rounds in which all routers have said that they do not have the client, it is gone,
  static constexpr int kDeniedMax = 3;
  // and so it is when nobody has said anything for so long: its router may stand still.
  static constexpr Micros kSilenceMax = 10 * kMicrosPerSecond;

  struct Message {
    protocol::Redirected redirected;
    Micros since = 0;
    Micros again_at = 0;   // when it is sent again, unless it was answered
    int denied = 0;        // rounds
    uint32_t answers = 0;  // of this round; none of them had the client
    uint32_t asked = UINT32_MAX;
  };

  // Returns false when there is no room.
  [[nodiscard]] bool add(protocol::Redirected redirected, Micros now) {
    if (messages_.size() + due_.size() >= kMessagesMax) return false;
    due_.push_back({std::move(redirected), now});
    return true;
  }
  // The messages to send now. Each is to be given back by sent().
  [[nodiscard]] std::vector<Message> take_due(Micros now) {
    for (auto at = messages_.begin(); at != messages_.end();) {
      const auto here = at++;
      if (here->second.again_at <= now) again(here);
    }
    return std::exchange(due_, {});
  }
  // The router that had the client of this message; 0 for all.
  [[nodiscard]] Incarnation router_of(const Message& message) const {
    const auto at = routers_.find(message.redirected.told);
    return at == routers_.end() ? 0 : at->second;
  }
  void sent(uint64_t call, Message message, Micros now) {
    // The answer to an earlier attempt is ignored, so the wait has to grow until it covers two slow round trips.
    message.again_at = now + std::clamp(now - message.since, kAnswerWait, kAnswerWaitMax);
    message.answers = 0;
    message.asked = UINT32_MAX;
    messages_.emplace(call, std::move(message));
  }

  // So many routers have got it.
  void passed(uint64_t call, uint32_t routers) {
    const auto at = messages_.find(call);
    if (at == messages_.end()) return;
    at->second.asked = routers;
    end_round(at);
  }
  void answered(uint64_t call, Incarnation by, bool told) {
    const auto at = messages_.find(call);
    if (at == messages_.end()) return;
    if (told) {
      if (routers_.size() >= kMessagesMax) routers_.clear();
      routers_[at->second.redirected.told] = by;
      messages_.erase(at);
    } else {
      ++at->second.answers;
      end_round(at);
    }
  }

  // Ends the message of this call, if it is still awaited.
  [[nodiscard]] std::optional<protocol::Redirected> take(uint64_t call) {
    auto ended = messages_.extract(call);
    return ended.empty() ? std::nullopt : std::optional(std::move(ended.mapped().redirected));
  }

  // Whether nobody can be expected to have the client any more.
  [[nodiscard]] static bool is_lost(const Message& message, Micros now) {
    return message.denied >= kDeniedMax || now >= message.since + kSilenceMax;
  }
  [[nodiscard]] Micros next_tick() const {
    Micros next = due_.empty() ? kNever : 0;
    for (const auto& [call, message] : messages_) next = std::min(next, message.again_at);
    return next;
  }

 private:
  using Messages = std::map<uint64_t, Message>;  // by the number of the call

  void end_round(Messages::iterator at) {
    if (at->second.answers < at->second.asked) return;
    ++at->second.denied;
    again(at);
  }
  void again(Messages::iterator at) {
    routers_.erase(at->second.redirected.told);
    due_.push_back(std::move(at->second));
    messages_.erase(at);
  }

  Messages messages_;                        // that were sent
  std::vector<Message> due_;                 // that are to be sent
  std::map<uint64_t, Incarnation> routers_;  // by client, which is told
};

}  // namespace chainring::router
