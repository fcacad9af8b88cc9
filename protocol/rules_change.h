// What nodes and coordinators agree on about the keys that stand in the way of a change of the rules [lock-patterns].
//
// Thread-safety: constants and a value type.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"

namespace chainring::protocol {

// A change of the lock patterns waits so long for a matching lock to be released. Most locks are held for a moment, so
// a busy application can keep running. Nobody gets a free matching name meanwhile, so the time is short.
inline constexpr Micros kHoldersWait = 200 * kMicrosPerMilli;
// When adding a pattern takes longer than this, requests for free matching names fail instead of waiting. They would
// hold up the renewals behind them on a shared connection [holders-served].
inline constexpr Micros kFreeNamesWait = 2 * kHoldersWait;
inline constexpr std::string_view kPatternIsBeingAdded =
    "TRYAGAIN the pattern that makes this name a lock is being added; nothing was executed";

// The first few keys, for a refusal that puts the whole text between single quotes.
class KeysInTheWay {
 public:
  void add(std::string_view key) {
    constexpr size_t kKeysMax = 5, kKeyBytesMax = 128;
    if (++count_ <= kKeysMax) text_.append(count_ == 1 ? "" : "', '").append(key.substr(0, kKeyBytesMax));
  }
  [[nodiscard]] bool any() const { return count_ != 0; }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  size_t count_ = 0;
  std::string text_;
};

}  // namespace chainring::protocol
