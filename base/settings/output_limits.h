// The setting client-output-buffer-limit: how many bytes of replies may wait for a client. Each class of clients has
// its own limits, as in redis.conf. Thread-safety: pure functions and plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace chainring {

enum class ClientClass : uint8_t { normal, replica, pubsub };
inline constexpr size_t kClientClassCount = 3;

// 0 means no limit.
struct OutputLimit {
  uint64_t hard_bytes = 0;  // at once
  uint64_t soft_bytes = 0;  // may be exceeded for soft_seconds without a break
  int64_t soft_seconds = 0;
};

using OutputLimits = std::array<OutputLimit, kClientClassCount>;  // by ClientClass

// Merges "normal 0 0 0 replica 256mb 64mb 60 ..." into `limits`. Classes that the text does not name keep their limits.
// Returns an empty text, or the error in Redis' words; after an error `limits` is unchanged.
[[nodiscard]] std::string_view merge_output_limits(std::string_view text, OutputLimits& limits);
// The text that CONFIG GET returns.
[[nodiscard]] std::string output_limits_text(const OutputLimits& limits);

}  // namespace chainring
