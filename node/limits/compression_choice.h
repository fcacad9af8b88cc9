// Decides which values a member compresses as they arrive [compress-first].
//
// **[loads-compressed]** A node that loads files compresses plain values only if the data would not fit otherwise. It
// then does so from the first value on, because compressing later would leave sparse pages. A save tells the size of
// the data by its length, and a log states it. A learner compresses plain values when it is nearly full. A compressed
// cache compresses all keys that move to another slot.
//
// **[compressed-repairs]** A compressed cache can be repaired and restarted after a switch to `noeviction`. A learner
// that holds compressed values then compresses all that arrives. The slots that its node had before may exceed
// maxmemory by the dictionaries and by 1/32. Writes are refused while the member is that full.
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
