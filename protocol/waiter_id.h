// The id under which a client of a router waits at a head. It consists of the client's id and the number of a part of
// its blocking command, because the command may name keys in several slots.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>

namespace chainring::protocol {

inline constexpr unsigned kWaiterPartBits = 12;

[[nodiscard]] constexpr uint64_t waiter_id(uint64_t client, size_t part) { return client << kWaiterPartBits | part; }
[[nodiscard]] constexpr uint64_t client_of_waiter(uint64_t waiter) { return waiter >> kWaiterPartBits; }

}  // namespace chainring::protocol
