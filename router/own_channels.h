// Channels whose messages this router carries by itself, because its own clients alone listen and publish there
// [channel-order].
//
// Pure. Thread-safety: none; one owner. Memory: what the heads have given leases on lately, see ChannelLeases.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::router {

class OwnChannels {
 public:
  // A head has given a lease with the answer to a message that was sent at `sent_at`, or later.
  void lease(protocol::ChannelKind kind, std::string_view channel, Micros sent_at, Micros now) {
    Names& names = until_[static_cast<size_t>(kind)];
    if (now >= clear_at_) {
      clear_at_ = now + kMicrosPerSecond;
      for (Names& of_kind : until_) std::erase_if(of_kind, [now](const auto& one) { return one.second <= now; });
    }
    const auto at = names.find(channel);
    Micros& until = at != names.end() ? at->second : names.try_emplace(std::string(channel)).first->second;
    until = sent_at + protocol::kChannelLease;
  }
  [[nodiscard]] bool carries(protocol::ChannelKind kind, std::string_view channel, Micros now) const {
    const Names& names = until_[static_cast<size_t>(kind)];
    const auto at = names.find(channel);
    return at != names.end() && now < at->second;
  }

 private:
  using Names = std::map<std::string, Micros, std::less<>>;  // and when each lease ends
  std::array<Names, protocol::kChannelKinds> until_;
  Micros clear_at_ = 0;
};

}  // namespace chainring::router
