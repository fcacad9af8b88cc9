// ASSERT(condition, "why it must hold"): asserts against our own bugs, in every build.
//
// Never use it on anything that a peer, a client, a disk or an operator controls: a Status reports those faults.
// A failed check prints its place in the source and calls abort(), so that the process stops in the first wrong state
// and not later.
#pragma once

namespace chainring {

[[noreturn, gnu::cold]] void check_failed(const char* file, int line, const char* condition, const char* why) noexcept;

}  // namespace chainring

#define ASSERT(condition, why)                                              \
  (__builtin_expect(static_cast<bool>(condition), 1) ? static_cast<void>(0) \
                                                     : ::chainring::check_failed(__FILE__, __LINE__, #condition, why))
