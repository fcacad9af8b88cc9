// The commands of backup: SYNC and PSYNC with REPLCONF, SAVE, BGSAVE, LASTSAVE, and their fields of INFO. REPLCONF also
// has the options of a standby's follower [standby-state].
//
// Thread-safety: none. What the constructor gets is not owned, and not used by it. It outlives the operations.
#pragma once

#include <unordered_map>

#include "router/export/export.h"
#include "router/stream/followers.h"

namespace chainring::router {

class LeaderLink;

class Exports {
 public:
  Exports(session::Clients& clients, Operations& operations) : clients_(clients), operations_(operations) {}

  void start(LeaderLink& leader, Now now);  // `leader` is not owned, and outlives the operations
  void request_stop(Micros now);            // gives up a BGSAVE, as Redis does
  // REQUIRES: protocol::is_backup(request.command->id).
  void request(const session::ClientRequest& request, Micros deadline);
  void forget(session::ClientId client) {
    configured_.erase(client);
    followers_.forget(client);
  }
  // The section "saves", from which the session makes INFO persistence.
  void info(session::InfoWriter& out) const;
  void replication_info(session::InfoWriter& out) const;
  [[nodiscard]] const Followers& followers() const { return followers_; }

 private:
  // These return the text of an error, or nothing.
  [[nodiscard]] std::string configure(const session::ClientRequest& request);
  [[nodiscard]] std::string mark_follower(session::ClientId client, std::string_view value);
  [[nodiscard]] std::string note_standby(const session::ClientRequest& request);
  [[nodiscard]] std::string_view sync_refusal(session::ClientId id, bool follows) const;
  [[nodiscard]] std::string_view save_refusal() const;  // without "ERR"
  void report_end(const Status& outcome);
  [[nodiscard]] int64_t last_save_seconds() const { return state_.history.saved_at / kMillisPerSecond; }

  session::Clients& clients_;
  Operations& operations_;
  LeaderLink* leader_ = nullptr;
  std::unordered_map<session::ClientId, Handshake> configured_;
  ExportsState state_;
  Followers followers_{clients_, operations_, state_};
};

}  // namespace chainring::router
