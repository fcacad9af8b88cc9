// Keeps the nodes' copies of the functions and scripts up to date [shared-recovered]. A node whose copy is recent gets
// only what has changed [scripts-by-change].
//
// **[scripts-by-change]** Loading, replacing or deleting a script or a library sends and stores only the difference
// between the old copy and the new one. The leader keeps the last 256 differences, up to 2 MiB, and sends the whole
// copy only to a node that is further behind. A node appends the difference to its map file [map-on-disk], and rewrites
// the file when it would double in size.
//
// Pure. Thread-safety: none; one owner. Memory: twice protocol::KeptScripts::kBytesMax.
#pragma once

#include <deque>
#include <functional>

#include "coordinator/state/script_space.h"
#include "protocol/wire/frame.h"

namespace chainring::coordinator {

class ScriptFeed {
 public:
  using Send = std::function<void(protocol::FrameType, std::string_view payload)>;

  // Follows the scripts, and sends what a node with the copy `known` lacks. Returns the version that the node has
  // afterwards. The rate is limited, so call it again with each heartbeat of the node.
  [[nodiscard]] protocol::ScriptsVersion update(const ScriptSpace& scripts, protocol::ScriptsVersion known, Micros now,
                                                const Send& send);

 private:
  struct Change {
    protocol::ScriptsVersion from;
    std::string encoded;
  };

  void follow(const ScriptSpace& scripts, Micros now);

  protocol::KeptScripts copy_;
  std::deque<Change> changes_;  // the latest ones, which lead to copy_ without a gap
  size_t change_bytes_ = 0;
  // When the bytes that were compared, and those that were sent, are within their rate.
  Micros compared_until_ = 0;
  Micros sent_until_ = 0;
};

}  // namespace chainring::coordinator
