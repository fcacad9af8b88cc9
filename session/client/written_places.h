// The places that one client has written to since its last WAIT, so that WAIT can tell how many members have the
// writes.
//
// Thread-safety: none; a plain value. Limits: beyond kPlacesMax places it stands for all of them.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "session/client/place.h"

namespace chainring::session {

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
