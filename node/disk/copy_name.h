// The name of a copy of slots on a node's disk. Each of its files adds a number. A listing of the directory is enough
// to tell which copies there are. Released programs write these names, so their formats stay:
//
//   sealed      n1-17-8c31f0a2de01b457-256.rdb                                   epoch, id of the seal, first slot
//   final save  n1-final-8c31f0a2de01b457-51f09c3e7a2b44d8-1767225600000-256.rdb  cluster, process, time, first slot
//   log         n1-log-8c31f0a2de01b457-51f09c3e7a2b44d8-3.aof                    cluster, process, number
//
// Thread-safety: a plain value.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/wire/stop_messages.h"

namespace chainring::node {

struct CopyName {
  enum class Kind : uint8_t { sealed, final_save, log };
  static constexpr uint32_t kSlotsPerFile = 256;  // of a save

  Kind kind = Kind::sealed;
  std::string node;
  uint64_t scope = 0;  // the epoch of the seal, or else the id of the cluster
  uint64_t id = 0;     // of the seal, or else the incarnation of the writer
  Millis ends_at = 0;  // of a final save
  friend auto operator<=>(const CopyName&, const CopyName&) = default;

  [[nodiscard]] bool is_of_cluster(uint64_t cluster_id) const {
    return kind == Kind::sealed ? id >> 32 == cluster_id >> 32 : scope == cluster_id;  // see Seal::id
  }
  [[nodiscard]] std::string file(uint64_t number) const;
  // Returns the copy and the number of a file, or nullopt for a file that belongs to no copy.
  [[nodiscard]] static std::optional<std::pair<CopyName, uint64_t>> parse(std::string_view file);
};

// A file of a save has this name while it is being written.
[[nodiscard]] inline std::string unfinished_save_name(const std::string& node) { return node + ".unfinished"; }

}  // namespace chainring::node
