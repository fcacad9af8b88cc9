// Several Cores connected by message queues. The test decides when a queue is delivered. The disks are in memory and
// never fail.
//
// Time stands still until the test moves a server's clock. Election timeouts are the longest possible, just under 2 *
// election_us. So between election_us and that time a server no longer protects its leader, but does not campaign yet.
// Thread-safety: none.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "raft/raft.h"

namespace chainring::raft::testing {

inline constexpr Micros kHeartbeatUs = 10'000;
inline constexpr Micros kElectionUs = 100'000;

// Returns the number that the test sets; the greatest one by default.
class ScriptedRandom final : public Random {
 public:
  uint64_t next() override { return value; }
  uint64_t value = UINT64_MAX;
};

Configuration voters(std::vector<ServerId> ids, std::vector<ServerId> learners = {});
Entry entry(Term term, Index index, std::string data = {}, EntryKind kind = EntryKind::data);
// A log whose entries have these terms; the first entry is the founding configuration.
EntryLog log_of(const Configuration& configuration, const std::vector<Term>& terms);

// The results of one flush.
struct Flushed {
  Ready ready;
  std::vector<Message> messages;
  std::vector<Entry> persisted;
  std::vector<Entry> applied;
  Reads reads;
};

class CoreGroup {
 public:
  // A group founded by servers 1 .. size.
  explicit CoreGroup(size_t size, const Limits& limits = {}, Micros commit_notice_us = 0);

  Core& operator[](ServerId id) { return *servers_.at(id).core; }
  [[nodiscard]] const std::map<ServerId, std::deque<Message>>& queues() const { return queues_; }

  // Adds a server with this state on its disk, or replaces the server that has this id.
  void add(ServerId id, const HardState& hard_state, EntryLog log);
  void add_blank(ServerId id) { add(id, HardState{}, EntryLog()); }
  // Restarts the server with the state that it had flushed.
  void restart(ServerId id);
  // What a server has flushed. put_back() restarts it with that.
  struct Stored {
    HardState hard_state;
    EntryLog log;
    std::string snapshot;  // the applied data at the last snapshot, joined by commas
    std::vector<Mark> marks;
  };
  [[nodiscard]] Stored stored(ServerId id) const { return servers_.at(id); }
  void put_back(ServerId id, const Stored& earlier);
  void allow_marks();  // at all servers, also after their restarts

  // Move a server's clock: elapse() in steps of a heartbeat, stall() in one step, as after a stall.
  void elapse(ServerId id, Micros us);
  void stall(ServerId id, Micros us);
  // Moves only this server's clock by the longest election timeout. Nothing is flushed.
  void time_out(ServerId id) { elapse(id, 2 * kElectionUs); }
  // Persists and applies, then queues the messages for their receivers.
  Flushed flush(ServerId id);
  // Delivers the queue of one server, flushes it, and returns how many messages there were.
  size_t deliver(ServerId to);
  // Delivers messages until none is left. Messages for which `passes` returns false are dropped.
  void settle(const std::function<bool(const Message&)>& passes = [](const Message&) { return true; });
  // Empties a server's queue.
  std::vector<Message> take(ServerId to);
  // All election timeouts run out, this server's first, then messages are delivered. The server leads afterwards, if it
  // can.
  void elect(ServerId id);
  // Takes a snapshot at the applied index, as Replica would.
  void compact(ServerId id, Index base);

  std::map<ServerId, std::vector<std::string>> applied;  // data of each server's state machine

 private:
  struct Server : Stored {
    Micros now = 0;
    std::unique_ptr<ScriptedRandom> random = std::make_unique<ScriptedRandom>();
    std::unique_ptr<Core> core;
  };
  void fill_chunks(ServerId id, std::vector<Message>& messages);

  const Limits limits_;
  const Micros commit_notice_us_;
  bool has_marks_ = false;
  std::map<ServerId, Server> servers_;
  std::map<ServerId, std::deque<Message>> queues_;
};

}  // namespace chainring::raft::testing
