// Copies long texts in parts, and calls give_way() after each part of kBytesPerPace. That may throw.
//
// Thread-safety: none. REQUIRES: nobody else uses the texts meanwhile.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace chainring::engine {

inline constexpr size_t kBytesPerPace = size_t{256} << 10;

template <class GiveWay>
[[gnu::noinline]] void reallocate_in_parts(std::string& out, size_t capacity, const GiveWay& give_way) {
  std::string grown;
  grown.reserve(capacity);
  for (size_t at = 0; at < out.size(); at += kBytesPerPace) {
    grown.append(out, at, kBytesPerPace);
    give_way();
  }
  out.swap(grown);
}

// Lets a long string grow ahead of need: growing by itself, it would be copied at once. Afterwards it has room for
// `more`, and for what is added to it until the next pace.
template <class GiveWay>
inline void reserve_in_parts(std::string& out, size_t more, const GiveWay& give_way) {
  constexpr size_t kSpareBytes = size_t{2} << 20;
  const size_t size = out.size() + more;
  if (size < kSpareBytes || size + kSpareBytes <= out.capacity()) return;
  reallocate_in_parts(out, size + out.size() + 2 * kSpareBytes, give_way);
}

// Returns the size of the last part, after which it has not given way.
template <class GiveWay>
size_t append_in_parts(std::string& out, std::string_view text, const GiveWay& give_way) {
  reserve_in_parts(out, text.size(), give_way);
  for (; text.size() > kBytesPerPace; text.remove_prefix(kBytesPerPace)) {
    out.append(text.substr(0, kBytesPerPace));
    give_way();
  }
  out.append(text);
  return text.size();
}

}  // namespace chainring::engine
