// What a node does with a request of a client that is connected to it directly: it executes the request, redirects the
// client, or parks the request until a change is over (R10; docs/conversations.md, "Clients at a node").
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/chain/chain.h"
#include "protocol/resp.h"
#include "ring/table.h"
#include "session/clients.h"

namespace chainring::node {

// The error for a request that has waited too long, or finds too much waiting.
inline constexpr std::string_view kBetweenChains =
    "TRYAGAIN the slot is between two chains; the command was not executed, try again";

enum class Admission : uint8_t {
  head,    // this node is the head: execute it
  member,  // a read that this node answers although another member is the head
  moved,   // another node is the head: answer MOVED
  waits,   // park it: the slot is between two chains, or this head has no lease at the moment
  lost,    // the slot has no head, and no change is under way that would give it one
};

// `reads_here`: the request only reads, so any member may answer it. `serving`: this node's lease is valid.
[[nodiscard]] Admission decide_admission(const ring::Table& table, const Chains& chains, MemberId self, Slot slot,
                                         bool reads_here, bool serving);

// Whether this node is the active head of every slot that the table gives it: none of them is between two chains.
[[nodiscard]] bool heads_all_its_slots(const ring::Table& table, const Chains& chains, MemberId self);

// A request that waits. Its client is held meanwhile, so that no later request of the client overtakes it. So each
// client has one parked request at most.
struct ParkedRequest {
  session::Ticket ticket;
  Slot slot = 0;  // protocol::kNoSlot: all slots that this node heads
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;
  bool reads_here = false;  // see decide_admission()
  Micros came_at = 0;
  Micros deadline = 0;
  bool transaction = false;
  bool writes = false;  // set for transactions and for commands on all slots
  bool waits = false;   // this and the next two: see session::ClientRequest
  bool tracks = false;
  bool names_client = false;
  std::string script;                          // it waits for what is known of this (KnownScripts); empty: for its slot
  std::optional<Slot> runs_in = std::nullopt;  // for a request without keys: where its script found some
  uint64_t place = 0;                          // in the line for locked keys (TransactionLocks); 0: in none
  std::string bytes;                           // one RESP request, or a transaction as in protocol/transaction.h
};

// Parked requests in the order of their deadlines, which is the order in which they came. There are at most as many as
// clients.
class ParkedRequests {
 public:
  static constexpr size_t kBytesMax = size_t{64} << 20;

  // Returns false, and does not take the request, when too many bytes are parked already.
  [[nodiscard]] bool park(ParkedRequest request);
  std::vector<ParkedRequest> forget(session::ClientId client);  // returns what was parked
  // Removes and returns the requests for which `wanted` is true, in their order.
  [[nodiscard]] std::vector<ParkedRequest> take(const std::function<bool(const ParkedRequest&)>& wanted);

  [[nodiscard]] Micros next_deadline() const;
  [[nodiscard]] size_t count() const { return requests_.size(); }

 private:
  std::multimap<Micros, ParkedRequest> requests_;  // by deadline, since a request may be parked again after later ones
  size_t bytes_ = 0;
};

}  // namespace chainring::node
