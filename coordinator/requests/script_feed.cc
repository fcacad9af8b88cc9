#include "coordinator/requests/script_feed.h"

#include <algorithm>
#include <utility>

namespace chainring::coordinator {
namespace {

// These limit the work for all nodes together, because a client may load thousands of scripts in a row.
constexpr size_t kKeptBytesPerMicroMax = 8;
constexpr Micros kKeptBurst = kMicrosPerSecond / 2;
constexpr size_t kKeptChangesMax = 256;

void charge_kept_bytes(Micros& until, size_t bytes, Micros now) {
  until = std::max(until, now) + static_cast<Micros>(bytes / kKeptBytesPerMicroMax);
}

}  // namespace

void ScriptFeed::follow(const ScriptSpace& scripts, Micros now) {
  if (copy_.version == scripts.version() || compared_until_ > now + kKeptBurst) return;
  constexpr size_t kBytesPerScript = 128;  // handling a script takes at least as long as so many bytes do
  const size_t bytes = scripts.bytes() + scripts.version().script_count * kBytesPerScript;
  charge_kept_bytes(compared_until_, std::min(bytes, protocol::KeptScripts::kBytesMax), now);
  const protocol::KeptScripts before = std::exchange(copy_, scripts.kept());
  if (before.version.revision == 0) return;
  changes_.push_back({before.version, encode(protocol::ScriptsChange::between(before, copy_))});
  change_bytes_ += changes_.back().encoded.size();
  while (changes_.size() > kKeptChangesMax || change_bytes_ > protocol::KeptScripts::kBytesMax) {
    change_bytes_ -= changes_.front().encoded.size();
    changes_.pop_front();
  }
}

protocol::ScriptsVersion ScriptFeed::update(const ScriptSpace& scripts, protocol::ScriptsVersion known, Micros now,
                                            const Send& send) {
  follow(scripts, now);
  const bool is_from_other_leader = known > copy_.version && copy_.version != scripts.version();
  if (known == copy_.version || is_from_other_leader || sent_until_ > now + kKeptBurst) return known;
  const auto send_charged = [&](protocol::FrameType type, std::string_view payload) {
    charge_kept_bytes(sent_until_, payload.size(), now);
    send(type, payload);
  };
  auto change = std::ranges::find(changes_, known, &Change::from);
  if (change == changes_.end()) send_charged(protocol::FrameType::kept_scripts, encode(copy_));
  for (; change != changes_.end(); ++change) send_charged(protocol::FrameType::scripts_change, change->encoded);
  return copy_.version;
}

}  // namespace chainring::coordinator
