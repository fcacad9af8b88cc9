// HyperLogLog: a string that estimates how many different elements were added to it, with an error of 0.81 %. Its bytes
// are Redis' own, so that values go both ways between the two.
//
//   ["HYLL"][encoding u8][3 zeros][cardinality u64, its highest bit set when it has to be computed anew][registers]
//
// There are 16384 registers. Dense, each takes 6 bits, the low ones first. Sparse, they are runs:
//   00nnnnnn            n + 1 registers are 0
//   01nnnnnn nnnnnnnn   the same
//   1vvvvvnn            n + 1 registers are v + 1
// The estimate follows O. Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", arXiv:1702.01284.
//
// Thread-safety: none for an object; the static functions are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/string/kernels.h"

namespace chainring::engine {

class HyperLogLog {
 public:
  // Without a text it is empty, and sparse. The text is copied at the first change, and has to live until then.
  // REQUIRES: it is empty, or looks_valid().
  explicit HyperLogLog(std::string_view text);
  // Whether the header is one, and a dense one has its size. A sparse one may still be corrupt.
  [[nodiscard]] static bool looks_valid(std::string_view text);

  [[nodiscard]] std::string_view text() const { return changed_.empty() ? original_ : std::string_view(changed_); }
  [[nodiscard]] static bool is_dense(std::string_view text);

  enum class Change : uint8_t { none, done, corrupt };
  // A sparse one that would get longer than `sparse_bytes_max` becomes dense.
  [[nodiscard]] Change add(std::string_view element, size_t sparse_bytes_max);
  // Sets a register to `value` unless it is greater. REQUIRES: value > 0.
  [[nodiscard]] Change raise(size_t index, uint8_t value, size_t sparse_bytes_max);
  void make_dense(const Registers& registers);  // replaces all registers

  // The cardinality that the header keeps, unless it has to be computed anew.
  [[nodiscard]] static std::optional<uint64_t> kept_cardinality(std::string_view text);
  void keep_cardinality(uint64_t cardinality);
  void forget_cardinality();

  // Raises the registers to those of `text`. Returns false when that is corrupt.
  [[nodiscard]] static bool merge(std::string_view text, Registers& registers);
  [[nodiscard]] static uint64_t estimate(const Registers& registers);
  // The same for one text. Returns nullopt when that is corrupt.
  [[nodiscard]] static std::optional<uint64_t> estimate(std::string_view text);

 private:
  [[nodiscard]] Change raise_sparse(size_t index, uint8_t value, size_t sparse_bytes_max);
  void join_runs(size_t from);
  [[nodiscard]] std::string& text_to_change();

  std::string_view original_;
  std::string changed_;  // empty before the first change
};

}  // namespace chainring::engine
