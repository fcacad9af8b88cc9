// How dictionaries get to the receiver of compressed values, which is a learner or the reader of a log
// [copied-as-stored]. The sender transmits a dictionary before the first value that needs it. The receiver holds the
// latest dictionaries of each sender, also while it has no value of theirs.
//
// A tail sends its dictionaries again when the link was broken, and when a new cluster map has given the learner more
// slots. A log repeats them in each file, because older files are removed. A sender uses at most kCountMax dictionaries
// at a time, and sends the values of any others plain. Equal dictionaries are stored once. A node may get slots from
// many others, so it limits the memory for their dictionaries, and compresses the values of further ones again with its
// own.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "engine/compression/dictionary.h"

namespace chainring::engine {

// The dictionaries that one receiver has got. Replace the object when the receiver may have lost them.
class SentDictionaries {
 public:
  static constexpr size_t kCountMax = 16;  // logs rely on it [log-format]

  // Returns whether values of this dictionary may be sent as they are.
  [[nodiscard]] bool add(const Dictionary& dictionary);
  // The contents that the receiver needs before the ops that were made since the last call.
  [[nodiscard]] std::vector<std::string> take_unsent() { return std::exchange(unsent_, {}); }

 private:
  std::vector<uint64_t> ids_;
  std::vector<std::string> unsent_;
};

class ReceivedDictionaries {
 public:
  static constexpr MemberId kLog = kNoMember;  // the sender of what is read from a log
  // Values from a broken link may still arrive after the sender has started again.
  static constexpr size_t kCountPerSenderMax = 2 * SentDictionaries::kCountMax;

  explicit ReceivedDictionaries(std::shared_ptr<CompressionTotals> totals) : totals_(std::move(totals)) {}

  // The content is untrusted. An equal dictionary that the store has already is shared.
  [[nodiscard]] Status add(MemberId sender, std::string_view content);
  // After these calls, a dictionary of these senders is freed with its last value.
  void forget_log() { held_.erase(kLog); }
  void forget_members();
  // Returns nullptr for an unknown id. Lifetime: until the store or this object changes.
  [[nodiscard]] Dictionary* find(uint64_t id) const;
  // Returns whether stored values may hold the dictionary. If so, it counts as used memory from now on. All received
  // dictionaries that count take at most `bytes_max`.
  [[nodiscard]] bool adopt(Dictionary& dictionary, uint64_t bytes_max);

 private:
  std::shared_ptr<CompressionTotals> totals_;
  std::map<MemberId, std::vector<Dictionary::Share>> held_;  // the latest one is last
};

}  // namespace chainring::engine
