// What is loaded before a batch of requests is executed. One request after the other would wait for memory several
// times; here the waits of all overlap.

#include <array>

#include "node/serve/store.h"
#include "protocol/frame.h"
#include "protocol/resp.h"

namespace chainring::node {
namespace {

// The place and the first key of the request in the frame at the front of `input`, which is removed. Returns false when
// there is none.
bool take_key_in_frame(std::string_view& input, Slot& slot, uint8_t& db, std::string_view& key) {
  protocol::Frame frame;
  if (protocol::parse_frame(input, frame) != protocol::FrameState::ready) return false;
  input.remove_prefix(frame.size);
  protocol::Request request;
  std::string_view command;
  if (frame.type != protocol::FrameType::request || !protocol::split_payload(frame.payload, request, command)) {
    return false;
  }
  slot = request.slot;
  db = request.db;
  return slot < kSlotCount && db < engine::kDatabaseCount && protocol::skip_request(command, key);
}

}  // namespace

size_t Store::look_ahead(std::string_view requests, bool frames, std::vector<KeyAhead>* found) const {
  if (!database_) return 0;
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  size_t looked_at = 0;
  size_t count = 0;
  std::string_view before;
  for (std::string_view key; looked_at < keys.size(); ++looked_at, before = key) {
    engine::KeyPlace& place = keys[count];
    if (!(frames ? take_key_in_frame(requests, place.slot, place.db, key) : protocol::skip_request(requests, key)))
      break;
    if (count == 0 || key != before) {  // it is the same when a list is filled
      if (!frames) place.slot = placement_.slot_of(key);
      place.hash = database_->hash_of(key);
      ++count;
    }
    if (found != nullptr) found->push_back({key.data(), keys[count - 1].hash, keys[count - 1].slot});
  }
  if (count > 1) chains_.look_ahead({keys.data(), count});
  return looked_at;
}

}  // namespace chainring::node
