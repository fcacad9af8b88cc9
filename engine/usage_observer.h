// Lets a node see how its keys are used (docs/design/usage.md). For most requests, the engine only makes two
// comparisons.
//
// Thread-safety: none. The observer may read the store, but must not change it.
#pragma once

#include <cstdint>
#include <string_view>

namespace chainring::engine {

struct Call;  // engine/call.h
struct Key;   // engine/keyspace/key_store.h
class Entry;  // engine/keyspace/entry.h

class UsageObserver {
 public:
  virtual ~UsageObserver() = default;

  // A command begins. Returns for how many commands it stands in the sample, or 0 if it is not sampled.
  [[nodiscard]] virtual uint32_t draw_command() = 0;
  virtual void on_sampled_command(const Call& call, size_t reply_bytes) = 0;
  // The key is followed, or the command is sampled. `entry` is nullptr for a miss.
  virtual void on_read(const Call& call, const Key& key, const Entry* entry) = 0;
  // A command is about to change a followed key, or would if the key existed. after_writes() follows at its end.
  virtual void before_write(const Key& key) = 0;
  virtual void after_writes() = 0;
  // The databases in this set of bits lose their keys. It is called for each slot.
  virtual void on_flush(uint16_t databases) = 0;
  virtual void on_eviction(std::string_view key) = 0;
};

// What the observer wants to hear.
struct Observation {
  UsageObserver* observer = nullptr;  // not owned. REQUIRES: it is set if one of the other fields is.
  uint32_t followed_below = 0;
  bool samples = false;  // commands and evictions

  // Tables are ordered by the high bits of a hash, so the low bits choose the keys.
  [[nodiscard]] bool follows(uint64_t hash) const { return static_cast<uint32_t>(hash) < followed_below; }
};

}  // namespace chainring::engine
