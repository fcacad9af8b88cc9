// The forbidden calls of one request's scripts, on their way to ACL LOG at the client's process [scripts-judged].
//
// Thread-safety: none. Limits: it keeps the first kRefusalsMax calls, and kObjectBytesMax of each key or channel.
#pragma once

#include <optional>
#include <vector>

#include "protocol/users/rights.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::protocol {

class ScriptRefusals {
 public:
  static constexpr size_t kRefusalsMax = 16;
  static constexpr size_t kObjectBytesMax = 1024;

  void note(const Denial& denial) {
    if (refused_.size() == kRefusalsMax) return;
    refused_.push_back({static_cast<uint8_t>(denial.reason), denial.object.substr(0, kObjectBytesMax)});
  }
  void clear() { refused_.clear(); }
  [[nodiscard]] const std::vector<ScriptRan::Refusal>& all() const { return refused_; }

  // Returns nullopt if a peer has sent an unknown reason.
  [[nodiscard]] static std::optional<Denial> denial_of(const ScriptRan::Refusal& refusal) {
    if (refusal.reason > static_cast<uint8_t>(Denial::Reason::channel)) return std::nullopt;
    return Denial{static_cast<Denial::Reason>(refusal.reason), refusal.object};
  }

 private:
  std::vector<ScriptRan::Refusal> refused_;
};

}  // namespace chainring::protocol
