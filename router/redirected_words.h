// What clients of other routers are to be told instead of those here that cache keys, until somebody has told them.
//
// The first word for a client goes to all routers, and the later ones to the one that had the client. A node that
// passes a word on may fail, or have no link to that router. So a word is sent again, through another node and to all
// routers, until its client was told. Being told twice does no harm.
//
// Pure. Thread-safety: none; one owner. Limits: kWordsMax words.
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

class RedirectedWords {
 public:
  static constexpr size_t kWordsMax = 10'000;
  static constexpr Micros kAnswerWait = 300 * kMicrosPerMilli;
  // After so many rounds in which all routers have said that they do not have the client, it is gone,
  static constexpr int kDeniedMax = 3;
  // and so it is when nobody has said anything for so long: its router may stand still.
  static constexpr Micros kSilenceMax = 10 * kMicrosPerSecond;

  struct Word {
    protocol::Redirected redirected;
    Micros since = 0;
    Micros again_at = 0;   // when it is sent again, unless it was answered
    int denied = 0;        // rounds
    uint32_t answers = 0;  // of this round; none of them had the client
    uint32_t asked = UINT32_MAX;
  };

  // Returns false when there is no room.
  [[nodiscard]] bool add(protocol::Redirected redirected, Micros now) {
    if (words_.size() + due_.size() >= kWordsMax) return false;
    due_.push_back({std::move(redirected), now});
    return true;
  }
  // The words to send now. Each is to be given back by sent().
  [[nodiscard]] std::vector<Word> take_due(Micros now) {
    for (auto at = words_.begin(); at != words_.end();) {
      const auto here = at++;
      if (here->second.again_at <= now) again(here);
    }
    return std::exchange(due_, {});
  }
  // The router that had the client of this word; 0 for all.
  [[nodiscard]] Incarnation router_of(const Word& word) const {
    const auto at = routers_.find(word.redirected.told);
    return at == routers_.end() ? 0 : at->second;
  }
  void sent(uint64_t call, Word word, Micros now) {
    word.again_at = now + kAnswerWait;
    word.answers = 0;
    word.asked = UINT32_MAX;
    words_.emplace(call, std::move(word));
  }

  // So many routers have got it.
  void passed(uint64_t call, uint32_t routers) {
    const auto at = words_.find(call);
    if (at == words_.end()) return;
    at->second.asked = routers;
    end_round(at);
  }
  void answered(uint64_t call, Incarnation by, bool told) {
    const auto at = words_.find(call);
    if (at == words_.end()) return;
    if (told) {
      if (routers_.size() >= kWordsMax) routers_.clear();
      routers_[at->second.redirected.told] = by;
      words_.erase(at);
    } else {
      ++at->second.answers;
      end_round(at);
    }
  }

  // Whether nobody can be expected to have the client any more.
  [[nodiscard]] static bool is_lost(const Word& word, Micros now) {
    return word.denied >= kDeniedMax || now >= word.since + kSilenceMax;
  }
  [[nodiscard]] Micros next_tick() const {
    Micros next = due_.empty() ? kNever : 0;
    for (const auto& [call, word] : words_) next = std::min(next, word.again_at);
    return next;
  }

 private:
  using Words = std::map<uint64_t, Word>;  // by the number of the call

  void end_round(Words::iterator at) {
    if (at->second.answers < at->second.asked) return;
    ++at->second.denied;
    again(at);
  }
  void again(Words::iterator at) {
    routers_.erase(at->second.redirected.told);
    due_.push_back(std::move(at->second));
    words_.erase(at);
  }

  Words words_;                              // that were sent
  std::vector<Word> due_;                    // that are to be sent
  std::map<uint64_t, Incarnation> routers_;  // by client, which is told
};

}  // namespace chainring::router
