// Receives the requests of clients that are held until they read their replies.
//
// **[read-ahead]** Many libraries send a whole pipeline before they read, and would wait for this process while it
// waits for them. So the process receives the requests of such a client without running them. If the budget is small,
// these clients take turns, and they share half of a strict one. They do not count as stalled while the others get on.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Units: bytes.
#pragma once

#include <map>
#include <set>

#include "session/client/room.h"

namespace chainring::session {

class ReadAhead {
 public:
  ReadAhead(const Environment& env, Connections& connections, Room& room)
      : env_(env), connections_(connections), room_(room) {}

  // Input has come from a held client. Returns whether more may come.
  [[nodiscard]] bool on_input(Client& client);
  // It visits all clients ten times a second, but only while some may have to read first.
  void tick();
  [[nodiscard]] Micros next_tick() const { return due_at_; }

 private:
  struct Held {
    size_t input_bytes = 0;
    bool sends = false;         // input has come since it was last given the chance
    size_t received_bytes = 0;  // since the last tick()
  };

  void find_held();
  void give_turns();
  [[nodiscard]] bool may_send(ClientId id, const Held& held) const;

  const Environment env_;
  Connections& connections_;
  Room& room_;
  std::map<ClientId, Held> held_;  // they read nothing
  ClientId turn_ = 0;              // with a budget, only this one may send
  std::set<ClientId> ahead_;       // they have had their turn, and much of that input is left
  size_t ahead_bytes_ = 0;         // their input
  size_t last_ahead_bytes_ = 0;
  Micros due_at_ = kNever;
};

}  // namespace chainring::session
