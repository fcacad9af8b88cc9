// The state machine that the coordinators replicate with Raft. It holds the ring, the locks, the scripts, the users and
// the shared settings. Only applying a log entry changes it, and the same entries produce the same state at every
// coordinator [deterministic-apply]. It therefore uses no clock, no randomness and no I/O.
//
// The replies to applied requests are stored for retries.
//
// **[digest-without-texts]** Coordinators compare a digest of the outcomes of their entries. It has only the code of an
// error, so a release may reword the rest. The digests of releases before 0.3.0 are not compared. Any other change of
// an outcome has to depend on the version of its entry.
//
// Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "coordinator/locks/deduplication_table.h"
#include "coordinator/locks/lock_space.h"
#include "coordinator/state/crash_list.h"
#include "coordinator/state/entries.h"
#include "coordinator/state/entries/cluster_entries.h"
#include "coordinator/state/entries/lock_entries.h"
#include "coordinator/state/entries/ring_entries.h"
#include "coordinator/state/entries/shared_entries.h"
#include "coordinator/state/expiry_hold.h"
#include "coordinator/state/ring_state.h"
#include "coordinator/state/script_space.h"
#include "coordinator/state/shared_settings.h"
#include "coordinator/state/user_book.h"
#include "raft/checksum.h"
#include "raft/replica.h"

namespace chainring::coordinator {

inline constexpr uint64_t kDigestEvery = 1024;  // entries between the digests that members compare

// The outcome of a lock command or of an operator's request.
struct RequestOutcome {
  bool expired = false;  // it did not run now: its sender acknowledged the answer before, or it may have run and been
                         // forgotten [run-once]
  LockReply reply;
};

struct Applied {
  bool table_changed = false;
  std::optional<AppliedBatch> locks;
  std::optional<RequestOutcome> lock;  // of an entry of a released program
  std::optional<RequestOutcome> ring_request;
  std::optional<RequestOutcome> shared;  // what all processes share; without a reply when it only reads
  std::optional<RulesOutcomeEntry> rules_outcome;
  std::optional<bool> part_kept;  // of a LockPartEntry
};

// The digest of all outcomes up to and including the entry at `index`.
struct DigestMark {
  uint64_t index = 0;
  uint64_t digest = 0;
  void fields(auto& a) { a(index, digest); }
  friend bool operator==(const DigestMark&, const DigestMark&) = default;
};

class State {
 public:
  // `newest` is the last wire version that this program speaks.
  explicit State(WireVersion newest = kWireVersion) : newest_version_(newest) {}

  // Applies an entry. Each entry comes once, by ascending index. An error means that this program does not know the
  // entry, or that the digest differs from the leader's. The state is then unreliable and the process must end.
  [[nodiscard]] Result<Applied> apply(uint64_t index, std::string_view entry);

  // The cluster version [cluster-version]. Below kFirstClusterVersion, no leader has chosen one yet.
  [[nodiscard]] WireVersion wire_version() const { return wire_version_; }
  [[nodiscard]] const RingState& ring() const { return ring_; }
  [[nodiscard]] const LockSpace& locks() const { return locks_; }
  // For the leader, which rolls back what it changes.
  [[nodiscard]] LockSpace& locks() { return locks_; }
  // The greatest lock time that the log has [lock-time].
  [[nodiscard]] Millis lock_time() const { return std::max({locks_.time(), quarantine_time_, expiry_hold_.time()}); }
  [[nodiscard]] const ScriptSpace& scripts() const { return scripts_; }
  [[nodiscard]] const SharedSettings& shared_settings() const { return shared_settings_; }
  [[nodiscard]] const UserBook& users() const { return users_; }
  [[nodiscard]] uint64_t users_revision() const { return ring_.founded() ? users_.revision(ring_.generation()) : 0; }
  [[nodiscard]] protocol::UserList user_list() const { return users_.list(ring_.generation()); }
  [[nodiscard]] const CrashList& crashes() const { return crashes_; }
  [[nodiscard]] const ExpiryHold& expiry_hold() const { return expiry_hold_; }
  [[nodiscard]] const BackupEntry& last_backup() const { return last_backup_; }
  // Grows when something changes that all processes have to know of: what was loaded is taken back, or they get other
  // settings or users. Never 0.
  [[nodiscard]] uint64_t shared_revision() const {
    return scripts_.revision() + shared_settings_.revision() + crashes_.revision() + expiry_hold_.revision() +
           users_.changes();
  }
  // Whether the whole cluster has been restarted since the last CLIENT PAUSE [pause-ends-at-restart]: a node with a
  // place in the ring runs, every such node has registered since then, and no running node holds a slot yet.
  [[nodiscard]] bool restarted_since_pause() const;
  [[nodiscard]] const DeduplicationTable& answers() const { return answers_; }
  // The answer that this write got the first time; nullopt when it has not run before [run-once].
  [[nodiscard]] std::optional<RequestOutcome> answered_before(const RequestTag& tag) const;

  // The newest mark. A mark is made about every kDigestEvery entries.
  [[nodiscard]] const DigestMark& digest_mark() const { return mark_; }
  [[nodiscard]] uint64_t digest() const { return digest_; }

  // Complete: a state restored from a snapshot answers every later entry like the state that made it.
  [[nodiscard]] std::string snapshot() const;
  // The same in pieces, as raft::StateMachine describes it.
  void begin_snapshot();
  [[nodiscard]] raft::StateMachine::Piece continue_snapshot(std::string& out);
  // About the size that locks, answers, scripts and users have in a snapshot. The ring is always short.
  [[nodiscard]] uint64_t snapshot_bytes() const {
    return locks_.snapshot_bytes() + answers_.snapshot_bytes() + scripts_.bytes() + users_.bytes();
  }
  // About the memory that they take on a host, with the copies in a snapshot and at a node and a router [state-fits].
  // It is not replicated: it may differ between coordinators. Answers count for half of the `limit` at most, because no
  // client can remove those of a router that is gone.
  [[nodiscard]] uint64_t memory_bytes(uint64_t limit = UINT64_MAX) const {
    return locks_.memory_bytes() + std::min(answers_.memory_bytes(), limit / 2) + scripts_.memory_bytes() +
           users_.memory_bytes();
  }
  // After an error the state is unreliable, and the process must end.
  [[nodiscard]] Status restore(std::string_view snapshot);

 private:
  // What is left of a snapshot in pieces, beside the locks.
  struct SnapshotInProgress {
    std::string head;
    std::string tail;
    raft::RunningChecksum checksum;
  };

  void write_head(VersionedWriter& out) const;  // what stands before the locks in a snapshot,
  void write_tail(VersionedWriter& out) const;  // and after them

  // These return false when the entry cannot be. The first one takes the entries of the ring.
  template <class E>
  bool run(uint64_t index, const E& entry, Applied& applied);
  bool run(uint64_t index, const LockBatchEntry& entry, Applied& applied);
  bool run(uint64_t index, const LockCommandEntry& entry, Applied& applied);
  bool run(uint64_t index, const LockTransactionEntry& entry, Applied& applied);
  bool run(uint64_t index, const LockChangesEntry& entry, Applied& applied);
  bool run(uint64_t index, const LockPartEntry& entry, Applied& applied);
  bool run(uint64_t index, const LockOutcomeEntry& entry, Applied& applied);
  bool run(uint64_t index, const LockTimeEntry& entry, Applied& applied);
  bool run(uint64_t index, const RulesEntry& entry, Applied& applied);
  bool run(uint64_t index, const RulesOutcomeEntry& entry, Applied& applied);
  bool run(uint64_t index, const ScriptsEntry& entry, Applied& applied);
  bool run(uint64_t index, const SharedEntry& entry, Applied& applied);
  bool run(uint64_t index, const FoundWithRulesEntry& entry, Applied& applied);
  bool run(uint64_t index, const RecoverWithUsersEntry& entry, Applied& applied);
  bool run(uint64_t index, const RecoverWithSharedEntry& entry, Applied& applied);
  bool run(uint64_t index, const UsersEntry& entry, Applied& applied);
  bool run(uint64_t index, const QuarantineEntry& entry, Applied& applied);
  bool run(uint64_t index, const ExpiryHoldEntry& entry, Applied& applied);
  bool run(uint64_t index, const BackupEntry& entry, Applied& applied);
  bool run(uint64_t index, const VersionEntry& entry, Applied& applied);
  bool run(uint64_t index, const RaiseTokensEntry& entry, Applied& applied);
  template <class Run>
  [[nodiscard]] RequestOutcome answer_once(uint64_t index, const RequestTag& tag, Run&& execute);
  // For an entry of a released program: stores the answers that it carries, and calls `execute` unless the request has
  // run before [run-once]. `execute` returns no reply when it has done nothing.
  template <class E, class Run>
  [[nodiscard]] RequestOutcome run_once(uint64_t index, const E& entry, Run&& execute);
  [[nodiscard]] Status compare_digest(ByteReader& reader) const;
  void update_digest(uint64_t index, const Applied& applied);

  [[nodiscard]] bool can_read(uint8_t version) const {
    return version >= kOldestEntryVersion && version <= newest_version_;
  }

  WireVersion newest_version_;
  uint8_t wire_version_ = kOldestEntryVersion;
  RingState ring_;
  LockSpace locks_;
  ScriptSpace scripts_;
  SharedSettings shared_settings_;
  MemberId last_member_at_pause_ = kNoMember;  // the newest member when the last CLIENT PAUSE was applied
  UserBook users_;
  CrashList crashes_;
  ExpiryHold expiry_hold_;
  BackupEntry last_backup_;
  DeduplicationTable answers_;
  uint64_t digest_ = 0;
  DigestMark mark_;
  Millis quarantine_time_ = 0;  // of the last QuarantineEntry
  std::optional<SnapshotInProgress> snapshot_;
};

}  // namespace chainring::coordinator
