// The questions of a router for heads and for the leading coordinator. A question is the body of a `request` or a
// `slots_request`, so it is routed and repeated like a client's read. Its reply is in RESP.
//
// A question is encoded as `RING EXPORT slot word`, where the word is never a cursor. Wire version 35 has this form,
// and it needs no row of the command table, which users would see. Only questions.cc knows the words.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace chainring::protocol {

enum class Question : uint8_t {
  // ---- in a `request` to the leading coordinator
  // The reply is an array with the texts of the loaded scripts [backup-has-config].
  all_scripts,
  // The reply is 1 if one script or function may publish, and otherwise 0 [publishers-wait]. It is an error if that
  // one is not loaded.
  may_publish,

  // ---- in a `request` to the head of a slot, whose reply is OK for yes and TRYAGAIN for no
  // Have all keys of the slot been removed that expired before expiry was stopped [import-holds-expiry]?
  purged,
  // Is the slot without a write in flight? The head then holds moves of keys back [move-waits-for-visits]. From
  // kGrowthVersion on, a router asks this only for that effect.
  visit,

  // ---- in a `slots_request` to a head, from kGrowthVersion on; the reply names the slots for which it is true
  // Is the slot without a write in flight [still-export]?
  settled,
  // Is it so, and does its head know that the cluster is a standby [standby-state]?
  settled_in_standby,
};

// `slot` is that of the `request`, if it goes to a head. REQUIRES: `question` is not may_publish.
[[nodiscard]] std::string encode_question(Question question, Slot slot = 0);
// `script` is a name as in Scripts::Known.
[[nodiscard]] std::string encode_may_publish(std::string_view script);

// Returns nullopt if the request is no question. REQUIRES: `args` are those of RING EXPORT, and their number fits.
[[nodiscard]] std::optional<Question> decode_question(std::span<const std::string_view> args);
// The result is one of `args`. REQUIRES: they decode as Question::may_publish.
[[nodiscard]] std::string_view script_in_question(std::span<const std::string_view> args);

}  // namespace chainring::protocol
