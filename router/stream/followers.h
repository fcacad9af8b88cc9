// The servers that follow this router (docs/design/stream.md). It answers PSYNC with a Feed, and takes the followers'
// acknowledgements.
//
// Thread-safety: none. What the constructor gets is not owned, and not used by it. It outlives the operations.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "router/export/export.h"
#include "router/stream/follower.h"

namespace chainring::router {

class LeaderLink;

// What a client has said by REPLCONF.
struct Handshake {
  ExportOptions options;
  bool rdb_only = false;
  bool knows_end_mark = false;
  bool speaks_cuts = false;
  std::string host = {};
  std::string port = {};
};

class Followers {
 public:
  static constexpr size_t kConnectedMax = 8;
  static constexpr size_t kRememberedMax = 64;  // with those whose links have broken

  Followers(session::Clients& clients, Operations& operations, ExportsState& exports)
      : clients_(clients), operations_(operations), exports_(exports) {}

  // `leader` is not owned, and outlives the operations. REQUIRES: the request is PSYNC, in RESP2.
  void follow(const session::ClientRequest& request, Micros deadline, const Handshake& said, const LeaderLink& leader);
  [[nodiscard]] bool has(session::ClientId client) const { return find(client) != nullptr; }
  void forget(session::ClientId client);                                // its connection has closed
  void acknowledge(session::ClientId client, std::string_view offset);  // REQUIRES: has(client)
  [[nodiscard]] std::vector<protocol::FollowerReport> reports() const;

 private:
  [[nodiscard]] Follower* find(session::ClientId client) const;
  [[nodiscard]] std::string refusal() const;
  // Whether the stream can go on from what the follower has. It then sets the follower's name and offsets.
  [[nodiscard]] bool continues(Follower& follower, std::string_view name, std::string_view offset);

  session::Clients& clients_;
  Operations& operations_;
  ExportsState& exports_;
  std::deque<std::shared_ptr<Follower>> followers_;  // the oldest first
};

}  // namespace chainring::router
