// Forwards requests of this node's clients on lock keys, and their LOCK and RING commands, to the coordinators' leader.
// A router does the same (docs/conversations.md, "Requests"; R20).
//
// This node gives each write a number, which the write keeps until it is answered or given up. So it runs once, even
// when it is sent again after a link or a leader was lost. The owner keeps the order of one client's requests: it holds
// a client until its forwarded request is answered (R10). So all requests here are of different clients, and may be
// sent in any order.
//
// Pure: replies and the time are arguments. Thread-safety: none; one owner. The receiver is not owned and outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/time.h"
#include "protocol/messages.h"
#include "session/clients.h"

namespace chainring::node {

class LockForward {
 public:
  class Receiver {
   public:
    virtual ~Receiver() = default;
    // Called once for each request that submit() took, and never from inside submit().
    virtual void lock_answered(const session::Ticket& to, std::string_view reply) = 0;
  };
  struct Submission {
    session::Ticket to;
    uint8_t db = 0;
    uint16_t flags = 0;      // of protocol::RequestFlag
    std::string_view bytes;  // one RESP request; copied
    Micros deadline = 0;     // no earlier than the deadlines of earlier requests
  };

  // Limits on all requests that wait for an answer.
  static constexpr size_t kRequestsMax = 4096;
  static constexpr size_t kRequestBytesMax = size_t{64} << 20;
  // The time between two attempts when the leader is busy or the coordinator does not lead.
  static constexpr Micros kRetryInterval = 20 * kMicrosPerMilli;
  // How long a request waits on after the leader has said that it is under way.
  static constexpr Micros kInLineFor = kMicrosPerSecond;

  explicit LockForward(Receiver& receiver) : receiver_(receiver) {}

  // Returns false, and does not take the request, when a limit is reached.
  [[nodiscard]] bool submit(const Submission& submission);
  // Appends the frames that may be sent now. REQUIRES: `out` belongs to the link that was there at the last call of
  // link_changed().
  void send(std::string& out, Micros now);
  // The link was replaced or lost. Requests that were sent on it will not be answered there, and are sent again.
  void link_changed();
  // Handles a `reply` frame. Returns false when it answers no request that was sent.
  [[nodiscard]] bool on_reply(const protocol::Reply& reply, std::string_view body, Micros now);
  // Gives up the requests whose deadline has passed.
  void tick(Micros now);
  // When tick() or send() has to be called next, if no event comes before.
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] size_t count() const { return requests_.size(); }

 private:
  struct Request {
    session::Ticket to;
    uint8_t db = 0;
    uint16_t flags = 0;
    uint64_t number = 0;  // of a write; 0 for others
    Micros deadline = 0;
    uint32_t attempt = 0;  // the attempt with which it was sent last
    Epoch term = 0;        // that it named then
    bool in_line = false;  // the leader has said so: its deadline may be later than those behind it
    bool sent = false;
    bool may_have_run = false;  // it was sent, and its outcome is not known
    std::string bytes;
  };
  using Requests = std::map<uint64_t, Request>;  // by id, which is the order of arrival

  void send_one(std::string& out, uint64_t id, Request& request);
  void requeue(uint64_t id, Request& request);
  void finish(Requests::iterator at, std::string_view reply);

  Receiver& receiver_;
  Requests requests_;
  std::set<uint64_t> waiting_;  // ids of the requests that are not sent
  std::set<uint64_t> numbers_;  // numbers of the writes that are neither answered nor given up
  uint64_t next_id_ = 1;
  uint64_t next_number_ = 1;
  uint32_t attempt_ = 0;  // grows with the first refusal of each attempt: coordinators refuse older ones (R10)
  Epoch term_ = 0;        // of the leader that answered last
  size_t bytes_ = 0;
  bool leader_unsure_ = false;  // no request was accepted since the last refusal: only one is sent, as a probe
  Micros retry_at_ = 0;         // the time of the next probe
};

}  // namespace chainring::node
