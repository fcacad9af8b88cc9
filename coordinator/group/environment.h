// The world as the parts of a coordinator see it. Only the Coordinator changes it.
//
// Thread-safety: none. The references are not owned and outlive it.
#pragma once

#include "base/log.h"
#include "base/random.h"
#include "base/settings/settings.h"
#include "base/world/background_disk.h"
#include "base/world/transport.h"
#include "protocol/wire/frame.h"

namespace chainring::coordinator {

using protocol::FrameType;

struct Environment {
  Settings settings;
  Transport& transport;
  Disk& disk;
  BackgroundDisk& log_disk;  // these two write in the directory of `disk` [sync-beside]
  BackgroundDisk& snapshot_disk;
  Random& random;
  Log& log;
  Now now = {};                // the turn's reading
  bool is_under_host = false;  // `chainring host` then stops it, and keeps its setting `coordinators` up to date

  [[nodiscard]] ClusterVersion& version() const { return transport.version(); }
  // REQUIRES: the setting is in milliseconds.
  [[nodiscard]] Micros micros(Setting id) const { return settings.number(id) * kMicrosPerMilli; }
  // A message on a closed link is lost.
  void send(ConnId link, FrameType type, const auto& message, std::string_view tail = {}) const {
    protocol::send_frame(transport, link, type, message, tail);
  }
};

}  // namespace chainring::coordinator
