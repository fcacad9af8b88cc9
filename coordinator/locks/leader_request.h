// A request that has come to the coordinators' leader, and where its reply goes.
//
// Thread-safety: value types.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/world/transport.h"
#include "coordinator/locks/deduplication_table.h"
#include "coordinator/locks/lock_commands.h"
#include "session/client/backend.h"
#include "session/quarantine/request_digest.h"

namespace chainring::coordinator {

// The receiver of a reply: a request on a peer's link, or the ticket of a client that is connected here.
struct Origin {
  ConnId link = kNoConn;
  uint64_t request = 0;
  session::Ticket ticket;
  std::optional<uint32_t> attempt = {};  // on its link [client-order]; nullopt: it has no order
  bool waits = false;                    // it is LOCK ACQUIRE with WAIT; on a link, a protocol::LockWait
  bool holds_client = false;             // its client is connected here, and is held until the reply
};

// Identifies a wait: the incarnation of its sender and its id there, or 0 and a client that is connected here.
using WaiterId = std::pair<Incarnation, uint64_t>;

// Identifies a client's connection: the link of its sender, and its id there.
using ClientKey = std::pair<ConnId, uint64_t>;

// A command or a transaction. Owns its arguments.
struct LeaderRequest {
  LeaderRequest(Origin from, const protocol::CommandSpec& command, std::span<const std::string_view> arguments)
      : origin(from), spec(&command), args_(arguments.begin(), arguments.end()), views_(args_.begin(), args_.end()) {
    for (const std::string& arg : args_) bytes_ += arg.size();
  }
  // `payload`: protocol/wire/transaction.h.
  LeaderRequest(Origin from, std::string_view payload)
      : origin(from),
        spec(&protocol::command(protocol::CommandId::exec)),
        args_{std::string(payload)},
        bytes_(payload.size()) {}
  LeaderRequest(LeaderRequest&&) = default;
  LeaderRequest& operator=(LeaderRequest&&) = default;

  Origin origin;
  uint64_t client = origin.ticket.client;  // as the process numbers it that it is connected to
  std::string address;                     // of the client; empty when it is not known
  RequestTag tag;
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;
  bool of_router = false;          // its sender can take it to other places, as ReplyStatus::spans and misplaced ask
  bool only_asks_outcome = false;  // it must not run; see protocol::kOutcomeQuery
  bool is_follower = false;        // its client is the follower of a standby [standby-state]
  bool tracks = false;             // its sender is told when the locks that it names change [locks-tracked]
  protocol::UserRef user;          // by whose rights its scripts run; nullptr: they are not limited [scripts-judged]
  uint64_t users_revision = 0;     // by which it was judged [requests-state-revision]
  const protocol::CommandSpec* spec;
  // Of a request that may wait.
  WaiterId waiter = {};
  Micros waits_since = kNever;  // by the leader's clock
  bool leaves = false;          // its client waits no longer
  // Of a LOCK RELEASE that gives a grant back: Lock::changed of its first name must be this [waiter-leaves].
  uint64_t gives_back = 0;

  [[nodiscard]] ClientKey client_key() const { return {origin.link, client}; }
  // REQUIRES: !is_transaction().
  [[nodiscard]] LockCommand command() const { return {spec, views_, db, resp}; }
  [[nodiscard]] bool is_transaction() const { return spec->id == protocol::CommandId::exec; }
  // REQUIRES: is_transaction().
  [[nodiscard]] const std::string& payload() const { return args_.front(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // While it waits, with its places in the queue or in the lines of its locks. Like bytes(), it stays the same when the
  // request is moved from, because the queue subtracts it after that.
  [[nodiscard]] size_t memory_bytes() const {
    constexpr size_t kBytesPerArgument = 128;
    return 2 * (sizeof *this + bytes_) + argument_count_ * kBytesPerArgument;
  }
  [[nodiscard]] RequestDigest digest() const {
    return is_transaction() ? session::RawRequest{payload(), true}.digest() : session::digest_of(views_);
  }

 private:
  std::vector<std::string> args_;
  std::vector<std::string_view> views_;  // of args_, whose elements never move
  size_t argument_count_ = args_.size();
  size_t bytes_ = 0;
};

}  // namespace chainring::coordinator
