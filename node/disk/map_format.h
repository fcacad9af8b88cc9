// The file in which a node keeps its newest cluster map [map-on-disk]. Later releases read this format, so nothing here
// may change its meaning.
//
// The file is named like "n1-8c31f0a2de01b457.map", after the node and the cluster. It is one frame of the type 1
// (base/world/log_frame.h), whose payload is a StoredMap in the encoding of base/bytes.h.
//
// From cluster version 34 on, frames of the type 2 may follow, each with a MapAmendment. Their checksums are seeded
// with the map's serial and their position. A crash may tear the last one, so a reader stops at the first damaged one.
//
// Thread-safety: pure functions and plain values.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

inline constexpr uint32_t kMapFormat = 4;
inline constexpr uint32_t kMapFormatWithoutVersion = 3;
inline constexpr uint32_t kMapFormatWithoutShared = 2;
inline constexpr uint32_t kMapFormatWithoutUsers = 1;

struct StoredMap {
  uint32_t format = kMapFormat;
  // The cluster version, or 0 in an earlier format. A later format may have other fields after this one.
  WireVersion wire_version = 0;
  uint64_t serial = 0;  // it is highest for the cluster that the node has belonged to last
  Micros lease_us = 0;
  uint64_t token_generation = 0;
  bool is_refused = false;            // coordinators of the map's generation have lacked it [newer-map-refused]
  protocol::TableMessage table = {};  // its logged_fields(), seals and logs; only the cluster id without slots on disk
  protocol::UsersNote users = {};     // [users-recovered]
  protocol::KeptSettings settings = {};
  protocol::KeptScripts scripts = {};
  protocol::UserList user_list = {};  // only together with a cluster map
  bool has_keys = true;               // false: the node has never seen a key of this cluster
  void fields(auto& a) {
    a(format);
    if (format > kMapFormatWithoutVersion) a(wire_version);
    a(serial, lease_us, token_generation, is_refused);
    table.logged_fields(a);
    if (format > kMapFormatWithoutUsers) a(users);
    if (format > kMapFormatWithoutShared) a(settings, scripts);
    if (wire_version >= kGroupsVersion) a(table.seals, user_list, has_keys);
    if (wire_version >= kGrowthVersion) a(table.logs);
  }
};

// A change of what all processes share [scripts-by-change].
struct MapAmendment {
  protocol::KeptSettings settings = {};
  protocol::ScriptsChange scripts = {};
  void fields(auto& a) { a(settings, scripts); }
};

[[nodiscard]] std::string map_file_name(std::string_view node, uint64_t cluster_id);
// Returns the id of the cluster, or nullopt unless this is the name of a map file of that node.
[[nodiscard]] std::optional<uint64_t> cluster_of_map_file(std::string_view name, std::string_view node);

[[nodiscard]] std::string map_file_bytes(const StoredMap& map);
// The bytes to append to the file of `map`, which has `file_bytes` so far.
[[nodiscard]] std::string map_amendment_bytes(const StoredMap& map, uint64_t file_bytes, const MapAmendment& amendment);
// Returns StoredMap::wire_version, also of a later format. It is 0 if the bytes are damaged.
[[nodiscard]] WireVersion version_of_map_file(std::string_view bytes);
// Returns the map with its amendments applied. Fails if the bytes are damaged, or have a later format.
[[nodiscard]] Result<StoredMap> parse_map_file(std::string_view bytes);

}  // namespace chainring::node
