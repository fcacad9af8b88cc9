// Who would hear what PUBLISH says within a transaction or a script. Its messages are ops, which change nothing: they
// are sent when their record is committed, and forgotten when it is undone.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string_view>

namespace chainring::engine {

class Audience {
 public:
  virtual ~Audience() = default;
  // The number of clients that listen to the channel now.
  [[nodiscard]] virtual int64_t listeners(std::string_view channel, bool sharded) = 0;
  // Whether messages are kept although listeners() is 0, because the listeners are not known here.
  [[nodiscard]] virtual bool takes_all() const { return false; }
  // The keyspace events that some process wants to be told (base/settings/keyspace_events.h).
  [[nodiscard]] virtual uint32_t events() const { return 0; }
  // Whether an event on this channel has to become an op.
  [[nodiscard]] virtual bool wants_event(std::string_view channel) { return listeners(channel, false) > 0; }
};

}  // namespace chainring::engine
