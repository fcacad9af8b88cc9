// Keeps the order of a client whose requests in flight were routed by older placement rules [rerouted-in-order].
//
// A request that now needs a transaction, or may need one, has to run alone. It waits here until the earlier requests
// of its client are answered. The client's later requests that come back wait behind it, and each runs alone too. The
// client is held until the last of them is answered.
//
// Thread-safety: none. The clients outlive it. Limits: the session bounds the requests that a client has in flight.
#pragma once

#include <functional>
#include <map>

#include "router/operation/operation.h"

namespace chainring::router {

class Detours {
 public:
  explicit Detours(session::Clients& clients) : clients_(clients) {}

  [[nodiscard]] bool empty() const { return lines_.empty(); }
  // Whether an earlier request of the same client waits here, or has left and may be unanswered.
  [[nodiscard]] bool has_earlier(session::Ticket ticket) const;
  // Copies the request, which may be a leg of a split command.
  void add(const Dispatcher::Submission& request);
  // Calls `submit` for the requests whose turn it is. Call it at the end of each turn, unless empty().
  void send(const std::function<void(Dispatcher::Submission)>& submit);

 private:
  struct Waiting {
    Dispatcher::Submission request;  // its views are those of the next two
    SharedBytes bytes;
    protocol::UserRef user;
  };
  struct Line {
    std::multimap<uint64_t, Waiting> waiting;  // by position
    uint64_t first = UINT64_MAX;               // the lowest and the highest position that it has had
    uint64_t last = 0;
  };

  [[nodiscard]] uint64_t first_unanswered(session::ClientId client) const;

  session::Clients& clients_;
  std::map<session::ClientId, Line> lines_;
};

}  // namespace chainring::router
