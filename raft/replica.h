// One server of a Raft group. It connects the Raft core (raft/raft.h), which does no I/O, to the log on disk
// (raft/storage/log_store.h) and to a state machine. The coordinator and the Raft simulation both use it.
//
// A Replica never blocks on a sync. The Disk writes the log on one background thread, and snapshots on another
// [sync-beside]. A Replica has no clock and no network either. Its owner passes the time to tick(), delivers incoming
// messages to step(), and sends the messages that take_messages() returns.
//
// **[snapshot-pieces]** A snapshot holds the state as of the entry at which it began. The server produces one chunk in
// each turn, but none while 8 MiB wait for the disk, and keeps applying later entries meanwhile. The snapshot replaces
// the older entries on disk only when it is synced. One is also due when the applied entries fill half of the log file.
// A leader that is sending a snapshot delays the next one, which would restart the transfer, unless its log is full and
// cannot grow.
//
// **[writes-await-space]** A write that fails for lack of space is repeated four times a second, with all its bytes. To
// Raft, that is a slow disk. A coordinator that cannot write at its start takes no part in the group until it can. A
// change of the file `identity` is saved when there is space, because the log has the same facts.
//
// Thread-safety: none; one owner.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/result.h"
#include "base/time.h"
#include "base/world/background_disk.h"
#include "raft/limits.h"
#include "raft/message.h"
#include "raft/types.h"

namespace chainring::raft {

class Core;

// The replicated state. apply() and restore() see the same sequence on every server. Replica::flush() makes all calls,
// except that Replica::open() may call restore() once. propose(), read() and step() never call the machine. The machine
// may propose and read within a call. That takes effect with the next flush(), and next_tick() asks for one.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  virtual void apply(const Entry& entry) = 0;  // data entries only, once each, in order of index
  // Begins a snapshot of the state as it is now. Later entries are applied while it is written [snapshot-pieces].
  virtual void begin_snapshot() = 0;
  // Appends its next piece, which takes a millisecond or two. An abandoned snapshot is begun again.
  enum class Piece : uint8_t { more, last, abandoned };
  [[nodiscard]] virtual Piece continue_snapshot(std::string& out) = 0;
  // About the size that a snapshot would have now. Every flush asks for it.
  [[nodiscard]] virtual uint64_t snapshot_bytes() const { return 0; }
  // It ends a snapshot that was begun.
  [[nodiscard]] virtual Status restore(std::string_view snapshot) = 0;
  // The read with this context may be answered from the current state (6.4, read-index).
  virtual void read_ready(uint64_t context) = 0;
  // The read with this context was lost with the leadership. Ask the new leader again.
  virtual void read_failed(uint64_t context) = 0;
  // Called on every change of role, term or known leader. `leading` becomes true only when the no-op of the new term is
  // committed and applied. The state then has everything that earlier leaders committed.
  virtual void leadership(bool leading, Term term, ServerId leader) = 0;
};

struct ReplicaOptions {
  ServerId id = kNobody;
  Micros heartbeat_us = 0;
  Micros election_us = 0;       // timeouts are drawn from [election_us, 2 * election_us)
  Micros commit_notice_us = 0;  // as in CoreOptions
  // A snapshot is due whenever this many entries are applied. 0: only when the entries take too many bytes.
  uint64_t snapshot_entries = 0;
  Limits limits = {};
  uint64_t segment_bytes = kSegmentBytesDefault;
  uint64_t reserved_unit_bytes = kReservedUnitBytesDefault;
};

// What the owner has to know to keep the state within the disk [owned-space].
struct DiskSpace {
  bool is_full = false;  // the server cannot count on more space than it owns
  // StateMachine::snapshot_bytes() should not grow beyond this. There is no limit where none would help: the server
  // owns no space, or cannot write at all.
  uint64_t state_bytes_max = UINT64_MAX;
};

// Three ways to one directory. None is owned, and all outlive the Replica. When a job of one of the two threads is
// done, the owner has to ask next_tick() again.
struct ReplicaDisks {
  Disk& directory;  // for reads, and for the founding
  BackgroundDisk& log;
  BackgroundDisk& snapshots;
};

class Replica {
 public:
  // Reads the disk. A torn tail of the log is cut off; other damage is ErrorCode::corrupt.
  // Ownership: random and machine are not owned and outlive the Replica.
  [[nodiscard]] static Result<std::unique_ptr<Replica>> open(const ReplicaOptions& options, ReplicaDisks disks,
                                                             Random& random, StateMachine& machine, Micros now);
  ~Replica();

  // Whether the disk holds a group already. Before that only found() and join_blank() may be called.
  [[nodiscard]] bool founded() const;
  // Writes the first configuration durably. It must be the same on every founding server [cluster-identity].
  [[nodiscard]] Status found(const Configuration& configuration, Micros now);
  // Starts a server that joins an existing group later. It begins without a log, and the leader's log decides its role.
  [[nodiscard]] Status join_blank(Micros now);

  // From now on the server reserves disk space and moves its log there [owned-space]. Releases up to 0.5.0 cannot open
  // the directory afterwards.
  void allow_reserved_log();
  [[nodiscard]] DiskSpace disk_space() const;
  // From now on the server sends and stores marks, and has doubts [rollback-noticed]. REQUIRES: founded(), and the
  // messages are encoded in wire version 36 or later.
  void allow_marks();

  // A snapshot is due when the applied entries have so many bytes, or kLogBytesMax if that is less [state-fits].
  void limit_log(uint64_t bytes);
  // Whether the log has five times that size, and a snapshot is under way that will shorten it. A follower then takes
  // no entries, and a leader's owner should propose no large ones.
  [[nodiscard]] bool is_log_full() const;

  // Sets the time for all calls of a turn: call it first.
  void tick(Micros now);
  [[nodiscard]] Micros next_tick() const;  // when tick() is to be called next

  void step(const Message& message);  // from a peer; messages to other servers and outdated ones are ignored

  // Leader only: ErrorCode::unavailable on other servers, resource_exhausted when too much is in flight. apply() gets
  // the entry with the returned index. A proposal can still be lost with the leadership; then its outcome is unknown. A
  // change of the group is one step (raft/configuration.h). It is ErrorCode::unavailable while the last change is not
  // committed, and when the server to promote, or a majority of the new voters, does not answer or lacks much of the
  // log.
  [[nodiscard]] Result<Index> propose(std::string data);
  [[nodiscard]] Result<Index> propose_configuration(const Configuration& configuration);
  // Leader only: confirms that no other server leads, by a quorum round begun after this call (6.4), then calls
  // read_ready().
  [[nodiscard]] Status read(uint64_t context);
  [[nodiscard]] Status transfer_leadership(ServerId to);

  // Hands all changes to the disk as one batch unless one is in flight (group commit), applies committed entries, and
  // collects messages for take_messages(). Called once at the end of each turn. An error is a failed disk: the process
  // must end [cluster-identity]. A lack of space is no error: the write waits, and is tried again.
  [[nodiscard]] Status flush();
  // Returns the messages to send now, and forgets them. They may be lost, duplicated and reordered.
  [[nodiscard]] std::vector<Message> take_messages();

  [[nodiscard]] bool leading() const;  // as last reported by StateMachine::leadership()
  [[nodiscard]] Term term() const;
  [[nodiscard]] ServerId leader() const;
  [[nodiscard]] Index applied() const;
  [[nodiscard]] Index committed() const;
  [[nodiscard]] const Configuration& configuration() const;

  // The heartbeat note: a number that heartbeats carry [lock-time], used as the time of the lock keyspace. It grows
  // while one server leads, and is kept in memory only. A later leader's note replaces an earlier leader's, even a
  // greater one. A newly elected leader knows a note at least as great as any that quorum_note() has returned, unless
  // servers have restarted since.
  void set_heartbeat_note(int64_t note);         // leader only, ignored elsewhere; a smaller one is ignored
  [[nodiscard]] int64_t heartbeat_note() const;  // the greatest note set here or received in a message
  [[nodiscard]] int64_t quorum_note() const;     // leader only (0 elsewhere): known to a majority of the voters

  // For checkers and status pages; nullptr before the group is founded.
  [[nodiscard]] const Core* core() const;

 private:
  struct State;
  explicit Replica(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace chainring::raft
