// The output that clients have not requested and not read: messages, lines of MONITOR and invalidations. It has its own
// memory beside what Room counts, so no request waits for it. See docs/design/flow-control.md.
//
// This class closes the readers that are furthest behind [laggards-closed], and names the channels whose prompt readers
// are busy with a burst [bursts-paced]. It visits all clients only when an eighth of the budget has been added, and
// while it paces or closes.
//
// Pacing slows only the next messages, and those of one script or transaction arrive at once. So a process with a very
// small budget closes a prompt reader only beyond 16 MiB or four budgets. Clients cannot share invalidations, and
// thousands may get one in the same turn. When such a turn has taken one and a half budgets, the further receivers are
// closed.
//
// Thread-safety: none; owned by the Connections. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "session/client/backend.h"
#include "session/client/client.h"
#include "session/client/message_store.h"

namespace chainring::session {

class MessageBacklog {
 public:
  // `env` and `connections` are not owned and outlive it.
  MessageBacklog(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  // The memory of the stored messages and of the clients' own copies. It is never too small.
  [[nodiscard]] size_t bytes() const { return store_.bytes() + own_bytes_; }
  [[nodiscard]] const MessageStore& store() const { return store_; }
  [[nodiscard]] const SharedBytes& store(CommonMessage& message);

  // Whether the client may get a message that takes so much memory of its own. Otherwise it has been closed.
  [[nodiscard]] bool admits(Client& client, size_t own_bytes);
  void note_pushed(Client& client, size_t bytes, size_t own_bytes);
  // Leaves out what the client has read, and returns the memory that its remaining messages take for it alone.
  size_t recount(Client& client);
  void discount(Client& client) { own_bytes_ -= std::exchange(client.messages.own_bytes, 0); }

  // Call these two before and after the delivery of a message whose publisher could wait.
  void begin_delivery() { furthest_ = {}; }
  void end_delivery(std::string_view channel);
  // The protocol::key_hash() of each paced channel, ascending. There are at most protocol::kPacedChannelsMax.
  [[nodiscard]] const std::vector<uint64_t>& paced() const { return paced_; }

  bool tick();  // returns whether paced() has changed
  [[nodiscard]] Micros next_tick() const { return due_at_; }

 private:
  struct Furthest {
    ClientId id = 0;
    size_t bytes = 0;
  };

  [[nodiscard]] size_t budget() const;
  [[nodiscard]] bool overflows(bool for_prompt) const;
  void note_growth(size_t bytes);
  void pace(bool is_needed);
  void close_furthest_behind(std::vector<Client*>& readers);
  void close(Client& client);

  const Environment& env_;
  Connections& connections_;
  MessageStore store_;
  size_t own_bytes_ = 0;
  // Since the last visit of all clients.
  size_t added_bytes_ = 0;
  size_t added_own_bytes_ = 0;
  Furthest furthest_;                       // of the prompt readers that the present delivery has reached
  std::map<uint64_t, ClientId> reader_of_;  // by the hash of a channel, its prompt reader that is furthest behind
  std::vector<uint64_t> paced_;
  ClientId closed_ = 0;  // its messages are not freed before it is gone
  Micros due_at_ = kNever;
};

}  // namespace chainring::session
