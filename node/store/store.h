// The data of a node: its database, and the replication chains of its slots.
//
// At the head of a slot, the store checks a request, whose keys the caller has resolved, and executes it. At the other
// members of the chain, it applies the records that the head sends, and it may answer reads. Everything else is the job
// of one of its components, which are listed at the end of the class. A reply goes to the ReplyReceiver that the
// request names.
//
// It uses no socket and no clock. Thread-safety: none; one owner. The Random is not owned and outlives it.
#pragma once

#include "base/log.h"
#include "base/settings/settings.h"
#include "engine/generic/key_pages.h"
#include "node/execution/known_scripts.h"
#include "node/keys/fallback_audit.h"
#include "node/keys/provisional_changes.h"
#include "node/keys/request_keys.h"
#include "node/store/defragmenter.h"
#include "node/store/eviction.h"
#include "node/store/expiry_stop.h"
#include "node/store/long_executions.h"
#include "node/store/read_hints.h"
#include "protocol/slot_figures.h"
#include "protocol/standby.h"
#include "session/client/request_batch.h"
#include "session/settings/setting_overrides.h"

namespace chainring::node {

// About what a command's ops take.
[[nodiscard]] uint64_t bytes_of(std::span<const std::string_view> args);

class Store final : private ChainObserver {
 public:
  explicit Store(Random& random, const ClusterVersion& version = kOwnVersion);
  ~Store() override;

  // See Membership::apply_table(). The first table has the seed of the database's hashes [slot-coverage].
  [[nodiscard]] Status apply_table(const ring::Table& table, MemberId self, uint64_t lease_number);
  // The time with which keys are marked when they are loaded, copied or changed by records.
  void note_key_time(Millis now) {
    key_time_ = now;
    if (database_) database_->note_time(now);
  }
  // Call it at the start and whenever the settings have changed. It warns if maxmemory exceeds the cgroup's limit.
  void apply_settings(const Settings& settings, const session::SettingOverrides& overrides, Log& log);
  // This node's own value of evict-only, whatever the cluster has [kept-agreed].
  [[nodiscard]] const std::string& own_evict_only() const { return own_evict_only_; }
  // The error for the writes of this request; empty if it may write [standby-state].
  [[nodiscard]] std::string_view write_refusal(const RequestContext& requested) const {
    return protocol::write_refusal(memory.is_standby(), requested.is_follower);
  }

  // Loads what the requests of one batch are going to touch, and sets their slots and hashes.
  void look_ahead_at(std::span<session::ParsedRequest> requests) const;
  // Whether execute() runs the command.
  [[nodiscard]] static bool executes(protocol::CommandId id);
  // The caller keeps it, and resolves each try of a request with it. It must not outlive the store. REQUIRES for the
  // functions below that take `keys`: they were resolved for that request, and no other request has run since.
  [[nodiscard]] RequestKeys make_request_keys() { return RequestKeys(database_, rules_, arrivals); }
  // Whether the request has to wait for locked keys: then it is in line, and this is its ticket (TransactionLocks). Ask
  // before execute(), unless the request has waited and may go.
  [[nodiscard]] std::optional<uint64_t> line_up(const Execution& execution, const RequestKeys& keys);
  [[nodiscard]] std::optional<uint64_t> line_up(const protocol::Transaction& transaction,
                                                const RequestContext& requested, const RequestKeys& keys);
  // Whether the request with this ticket can use its keys when it is executed at the wall time `now`.
  [[nodiscard]] bool may_go(Slot slot, uint64_t ticket, Millis now);

  enum class Outcome : uint8_t {
    taken,       // it has run, is suspended, or is refused with an error
    not_served,  // a key is in another slot, or a change of the placement rules holds it back (MovedKeysGate)
    arriving,    // it has to wait for keys, which are wanted now (ArrivingKeys)
  };

  // Runs the command. Its reply is sent now, or when the records that it depends on are committed. What takes long may
  // be suspended: then the slot is busy. REQUIRES: chains().heads(slot, 0), it is not busy, the arity fits,
  // executes(command).
  [[nodiscard]] Outcome execute(const Execution& execution, RequestKeys& keys);

  // Runs all commands of a transaction, with no other command in between and as one record [one-record]. When a watched
  // key may have changed, it runs none of them and the reply is null. A key in another slot is `not_served` only if the
  // sender can route the transaction again. Other senders get an error. It may be suspended as well. REQUIRES:
  // chains().heads(slot, 0), and it is not busy.
  [[nodiscard]] Outcome execute(const protocol::Transaction& transaction, const RequestContext& requested,
                                RequestKeys& keys);

  // See BlockingCommands::wait_again(). `at` is where its keys are by now. The client is woken unless that is `here`.
  void wait_again(const Execution& execution, RequestKeys::At at);

  // Answers a read at a member that is not the head, under its lease (CRAQ; Terrace and Freedman, 2009). When it reads
  // an uncommitted value, the reply waits until the value is committed. Returns false, and does nothing, when a key has
  // expired by this member's clock or will within `margin`: only the head decides about expiry [head-expires].
  // It may be suspended as well, and is undone when a record comes for the slot. REQUIRES: chains().view(slot).active,
  // it is not busy, the arity fits, Database::runs(command), the command only reads, and keys.resolve_at_member() has
  // returned true.
  [[nodiscard]] bool read(const Execution& execution, RequestKeys& keys, Millis margin);
  [[nodiscard]] uint64_t member_reads() const { return member_reads_; }  // that it has answered without being the head
  void count_member_read() { ++member_reads_; }

  // The number of keys that one cluster-wide command may walk over in a turn. It takes some milliseconds [short-turns].
  static constexpr size_t kKeysPerSlice = engine::kKeysPerPage;
  // The first of `slots` that the command may cover in one turn; all of them unless it walks over keys. REQUIRES: there
  // is a database().
  [[nodiscard]] std::vector<protocol::SlotRange> slice(std::vector<protocol::SlotRange> slots,
                                                       protocol::CommandId command, uint8_t db) const;
  // Runs a cluster-wide command over the given slots. Its reply is sent when all present records of the slots
  // that it has looked at are committed. REQUIRES: this node heads all of them.
  void execute_over(std::vector<protocol::SlotRange> slots, const Execution& execution);
  // For ExecContext::time_of_key: a walk at `now` does not see the locked keys of others expire [key-isolation].
  // `walker` is the transaction that walks, or nullptr. It is not owned and must outlive the result.
  [[nodiscard]] std::function<Millis(std::string_view)> time_of_keys(Millis now,
                                                                     const protocol::TransactionId* walker) const;
  [[nodiscard]] engine::ExecContext context_for(const RequestContext& requested) const;

  // Removes expired keys from slots that this node heads, by records [head-expires]. Returns their number.
  size_t expire(std::span<const protocol::SlotRange> headed, Millis now, size_t keys_max);
  // Whether expiry has stopped by `now`, and all that had expired before is removed from the slot
  // [import-holds-expiry]. The removals may not be committed yet. REQUIRES: chains().heads(slot, 0), it is not busy.
  [[nodiscard]] bool is_purged(Slot slot, Millis now) const;

  // What each slot holds and costs: those that this node heads, or all that it serves.
  enum class Shown : uint8_t { headed, served };
  [[nodiscard]] std::vector<protocol::SlotFigures> slot_figures(Shown shown) const;
  [[nodiscard]] uint64_t count_keys(std::span<const protocol::SlotRange> slots) const;  // of all databases
  [[nodiscard]] bool has_keys() const { return database_ != nullptr && database_->counts().keys > 0; }
  // All keys, less those that have come or gone by the records and copies of other members. So it changes only as the
  // number of keys in the headed slots does, unless files are loaded. It may wrap around. REQUIRES: database().
  [[nodiscard]] uint64_t keys_by_own_writes() const { return database_->counts().keys - keys_by_others_; }
  // The memory of scripts that run, and of changes that may still be undone.
  [[nodiscard]] uint64_t open_bytes() const;

  [[nodiscard]] engine::Database* database() { return database_.get(); }  // nullptr before the first table
  [[nodiscard]] const engine::Database* database() const { return database_.get(); }
  [[nodiscard]] uint64_t combined_nanos() const;  // see engine::KeyStore; it begins at 0 with each database
  [[nodiscard]] const KeyRules& rules() const { return rules_; }
  [[nodiscard]] Chains& chains() { return chains_; }
  [[nodiscard]] const Chains& chains() const { return chains_; }
  [[nodiscard]] TransactionLocks& locks() { return locks_; }
  [[nodiscard]] const TransactionLocks& locks() const { return locks_; }

 private:
  Status apply(Slot slot, std::string_view ops) override;
  void look_ahead(std::span<const engine::KeyPlace> keys) const override { database_->look_ahead(keys); }

  [[nodiscard]] std::string_view unstaged() const override { return database_->unstaged(); }
  void committed(Slot slot, Sequence sequence) override { committer.outbox().committed(slot, sequence); }
  [[nodiscard]] Status add_dictionary(MemberId source, std::string_view content) override;
  void dropped(Slot slot, bool outlived) override;
  void left(Slot slot, bool outlived) override;
  [[nodiscard]] bool may_copy(Slot slot) const override {
    return !busy.contains(slot) && provisional->large({slot, slot}).empty();
  }
  uint32_t copy_out(Slot slot, engine::CopyCursor& cursor, size_t bytes_max, std::string& ops) override;
  void copy_ops(Slot slot, engine::CopyCursor& cursor, std::string_view record_ops, std::string& out) override;

  void look_ahead_at_elements(std::span<const session::ParsedRequest> requests) const;

  [[nodiscard]] bool is_misplaced(const KeyWaiters::Wish& wish) const;

  // Ends the try of a request whose keys are not `here`.
  [[nodiscard]] Outcome turn_away(const RequestContext& requested, RequestKeys::At at);
  // The error when a transaction whose keys are `here` cannot be executed; else empty.
  [[nodiscard]] std::string refusal(const protocol::Transaction& transaction, const RequestContext& requested,
                                    const RequestKeys& keys);
  [[nodiscard]] std::optional<uint64_t> line_up(const RequestContext& requested, TransactionLocks::Use use,
                                                DatabaseSet databases);  // for awaited_
  // Whether the command's ops fit a record.
  [[nodiscard]] bool fits_record(const Execution& execution, const RequestKeys& keys) const;
  // Whether it may look at so many elements that it gets a stack of its own.
  [[nodiscard]] bool may_take_long(const Execution& execution, const RequestKeys& keys) const;
  [[nodiscard]] bool reads_small_value(const Execution& execution, const RequestKeys& keys) const;
  // Whether a blocking command may take elements now. If not, it is answered, or has come early.
  [[nodiscard]] bool has_turn(const Execution& execution, const RequestKeys& keys);
  void run(const Execution& execution, RequestKeys& keys);  // after all checks
  // Returns whether the reply has left. Else it is in reply_, and the ops are in ops_.
  [[nodiscard]] bool run_and_reply(const Execution& execution, const RequestKeys& keys,
                                   const engine::ExecContext& context);
  // The rest of that, for a reply with lent strings. Its outline is in `out`, or else in reply_, from `begin` on.
  // Returns whether the request has been sent back. `out`, if there is one, has its reply from `begin` on.
  [[nodiscard]] bool declines(const RequestContext& requested, size_t bytes, std::string* out = nullptr,
                              size_t begin = 0);
  [[nodiscard]] bool reply_split(const Execution& execution, const RequestKeys& keys, std::string* out, size_t begin);
  void watch(const Execution& execution, const RequestKeys& keys);
  // Removes those of these keys that have expired. A watch version also notices the expiry of a key that stays.
  void expire_watched(Slot slot, std::span<const uint64_t> key_hashes, Millis now);

  Random& random_;
  const ClusterVersion& version_;
  std::unique_ptr<engine::Database> database_;
  engine::EncodingLimits encoding_limits_;
  KeyRules rules_;
  Chains chains_;
  TransactionLocks locks_;
  size_t replicas_ = 0;  // see ScriptKeys::Surroundings
  Millis key_time_ = 0;
  uint64_t member_reads_ = 0;
  uint64_t keys_by_others_ = 0;
  std::string own_evict_only_;
  int64_t warned_maxmemory_ = -1;  // the value of the last warning
  // Scratch memory.
  std::string reply_;
  protocol::LentStrings lent_;
  engine::Ops ops_;
  std::vector<uint64_t> awaited_;  // the keys for which a request lines up; empty for the whole slot

 public:
  // The components. Each uses only those before it.
  KnownScripts scripts;
  BusySlots busy;
  SlotStatistics statistics;
  // The work of the last requests that their size does not show, in bytes. Their link takes it [fan-out-yields].
  size_t unseen_cost = 0;
  uint8_t direct_use = 0;  // the protocol::NodeTrait bits that say what direct clients have done so far
  ExpiryStop expiry_stop;
  Watches watches{database_, chains_, rules_};
  BlockingCommands blocking{database_};
  ArrivingKeys arrivals{database_, chains_, locks_, busy, rules_};
  FallbackAudit fallback_audit;
  std::optional<ProvisionalChanges> provisional;  // once there is a database()
  std::unique_ptr<Usage> usage;                   // the same
  Committer committer{database_, chains_, watches, blocking};
  PreparedWrites prepared{database_, chains_, locks_, committer};
  MemoryLimit memory{database_, chains_, committer};
  Eviction eviction{database_, chains_, locks_, busy, committer, memory, random_};
  ReadHints read_hints{database_, chains_, usage};
  Defragmenter defragmenter{database_, locks_, busy};
  LongExecutions executions{{database_, scripts.catalogue(), rules_, locks_, replicas_, arrivals},
                            chains_,
                            busy,
                            statistics,
                            committer,
                            prepared,
                            memory};
};

[[gnu::always_inline]] inline engine::ExecContext Store::context_for(const RequestContext& requested) const {
  engine::ExecContext context;
  context.now = chains_.execution_time(requested.slot, requested.now);
  context.expiry_stops_at = expiry_stop.at();
  context.random = &random_;
  context.db = requested.db;
  context.slot = requested.slot;
  context.no_touch = requested.no_touch;
  context.audience = committer.audience();
  context.events = context.audience == nullptr ? 0 : context.audience->events();
  return context;
}

}  // namespace chainring::node
