// Tells a program that was built with all mutations which of them is active. Only the copy of the sources that
// run.py builds includes this file.
//
// Thread-safety: any thread may call it, also before main(). It allocates nothing.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <type_traits>

namespace chainring::testing {

// The number in the environment variable MUTATION, or 0.
[[gnu::noinline]] inline uint64_t chosen_mutation() {
  static const char* const text = std::getenv("MUTATION");
  static const uint64_t number = text == nullptr ? 0 : std::strtoull(text, nullptr, 10);
  return number;
}

[[gnu::always_inline]] constexpr bool is_chosen(uint64_t mutation) {
  return !std::is_constant_evaluated() && chosen_mutation() == mutation;
}

}  // namespace chainring::testing
