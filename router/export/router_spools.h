// The names and the memory of a router's spools. Each export has up to three, which use the unassigned part of the
// router's memory [auto-fits].
//
// Thread-safety: none. Lifetime: a spool must not outlive the clients.
#pragma once

#include <algorithm>
#include <memory>

#include "base/text.h"
#include "router/export/spool.h"
#include "session/clients.h"

namespace chainring::router {

// Routers may share a directory.
[[nodiscard]] inline std::string spool_prefix(const session::Clients& clients) {
  return concat("backup-spool+", clients.env().settings.text(Setting::name), '+');
}

// REQUIRES: no other spool of this router has the name.
[[nodiscard]] inline std::unique_ptr<Spool> make_spool(session::Clients& clients, std::string_view name) {
  constexpr int64_t kMemoryMax = 16 << 20;
  const int64_t memory = clients.env().settings.memory_budget().in_flight / 8;
  return std::make_unique<Spool>(clients.facts().disk.get(), concat(spool_prefix(clients), name, '-'),
                                 static_cast<size_t>(std::clamp<int64_t>(memory, Spool::kMemoryMin, kMemoryMax)));
}

// Removes the files that an earlier process of this router has left. REQUIRES: there is no spool.
inline void remove_old_spools(session::Clients& clients) {
  if (clients.facts().disk != nullptr) Spool::remove_files(*clients.facts().disk, spool_prefix(clients));
}

}  // namespace chainring::router
