// How a router takes a backup from the heads (docs/design/backups.md).
// A router has one request of an attempt in flight at each node, and all of them use one link.
//
// Thread-safety: plain values. Lifetime of the views: that of the decoded bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "protocol/wire/log_messages.h"
#include "protocol/wire/messages.h"

namespace chainring::protocol {

// A router or a node gives a backup up when it has not got on for so many times request-timeout-ms.
inline constexpr Micros kBackupPatience = 10;

struct BackupRequest {
  // A router begins a step when all nodes have completed the previous one.
  enum class Step : uint8_t {
    arm,      // the node shall take a snapshot when its cut number reaches `cut`
    cut,      // it may raise the number for that
    confirm,  // it checks that it still heads the slots of the snapshot
    read,
    end,  // it has no reply, and may come at any time
  };
  static constexpr uint32_t kBytesMax = 2 << 20;

  uint64_t attempt = 0;  // drawn by the router
  Step step = Step::arm;
  // For `arm`.
  Cut cut = 0;
  std::string map = {};  // see backup_map()
  // For `read`: about how many bytes the reply may have of each kind.
  uint32_t saved_bytes = 0;  // old values that the node has saved
  uint32_t read_bytes = 0;   // further short keys, together with those
  uint32_t long_bytes = 0;
  // For `arm`, from kGrowthVersion on.
  bool is_followed = false;      // a stream continues the snapshot [stream-by-cuts]
  bool tells_deadlines = false;  // see engine::Snapshot::Start

  void fields(auto& a) {
    a(attempt, step, cut, map, saved_bytes, read_bytes, long_bytes);
    if (a.version() >= kGrowthVersion) a(is_followed, tells_deadlines);
  }
};

struct BackupReply {
  uint64_t attempt = 0;
  std::string error = {};    // the node has given the attempt up; the text follows the node's name in a sentence
  bool is_complete = false;  // the step
  std::vector<SlotRange> slots = {};  // of the snapshot, when `cut` is complete
  bool is_urgent = false;             // the node holds many old values
  uint64_t requests_us = 0;           // the time that it has spent on requests of clients since its start
  // These are as in engine::Snapshot.
  bool has_long = false;
  bool is_within_long = false;
  uint64_t keys = 0;
  uint64_t hashes_with_deadlines = 0;
  std::string_view records = {};
  std::string_view long_part = {};
  std::string_view deadline_ops = {};

  void fields(auto& a) {
    a(attempt, error, is_complete, slots, is_urgent, requests_us, has_long, is_within_long, keys, hashes_with_deadlines,
      records, long_part);
    if (a.version() >= kGrowthVersion) a(deadline_ops);
  }
};

// The parts of the cluster map that the file describes. They must be the same at the router and at the cut of each
// head.
[[nodiscard]] inline std::string backup_map(const TableMessage& table) {
  std::string bytes;
  ByteWriter{bytes}(table.rules, table.move.era, table.generation, table.last_loss);
  return bytes;
}

}  // namespace chainring::protocol
