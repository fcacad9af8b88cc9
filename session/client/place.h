// Where a request runs.
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

#include "base/ids.h"

namespace chainring::session {

// A place is anything that has an order of its own: a slot, the lock keyspace, or the ring. The ring is a place of its
// own so that requests for locks never wait for an operator's changes of the ring.
using Place = uint16_t;
inline constexpr Place kLockPlace = kSlotCount;
inline constexpr Place kRingPlace = kSlotCount + 1;
inline constexpr size_t kPlaceCount = kSlotCount + 2;
[[nodiscard]] constexpr bool is_slot(Place place) { return place < kSlotCount; }

// The places that one client has written to since its last WAIT, so that WAIT can tell how many members have the
// writes. Beyond kPlacesMax places it stands for all of them.
class WrittenPlaces {
 public:
  static constexpr size_t kPlacesMax = 7;

  void add(Place place) {
    begin();
    if (all_ || std::find(places_.begin(), places_.begin() + count_, place) != places_.begin() + count_) return;
    if (count_ == kPlacesMax) return add_all();
    places_[count_++] = place;
  }
  // A command for all places, such as FLUSHALL.
  void add_all() {
    begin();
    all_ = true;
    count_ = 0;
  }
  // WAIT was answered: the next write begins anew. Until then a further WAIT is about the same writes.
  void waited() { waited_ = true; }

  // Empty: all places.
  [[nodiscard]] std::span<const Place> places() const { return std::span(places_).first(count_); }

 private:
  void begin() {
    if (waited_) *this = WrittenPlaces();
  }

  std::array<Place, kPlacesMax> places_{};
  uint8_t count_ = 0;
  bool all_ = false;
  bool waited_ = false;
};

}  // namespace chainring::session
