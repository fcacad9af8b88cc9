// The budget that all clients of a process share for their bytes in flight [work-needs-room]; see
// docs/design/flow-control.md. It makes clients wait in a line, and closes those that keep others waiting for good.
//
// Connections keeps an upper bound of these bytes. Only when that is too high does this class visit all clients, and
// it spaces these visits by the number of clients.
//
// A quarter of the budget is divided equally among the clients. Those beyond their share go on while requests take less
// than half of what replies leave. If unfinished requests fill that half, the first client in the line may finish its
// own, beyond the budget [oldest-passes]. A client may stall for 1.5 s under a strict budget, and otherwise for 5 s.
// TCP shows progress in steps, and a congested network makes senders pause. So a request always gets 5 s, as long as
// the clients that pause hold at most a quarter of the budget [only-stalled-closed].
//
// **[refusal-keeps-multi]** A transaction that outgrows a strict budget gets OOM and then EXECABORT. It keeps its
// connection, because a client that reconnects would run the remaining commands outside the transaction. The rest of a
// command that does not fit is discarded as it arrives.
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
  [[nodiscard]] bool admits(Client& client);
  // Whether a client that has just begun all of its input, so many bytes, is too light to be counted.
  [[nodiscard]] static bool is_negligible(const Client& client, size_t input_bytes) {
    const auto& memory = client.memory;
    return input_bytes <= Window::kSmallReplyBytesMax && client.replies.pending() <= 1 && memory.reserved_bytes == 0 &&
           !memory.exceeds_budget && memory.unread_since == kNever && !client.transaction.open();
  }
  // Call it when a client has been served. It makes room for the rest of an unfinished request, or holds the client.
  // REQUIRES: is_limited().
  void after_serving(Client& client, bool has_begun_requests);
  // Call it when the input of a held client has grown or ended. Returns whether that input was the rest of a refused
  // request, which is discarded [refusal-keeps-multi].
  bool discard_refused(Client& client);
  void forget(ClientId client) { refused_.erase(client); }

  // ---- For ReplyRoom.
  struct Replies {
    size_t unread = 0;  // The longest output counts up to half of a strict budget, and not against another one.
    size_t early = 0;   // They wait for earlier ones.
  };
  [[nodiscard]] Replies replies() const;  // their sum is never too small
  [[nodiscard]] size_t budget() const { return is_limited() ? 2 * half_ : SIZE_MAX; }
  [[nodiscard]] size_t share() const;  // what each client may have without waiting for others
  // A request waits because of the replies of other clients. That is forgotten unless it is said again soon.
  void note_lack_of_room_for_replies();
  [[nodiscard]] bool lacks_room_for_replies() const { return env_.now.mono < lacks_room_until_; }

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
    Replies replies;
    size_t exempt = 0;    // the part of the longest output that does not count
    size_t draining = 0;  // the requests in flight of heavy clients
  };

  [[nodiscard]] size_t used() const;
  [[nodiscard]] bool has_room_for(size_t bytes) const;
  [[nodiscard]] bool has_flood() const { return (totals_.replies.unread + totals_.replies.early) / 2 > half_; }
  [[nodiscard]] bool must_read_first(const Client& client) const;
  [[nodiscard]] bool take(Client& client, size_t bytes);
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
  Micros lacks_room_until_ = 0;
};

}  // namespace chainring::session
