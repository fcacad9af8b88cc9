// The commands of backup: SYNC with REPLCONF, SAVE, BGSAVE, LASTSAVE, and their fields of INFO.
//
// Thread-safety: none. What the constructor gets is not owned, and not used by it. It outlives the operations.
#pragma once

#include <unordered_map>

#include "router/export/export.h"

namespace chainring::router {

class LeaderLink;

class Exports {
 public:
  Exports(session::Clients& clients, Operations& operations) : clients_(clients), operations_(operations) {}

  void start(LeaderLink& leader, Now now);  // `leader` is not owned, and outlives the operations
  void request_stop(Micros now);            // gives up a BGSAVE, as Redis does
  // REQUIRES: protocol::is_backup(request.command->id).
  void request(const session::ClientRequest& request, Micros deadline);
  void forget(session::ClientId client) { configured_.erase(client); }
  // The section "saves", from which the session makes INFO persistence.
  void info(session::InfoWriter& out) const;

 private:
  // What a client has said by REPLCONF.
  struct Configured {
    ExportOptions options;
    bool rdb_only = false;
    bool knows_end_mark = false;
  };

  // These return the text of an error, or nothing.
  [[nodiscard]] std::string configure(const session::ClientRequest& request);
  [[nodiscard]] std::string_view sync_refusal(session::ClientId id) const;
  [[nodiscard]] std::string_view save_refusal() const;  // without "ERR"
  void report_end(const Status& outcome);
  [[nodiscard]] int64_t last_save_seconds() const { return state_.history.saved_at / kMillisPerSecond; }

  session::Clients& clients_;
  Operations& operations_;
  LeaderLink* leader_ = nullptr;
  std::unordered_map<session::ClientId, Configured> configured_;
  ExportsState state_;
};

}  // namespace chainring::router
