// The budget that all clients of a process share for their bytes in flight [work-needs-room]; see
// docs/design/flow-control.md. It makes clients wait in a line, and closes those that keep others waiting for good.
//
// Connections keeps an upper bound of these bytes. Only when that is too high does this class visit all clients, and
// it spaces these visits by the number of clients.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Units: bytes.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <vector>

#include "protocol/request_skipper.h"
#include "session/client/connections.h"

namespace chainring::session {

class Room {
 public:
  Room(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  [[nodiscard]] bool is_limited() const { return half_ != SIZE_MAX; }
  // While this is false, every request may begin and tick() has nothing to do.
  [[nodiscard]] bool is_tight() const { return connections_.bytes_in_flight() >= tight_from_; }
  // Whether the client may begin this request. Otherwise it is held until there is room. REQUIRES: is_tight().
  [[nodiscard]] bool admits(Client& client, const protocol::CommandSpec& command);
  // Whether a client that has just begun all of its input, so many bytes, is too light to be counted.
  [[nodiscard]] static bool is_negligible(const Client& client, size_t input_bytes) {
    const auto& memory = client.memory;
    return input_bytes <= Window::kSmallReplyBytesMax && client.replies.pending() <= 1 &&
           (client.window.reply_bytes() | memory.reserved_bytes) == 0 && !memory.exceeds_budget &&
           memory.unread_since == kNever && !client.transaction.open();
  }
  // Call it when a client has been served. It makes room for the rest of an unfinished request, or holds the client.
  // REQUIRES: is_limited().
  void after_serving(Client& client, bool has_begun_requests);
  // Call it when the input of a held client has grown or ended. Returns whether that input was the rest of a refused
  // request, which is discarded [refusal-keeps-multi].
  bool discard_refused(Client& client);
  void forget(ClientId client) { refused_.erase(client); }

  // Whether replies fill the whole budget. The role must then make or read no further ones.
  [[nodiscard]] bool is_flooded() { return is_tight() && look_for_flood(); }
  [[nodiscard]] bool has_flood() const { return is_tight() && totals_.replies / 2 > half_; }  // as last counted
  // Whether replies that wait for earlier ones fill half of the budget, or all of it.
  [[nodiscard]] bool is_out_of_order() const { return is_tight() && totals_.early > half_; }
  [[nodiscard]] bool is_jammed() { return is_flooded() && totals_.early / 2 > half_; }
  // Whether replies that clients could read fill half of it. The role says when requests wait for that reason.
  [[nodiscard]] bool is_half_full() const {
    return is_tight() && totals_.replies > half_ + totals_.early + totals_.of_senders;
  }
  void set_holds_requests(bool holds) { holds_requests_ = holds; }
  // Whether the client has to read its replies before it gets more.
  [[nodiscard]] bool must_read_first(const Client& client) const;

  // These clients will read nothing until their turn to send has come [read-ahead].
  void set_senders(std::set<ClientId> senders) { senders_ = std::move(senders); }

  void follow_settings();
  void tick();
  [[nodiscard]] Micros next_tick() const { return due_at_; }
  [[nodiscard]] size_t waiting() const { return line_.size(); }  // clients

 private:
  struct Waiter {
    ClientId id;
    size_t bytes;
  };
  struct Totals {
    size_t replies = 0;
    size_t early = 0;       // of the replies, those that wait for earlier ones
    size_t of_senders = 0;  // and that of senders_
    size_t exempt = 0;      // the longest output, which counts only against a strict budget
    size_t draining = 0;    // what heavy clients will free without sending more
  };

  [[nodiscard]] size_t share() const;
  [[nodiscard]] size_t used() const;
  [[nodiscard]] bool take(Client& client, size_t bytes);
  [[nodiscard]] bool look_for_flood();
  [[nodiscard]] bool is_stalled(const Client& client) const;
  [[nodiscard]] bool is_stalled_for(const Client& client, Micros length) const;
  [[nodiscard]] bool may_exceed_budget() const;
  void wait(Client& client, size_t bytes);
  void refuse(Client& client);
  void recount();
  void spare_paused_senders(std::vector<Client*>& culprits) const;
  void close_stalled();
  [[nodiscard]] bool has_left(const Client& client) const;
  void put_leftovers_last();
  void call_waiters();

  const Environment env_;
  Connections& connections_;
  size_t half_ = SIZE_MAX;        // of the budget
  size_t tight_from_ = SIZE_MAX;  // 0 while clients wait
  std::deque<Waiter> line_;
  std::map<ClientId, protocol::RequestSkipper> refused_;
  std::set<ClientId> senders_;
  std::vector<ClientId> readers_;  // they wait until they have read their own replies
  ClientId exceeding_ = 0;         // the last client that was allowed to exceed the budget
  Totals totals_;                  // as of the last recount(), like the next one
  uint64_t replied_bytes_ = 0;
  Micros recount_at_ = 0;  // at the earliest
  Micros due_at_ = kNever;
  size_t called_since_leftover_ = 0;
  bool holds_requests_ = false;
};

}  // namespace chainring::session
