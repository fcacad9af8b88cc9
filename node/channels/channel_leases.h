// Leases on channels [channel-order]. When the clients of one process alone listen to a channel, and publish there a
// lot, that process carries the messages by itself for a while. Who wants to listen elsewhere is heard when that is
// over.
//
// Pure. Thread-safety: none; one owner. Limits: kChannelsMax of each kind, with names up to kNameBytesMax; the messages
// of further channels go through this node.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

class ChannelLeases {
 public:
  static constexpr size_t kChannelsMax = 1024;
  static constexpr size_t kNameBytesMax = 1024;
  static constexpr uint32_t kMessagesBefore = 16;  // one after the other, before there is a first lease
  static constexpr Micros kPauseMax = 2 * protocol::kChannelLease;  // between two of them
  static constexpr Micros kNotSharedFor = kMicrosPerSecond;         // nobody else has published for so long
  // Of a lease, as others have to see it: its holder's clock may be a little slower.
  static constexpr Micros kHeldFor = protocol::kChannelLease + protocol::kChannelLease / 10;

  // A client of the process has published to the channel. `alone`: only such clients listen there. Returns whether the
  // process has got a lease.
  [[nodiscard]] bool published(protocol::ChannelKind kind, std::string_view channel, Incarnation process, bool alone,
                               Micros now);
  // The end of the last lease that another process has had on the channels that `process` has begun to listen to; 0
  // for none.
  [[nodiscard]] Micros held_until(const protocol::Listeners& told, Incarnation process) const;

 private:
  struct Publisher {
    Incarnation process = 0;
    uint32_t messages = 0;
    Micros last_at = 0;
    Micros lease_until = 0;
    Micros shared_until = 0;
  };
  struct Channels {
    std::map<std::string, Publisher, std::less<>> publishers;  // by channel
    Micros cleared_at = 0;
  };

  [[nodiscard]] static Publisher* find_or_add(Channels& channels, std::string_view channel, Micros now);
  [[nodiscard]] Micros held_until(protocol::ChannelKind kind, std::string_view channel, Incarnation process) const;

  std::array<Channels, protocol::kChannelKinds> channels_;
  Micros newest_until_ = 0;  // the end of the last lease on any channel
};

}  // namespace chainring::node
