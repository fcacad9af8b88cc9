// Keyspace events: messages that tell which keys a command has changed, on the channels that Redis gives them. They are
// ops of the command's record, like those of PUBLISH (engine/audience.h), and made only for channels with listeners.
//
// They follow from the command and its ops, so a handler only marks the ops whose cause cannot be seen.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/settings/keyspace_events.h"
#include "engine/call.h"
#include "engine/dispatch.h"

namespace chainring::engine {

// What happened to a key.
struct KeyEvent {
  uint32_t event_class = kGenericEvent;
  std::string_view name;
  uint8_t db = 0;
  std::string_view key;
};

// Calls publish(channel, message) for each channel on which the event is told. `wanted`: of KeyspaceEvent.
void tell_event(uint32_t wanted, const KeyEvent& event,
                const std::function<void(std::string_view channel, std::string_view message)>& publish);

// Calls visit() for each event of ops that expiry or eviction has made. `cause` is kExpiredEvent or kEvictedEvent.
void for_each_removal_event(std::string_view ops, KeyspaceEvent cause,
                            const std::function<void(const KeyEvent&)>& visit);

// Runs the handler, and adds the events that context.events asks for.
void run_with_events(Call& call, Handler handler);
// The same, and the store's UsageObserver may sample the command. It also follows ExecContext::no_touch.
void run_observed(Call& call, Handler handler);

}  // namespace chainring::engine
