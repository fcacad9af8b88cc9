// Decides which values a member compresses as they arrive [compress-first, loads-compressed].
//
// Pure. Thread-safety: plain values. Units: bytes.
#pragma once

#include <cstdint>
#include <optional>

namespace chainring::node {

// Estimates of the memory that the data of some files would take without compression.
struct LoadSize {
  uint64_t least = 0;
  uint64_t most = UINT64_MAX;

  // Values that are worth compressing take little more in memory than in a file.
  [[nodiscard]] static LoadSize of_save(uint64_t file_bytes) { return {file_bytes, file_bytes + file_bytes / 4}; }
};

struct CompressionFacts {
  uint64_t max = 0;  // maxmemory; 0: no limit
  uint64_t used = 0;
  uint64_t level = 0;
  bool is_allowed = false;  // by the settings
  bool evicts = false;
  bool has_compressed = false;  // some stored value is compressed
  bool learns = false;
  bool gets_expanded_values = false;  // values may arrive plain although their sender had to compress them
  std::optional<LoadSize> load = std::nullopt;
};

// The arguments of engine::Database::set_compression().
struct CompressionChoice {
  bool compresses_new = false;
  bool expands = true;
  bool compresses_all = false;
};

[[nodiscard]] CompressionChoice choose_compression(const CompressionFacts& facts);
// How much memory a member may spend on the dictionaries of others [copied-as-stored].
[[nodiscard]] uint64_t received_dictionaries_bytes_max(uint64_t max, bool evicts);

}  // namespace chainring::node
