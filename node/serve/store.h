// The database of a node, its chains and the replies that wait. It executes commands at the head, applies records at
// the other members, and sends replies when the records that they depend on are committed.
//
// Pure: no network, no clock. Thread-safety: none; one owner. The sink and the random source outlive it.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/settings/keyspace_events.h"
#include "engine/audience.h"
#include "engine/database.h"
#include "engine/value.h"
#include "node/chain/chain.h"
#include "node/chain/copy_room.h"
#include "node/serve/execution.h"
#include "node/serve/key_observer.h"
#include "node/serve/key_waiters.h"
#include "node/serve/outbox.h"
#include "node/serve/own_room.h"
#include "node/serve/resumable_execution.h"
#include "node/serve/slot_uses.h"
#include "node/serve/watched_keys.h"
#include "node/transaction/provisional_changes.h"
#include "node/transaction/slot_notes.h"
#include "node/transaction/transaction_locks.h"
#include "protocol/command/command.h"
#include "protocol/placement_rules.h"
#include "protocol/reply.h"
#include "protocol/slot_figures.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/transaction.h"
#include "ring/table.h"
#include "session/client/request_batch.h"

namespace chainring::node {

// A script or transaction that counts against maxmemory-transactions.
struct MemoryHolder {
  Micros since = 0;
  // Undoes it. Without an error for its client it begins again later.
  std::function<void(std::string_view error)> give_up;
};

// Whether the slot has this epoch by the table, and no other one is intended.
[[nodiscard]] inline bool is_settled(const ring::Table& table, Slot slot, Epoch epoch) {
  return table.has_ranges() && table.range(slot).epoch == epoch && table.range(slot).next_epoch == 0 &&
         !table.range(slot).chain.empty();
}

// Where a store sends its replies, and what else its owner hears.
class StoreSink : public Outbox::Sink {
 public:
  // An execution that was suspended has ended. Its reply comes by release(), now or later, unless undone() comes.
  virtual void resumed(Slot slot, const Destination& to) = 0;
  // An execution has left nothing behind, and gets no reply: the request may be executed again. `wanted`: in this slot,
  // whose keys it uses; kNoSlot: as a transaction over several slots.
  virtual void undone(Slot slot, const Destination& to, std::optional<Slot> wanted) = 0;
};

class Store final : private ChainObserver {
 public:
  Store(StoreSink& sink, Random& random);
  ~Store() override;

  // See Chains::apply_table(). The first table has the seed of the database's hashes [slot-coverage].
  [[nodiscard]] Status apply_table(const ring::Table& table, MemberId self, uint64_t lease_number);

  // Checks whether a numbered write has run before. The caller executes it only when the result is `fresh`. When the
  // result is `known`, this call has answered it.
  [[nodiscard]] SenderLog::Verdict answer_retry(Slot slot, Incarnation sender, uint64_t number, SenderLog::Sent sent,
                                                const Destination& to);

  // Loads what the requests of one batch are going to touch, and sets their slots and hashes.
  void look_ahead_at(std::span<session::ParsedRequest> requests) const;

  // Whether execute() runs the command.
  [[nodiscard]] static bool runs(protocol::CommandId id);

  // Runs the command. Its reply goes to the sink now, or when the records that it depends on are committed. Returns
  // false, and does nothing, when the placement rules put one of its keys into another slot, or when a change of the
  // rules that is under way would move one: such a key is not served by any node meanwhile. What takes long may be
  // suspended: then the slot is_busy(). REQUIRES: chains().heads(slot, 0), !is_busy(slot), the arity fits,
  // runs(command).
  [[nodiscard]] bool execute(const Execution& execution);

  // Runs all commands of a transaction, with no other command in between and as one record [one-record]. When a watched
  // key may have changed, it runs none of them and the reply is null. Returns false while a change of the placement
  // rules would move a key. A key in another slot is answered by an error. It may be suspended as well. REQUIRES:
  // chains().heads(slot, 0), !is_busy(slot).
  [[nodiscard]] bool execute(const protocol::Transaction& transaction, const RequestContext& requested);

  // Answers a read at a member that is not the head, under its lease (CRAQ; Terrace and Freedman, 2009). When it reads
  // an uncommitted value, the reply waits until the value is committed. Returns false, and does nothing, when a key has
  // expired by this member's clock or will within `margin`: only the head decides about expiry [head-expires]. The same
  // when a key is not served here, as for execute(). It may be suspended as well, and is undone when a record comes for
  // the slot. REQUIRES: chains().view(slot).active, !is_busy(slot), the arity fits, Database::runs(command), and the
  // command only reads.
  [[nodiscard]] bool read(const Execution& execution, Millis margin);

  // ---- transactions over several slots (store_parts.cc) ------------------------------------------------------------

  [[nodiscard]] TransactionLocks& locks() { return locks_; }
  [[nodiscard]] const TransactionLocks& locks() const { return locks_; }
  // What the slots of this member have decided, and not all slots concerned have carried out yet.
  [[nodiscard]] const std::map<Slot, std::vector<Decision>>& decisions() const { return decisions_; }
  // Whether more than `memory_max` (0: no limit) is in use.
  [[nodiscard]] bool is_full(uint64_t memory_max) const { return memory_max != 0 && memory_bytes() > memory_max; }
  // Whether commands that need memory are refused at present, under a policy that gives up nothing.
  [[nodiscard]] bool refuses_growth(Slot slot, uint64_t memory_max) const;
  // The same about all slots of this node, for routers.
  [[nodiscard]] protocol::MemoryState memory_state(uint64_t memory_max) const;
  // The slot of a mark that WATCH gave out (protocol/wire/transaction.h); nullopt when it is malformed.
  [[nodiscard]] static std::optional<Slot> slot_of_mark(std::string_view mark);

  // Whether the request has to wait for locked keys: then it is in line, and this is its ticket (TransactionLocks). Ask
  // before execute(), unless the request has waited and may go.
  [[nodiscard]] std::optional<uint64_t> line_up(const Execution& execution);
  [[nodiscard]] std::optional<uint64_t> line_up(const protocol::Transaction& transaction,
                                                const RequestContext& requested);

  // For steps. REQUIRES for all of these: chains().heads(slot, 0).
  [[nodiscard]] ProvisionalChanges& provisional() { return *provisional_; }  // REQUIRES: there is a database()
  // The slot is_busy() between the two.
  void begin_step(Slot slot);
  void end_step(Slot slot, bool was_suspended);
  [[nodiscard]] engine::ExecContext context_for(const RequestContext& requested) const;
  // Whether a command that needs memory may run. Under a policy of eviction, room is made first.
  [[nodiscard]] bool admits_growth(const RequestContext& requested, std::span<const std::string_view> args);
  // Whether the keys of all marks are unchanged since the marks were made.
  [[nodiscard]] bool unchanged(Slot slot, const std::vector<std::string>& marks, Millis now) const;
  static void add_watched_keys(const std::vector<std::string>& marks, std::vector<uint64_t>& hashes);
  // Removes expired keys of the slot. Returns false when there were too many to remove them all.
  bool expire_slot(Slot slot, Millis now);

  // Whether these ops are too much for one record, and the bytes of a piece then [short-records].
  [[nodiscard]] bool needs_pieces(std::span<const std::string> ops) const;
  [[nodiscard]] size_t piece_bytes() const { return piece_bytes_; }
  void set_piece_bytes(size_t bytes) { piece_bytes_ = bytes; }
  // Whether the node has its lease: work that goes on over many turns makes no record without it.
  [[nodiscard]] bool is_leased() const { return leased_; }
  void set_leased(bool leased) { leased_ = leased; }
  // Whether an execution of one slot notes its change under this id at present.
  [[nodiscard]] bool is_noting(const protocol::TransactionId& id) const;

  // Applies these ops and makes a record of them. REQUIRES: they fit the present state.
  Sequence change(Slot slot, Millis now, std::string_view ops);
  // Up to this wall time keys of the slot may have expired, so nothing can be judged by an earlier one.
  [[nodiscard]] Millis expired_by(Slot slot);
  void note_expiry(Slot slot, Millis now);
  // Commits a transaction, by one record with the decision, home's own ops and the reply [decision-record, run-once].
  void decide(const RequestContext& requested, const Decision& decision, std::string_view ops, std::string reply);
  // The slots in which that has happened since the last call.
  [[nodiscard]] std::vector<Slot> take_decided() { return std::exchange(decided_, {}); }
  [[nodiscard]] bool any_decided() const { return !decided_.empty(); }
  // Answers a request that has changed nothing, when the record `needs` is committed.
  void answer(const RequestContext& requested, Sequence needs, std::string reply);
  // The same for a message to a peer.
  void send_when(Slot slot, Sequence needs, const Destination& to, std::string_view message);

  // ---- clients that wait for elements (store_waiting.cc; [waiters-queue, waiter-retries, waiter-turn])
  // -----------------------------------------------

  // With RequestContext::waiter, execute() takes elements only when it is that client's turn; otherwise the reply is
  // null. After a null it waits.
  [[nodiscard]] const KeyWaiters& waiters() const { return waiters_; }
  // Whether the last execute() has neither run nor answered the command, since others are on their way that come first:
  // call_waiters() will say when to execute it again. Only with RequestContext::stays.
  [[nodiscard]] bool came_early() { return std::exchange(came_early_, false); }
  // The same request has run before, maybe at another head, or before the link broke: its client waits, unless it
  // stops.
  void wait_again(const Execution& execution);
  void stop_waiting(const KeyWaiters::Waiter& waiter, Slot slot) { waiters_.remove(waiter, slot); }
  void forget_waiters(ConnId link) { waiters_.forget_link(link); }
  void forget_waiters_elsewhere();  // in slots that this member does not head
  [[nodiscard]] std::vector<KeyWaiters::Turn> call_waiters(Micros now);

  // ---- executions that take long (store_runs.cc; [long-command, abort-undoes])
  // --------------------------------------------------------

  // Whether an execution of the slot is suspended. Until it has ended nothing else reads or changes the slot here.
  [[nodiscard]] bool is_busy(Slot slot) const { return busy_slots_[slot]; }
  [[nodiscard]] bool any_busy() const { return !suspended_.empty() || steps_ > 0; }
  // Whether continue_runs() would get on.
  [[nodiscard]] bool any_ready() const;
  // The slots whose executions are suspended, and who waits for them.
  [[nodiscard]] std::vector<std::pair<Slot, Destination>> suspended() const;
  // The slots among `slots` that are not busy.
  [[nodiscard]] std::vector<protocol::SlotRange> idle_slots(std::vector<protocol::SlotRange> slots) const;
  [[nodiscard]] std::vector<protocol::SlotRange> all_idle_slots() const {
    return idle_slots({protocol::kAllSlots.begin(), protocol::kAllSlots.end()});
  }
  // The function (FCALL) that has run for longest, of those that are suspended; nullptr for none.
  [[nodiscard]] const ResumableExecution* longest_function() const;
  // Redis' error when the slot is busy with a script of a request that came by `came_by`; else empty. kNoSlot: any
  // slot.
  [[nodiscard]] std::string_view busy_error(Slot slot, Micros came_by) const;
  // Goes on with what is suspended, each time a bounded part. Call it once in a turn, with a valid lease.
  void continue_runs();
  // Undoes what is suspended: this node serves no more.
  void give_up_runs();
  // A numbered write came again, maybe by another link, while its execution is suspended: it will be answered there.
  // Returns false when it is not the one that is suspended.
  [[nodiscard]] bool answer_there(Slot slot, Incarnation sender, uint64_t number, const Destination& to);
  // SCRIPT KILL and FUNCTION KILL: undoes the scripts that run in these slots, and answers them by Redis' error. Those
  // that have written, too, since nothing of them stays. Returns their number.
  size_t kill_scripts(std::span<const protocol::SlotRange> slots, bool functions);
  // The memory of scripts that run, and of changes that may still be undone. Whether some is being freed.
  [[nodiscard]] uint64_t open_bytes() const;
  [[nodiscard]] bool frees_memory() const;
  void list_holders(std::vector<MemoryHolder>& holders);
  void count_too_large() { ++refused_.size; }
  // While it is, no script or long transaction begins.
  [[nodiscard]] bool is_crowded() const { return crowded_; }
  void set_crowded(bool crowded);

  // Tells the process that sent it what a script has read and called, as far as that wants to know. Call it before the
  // answer.
  void tell_calls(RequestContext& requested, const ScriptCalls& script);
  // Who hears what is published within transactions and scripts. Not owned.
  void use_audience(engine::Audience& audience) { audience_ = &audience; }
  [[nodiscard]] engine::Audience* audience() const { return audience_; }
  // Who is told of keys that are read and changed. Not owned.
  void use_observer(KeyObserver& observer) { observer_ = &observer; }
  // What is loaded in the cluster, which the owner keeps up to date. Not owned.
  void use_scripts(const engine::Catalogue& loaded) { loaded_scripts_ = &loaded; }
  // Answers by an error instead of executing; a retry gets the same answer.
  void refuse(const RequestContext& requested, std::string_view error);

  // The number of keys that one cluster-wide command may walk over in a turn. It takes some milliseconds [short-turns].
  static constexpr size_t kKeysPerSlice = 65536;
  // The first of `slots` that the command may cover in one turn; all of them unless it walks over keys. REQUIRES: there
  // is a database().
  [[nodiscard]] std::vector<protocol::SlotRange> slice(std::vector<protocol::SlotRange> slots,
                                                       protocol::CommandId command, uint8_t db) const;
  // Runs a cluster-wide command over the given slots. Its reply goes to the sink when all present records of the slots
  // that it has looked at are committed. REQUIRES: this node heads all of them.
  void execute_over(std::vector<protocol::SlotRange> slots, const Execution& execution);

  // Sets the time with which applied records mark their keys as used, for OBJECT IDLETIME.
  void note_time(Millis now) {
    if (database_) database_->note_time(now);
  }

  // What each slot holds and costs: those that this node heads, or all that it serves.
  enum class Shown : uint8_t { headed, served };
  [[nodiscard]] std::vector<protocol::SlotFigures> slot_figures(Shown shown) const;
  [[nodiscard]] SlotUses& uses() { return uses_; }
  [[nodiscard]] const SlotUses& uses() const { return uses_; }
  // Writes that were refused.
  struct Refused {
    uint64_t memory = 0;        // this node has reached its maxmemory
    uint64_t chain_memory = 0;  // another member of the slot's chain is near its own
    uint64_t size = 0;          // they were too long, or needed more than maxmemory-transactions
  };
  [[nodiscard]] const Refused& refused() const { return refused_; }

  // See Outbox.
  void give_up_clients(Micros came_by) { outbox_.give_up_clients(came_by, sink_); }
  [[nodiscard]] Micros oldest_held_client() const { return outbox_.oldest_of_clients(); }

  // Removes expired keys from the slots that this node heads, and makes records of it [head-expires]. Returns their
  // number.
  size_t expire(std::span<const protocol::SlotRange> headed, Millis now, size_t keys_max);

  [[nodiscard]] Chains& chains() { return chains_; }
  [[nodiscard]] const Chains& chains() const { return chains_; }
  // nullptr before the first table.
  // For the present database, and one that is made later.
  void set_encoding_limits(const engine::EncodingLimits& limits);

  // ---- eviction (store_eviction.cc; [heads-evict, room-for-copies])
  // ------------------------------------------------------------------------

  // See engine::Database::set_eviction().
  void set_eviction(const engine::EvictionSettings& settings);
  // Makes room by itself, for one turn. Returns how many bytes the heads of its slots have to give up for it.
  [[nodiscard]] uint64_t make_own_room(uint64_t memory_max, Micros now);
  [[nodiscard]] const OwnRoom& own_room() const { return own_room_; }
  // Gives up keys of these slots for one turn. Returns how many bytes they had. REQUIRES: it heads them, under a valid
  // lease.
  uint64_t give_up(const std::vector<protocol::SlotRange>& slots, uint64_t bytes, Now now);
  // Makes room alone when memory_max is exceeded, and tells heads of reads here. Call it once in a turn, with a valid
  // lease.
  void evict(uint64_t memory_max, Now now);
  [[nodiscard]] const engine::Database* database() const { return database_.get(); }
  void reset_statistics() {
    if (database_) database_->reset_statistics();
  }
  // Frees the memory of about `keys_max` keys of slots that were dropped or flushed. Returns whether there are more.
  bool free_some(size_t keys_max) { return database_ && database_->free_some(keys_max); }
  [[nodiscard]] size_t held() const { return outbox_.count(); }
  [[nodiscard]] size_t held_bytes() const { return outbox_.bytes(); }
  // What counts against maxmemory [memory-backpressure]: the database, sender logs, records kept for learners,
  // uncommitted records and held replies.
  [[nodiscard]] uint64_t memory_bytes() const {
    return (database_ ? database_->memory_bytes() : 0) + chains_.remembered_bytes() + chains_.uncommitted_bytes() +
           outbox_.bytes();
  }
  // Compares memory_bytes() with `memory_max` (0: no limit). Near the limit, this member's acknowledgements say so, and
  // the heads of the slots that it follows refuse writes that need memory [memory-backpressure]. Long before that,
  // copies of slots that are not served here yet have to wait (CopyRoom).
  void check_memory(uint64_t memory_max, Micros now);
  [[nodiscard]] protocol::CopyRoom copy_room() const { return room_; }   // as of check_memory()
  [[nodiscard]] uint64_t member_reads() const { return member_reads_; }  // the number of reads that read() has answered

 private:
  struct Expiry {
    Epoch epoch = 0;  // under which `by` covers what other heads have done
    Millis by = 0;    // when the last key expired here
  };

  Status apply(Slot slot, std::string_view ops) override;
  void look_ahead(std::span<const engine::KeyPlace> keys) const override { database_->look_ahead(keys); }
  void used_behind(Slot slot, std::span<const uint64_t> key_hashes) override { database_->note_uses(slot, key_hashes); }
  void committed(Slot slot, Sequence sequence) override;
  void dropped(Slot slot, bool outlived) override;
  [[nodiscard]] bool may_copy(Slot slot) const override {
    return !is_busy(slot) && provisional_->large({slot, slot}).empty();
  }
  uint32_t copy_out(Slot slot, engine::CopyCursor& cursor, size_t bytes_max, std::string& ops) override;
  void copy_ops(Slot slot, engine::CopyCursor& cursor, std::string_view record_ops, std::string& out) override;

  // The place of a command's keys by the placement rules [agreed-slot].
  enum class KeysAt : uint8_t {
    here,       // in the slot of the request
    elsewhere,  // all in another slot: the sender knows other rules
    apart,      // in several slots
    unsettled,  // a change of the rules under way would move one of them
  };
  // Finds the keys of the command, and adds their hashes to key_hashes_ as long as they are `here`.
  [[nodiscard]] KeysAt find_keys(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                                 Slot slot);
  // Sets key_hashes_ and key_positions_. Returns whether all keys are `here`.
  [[nodiscard]] bool find_keys(const Execution& execution);
  [[nodiscard]] static bool touches_unknown_keys(const protocol::CommandSpec& command);
  // The error for a client. REQUIRES: `elsewhere` or `apart`.
  [[nodiscard]] static std::string_view error_for(KeysAt keys);
  // Whether a command that needs memory has to be refused. Under a policy of eviction, room is made for `bytes` first.
  [[nodiscard]] bool out_of_memory(uint32_t command_flags, const RequestContext& requested, uint64_t bytes);
  void count_out_of_memory(const RequestContext& requested);
  [[nodiscard]] static uint64_t bytes_of(std::span<const std::string_view> args);
  [[nodiscard]] static uint64_t bytes_of(const protocol::Transaction& transaction);
  // A member that is no head has answered a read of key_hashes_ [read-hints].
  void note_member_read(Slot slot);
  void report_uses(Now now);
  [[nodiscard]] bool makes_room(const RequestContext& requested, uint64_t bytes);
  [[nodiscard]] uint64_t bytes_short(uint64_t memory_max) const;  // of what is to be free
  uint64_t give_up_keys(const std::vector<protocol::SlotRange>& slots, uint64_t bytes, size_t keys_max, Millis now);
  [[nodiscard]] const std::vector<protocol::SlotRange>& headed_slots();
  // Makes records of ops_, which remove keys of slots that this node heads.
  void append_removals(Millis now, KeyspaceEvent event);
  // Whether the command's ops fit a record. REQUIRES: find_keys() has found its keys.
  [[nodiscard]] bool fits_record(const Execution& execution) const;
  void run(const Execution& execution);  // after all checks
  // Returns whether the reply has left. Else it is in reply_, and the ops are in ops_.
  [[nodiscard]] bool run_and_reply(const Execution& execution, const engine::ExecContext& context);
  void reply_null(const Execution& execution);
  void run_paced(const Execution& execution, const engine::ExecContext& context, bool member_read);
  void run_paced(const protocol::Transaction& transaction, const RequestContext& requested,
                 const engine::ExecContext& context);
  [[nodiscard]] std::unique_ptr<ResumableExecution> idle_run();
  void begin_script(ResumableExecution& run, const RequestContext& requested);
  [[nodiscard]] size_t budget_for_one() const;
  void go_on(std::unique_ptr<ResumableExecution> run, bool ended);
  [[nodiscard]] bool wind_up(ResumableExecution& run);
  void end(ResumableExecution& run);
  [[nodiscard]] std::unique_ptr<ResumableExecution> take_suspended(const ResumableExecution& run);
  // Undoes it: at once, or bit by bit.
  void give_up(ResumableExecution& given_up);
  void stop(ResumableExecution& stopped, std::string_view error);
  void give_up_changed(const ring::Table& table, MemberId self);
  // Whether it may look at so many elements that it gets a stack of its own. That costs less than looking up how large
  // its keys' values are.
  [[nodiscard]] bool may_take_long(const Execution& execution) const;
  [[nodiscard]] static bool may_take_long(const protocol::Transaction& transaction, size_t bytes);
  [[nodiscard]] ResumableExecution* run_of(Slot slot) const;
  // The record that must be committed before an answer without a record of its own is sent [reply-waits]. No keys: the
  // whole slot.
  [[nodiscard]] Sequence rests_on(const RequestContext& requested, std::span<const uint64_t> key_hashes);
  void note_answer(const RequestContext& requested, Sequence needs);  // for a write that changed nothing
  // Makes a record of the ops of a request that was executed, and sends reply_ when it may.
  void settle(const RequestContext& requested, Millis time);
  Sequence append(const LocalRecord& record);
  void note_read(const RequestContext& requested);
  // Sends the messages among the ops when that record is committed.
  void send_messages(Slot slot, Sequence record, std::string_view ops);
  void send_message(Slot slot, Sequence record, const protocol::Published& message);
  // The same for the keys that the ops drop, because they have expired or are given up.
  void tell_removals(Slot slot, Sequence record, std::string_view ops, KeyspaceEvent event);

  // ---- store_transactions.cc
  void watch(const Execution& execution);
  // For clients that watch keys: the record has these ops.
  void note_changes(Slot slot, std::string_view ops, Sequence sequence);
  // Whether a change of the placement rules under way would move one of the transaction's keys.
  [[nodiscard]] bool unsettled(const protocol::Transaction& transaction);
  // The same for all keys of a transaction. With an `error` it cannot be executed anywhere.
  [[nodiscard]] KeysAt find_keys(const protocol::Transaction& transaction, Slot slot, std::string& error);
  // The error when the transaction cannot be executed; else empty. Fills key_hashes_.
  [[nodiscard]] std::string refusal(const protocol::Transaction& transaction, const RequestContext& requested);
  void reply_when(Slot slot, Sequence needs, const Destination& to);

  // ---- store_waiting.cc
  [[nodiscard]] KeyWaiters::Wish wish_of(const Execution& execution) const;
  enum class Turn : uint8_t { now, soon, later, refused };
  [[nodiscard]] Turn line_up_for_elements(const Execution& execution);
  [[nodiscard]] uint64_t count_elements(const KeyWaiters::Wish& wish, std::string_view key) const;
  void note_tried(const RequestContext& requested);  // reply_ says with what success

  // ---- store_parts.cc
  [[nodiscard]] std::optional<uint64_t> line_up(Slot slot, TransactionLocks::Use use);  // for key_hashes_
  [[nodiscard]] std::vector<protocol::SlotRange> without_locks(std::vector<protocol::SlotRange> slots) const;
  [[nodiscard]] std::vector<uint64_t> keys_of(std::string_view ops) const;
  void apply_own(Slot slot, std::string_view ops);
  void refresh_notes(Slot slot);

  StoreSink& sink_;
  protocol::Placement placement_;
  std::vector<std::string> rules_;  // of placement_
  std::vector<std::string> lock_prefixes_;
  engine::Catalogue no_scripts_;
  const engine::Catalogue* loaded_scripts_ = &no_scripts_;
  uint64_t rules_number_ = 0;  // counts their changes
  engine::Audience* audience_ = nullptr;
  KeyObserver* observer_ = nullptr;
  Origin origin_;  // of the record that is made now
  Random& random_;
  std::unique_ptr<engine::Database> database_;
  engine::EncodingLimits encoding_limits_;
  Outbox outbox_;
  Chains chains_;
  CopyRoom copy_room_;
  protocol::CopyRoom room_ = protocol::CopyRoom::any;
  WatchedKeys watches_;
  KeyWaiters waiters_;
  bool came_early_ = false;
  TransactionLocks locks_;
  std::optional<ProvisionalChanges> provisional_;
  std::vector<Slot> decided_;
  size_t piece_bytes_ = engine::kPieceBytes;
  bool leased_ = true;
  bool crowded_ = false;
  std::map<Slot, std::vector<Decision>> decisions_;
  std::vector<Expiry> expiries_;  // by slot
  uint64_t note_changes_ = 0;     // Database::note_changes(), as of locks_ and decisions_
  engine::EvictionSettings eviction_;
  OwnRoom own_room_;
  Micros evicts_again_at_ = 0;
  Millis room_again_at_ = 0;  // after writes found nothing to give up
  // Keys that this member has answered reads for although it is not their head: a fair sample since the last report.
  std::vector<std::pair<Slot, uint64_t>> member_uses_;
  uint64_t member_uses_seen_ = 0;
  Micros uses_reported_at_ = 0;
  std::vector<protocol::SlotRange> headed_;  // as of the table with this version
  TableVersion headed_as_of_ = 0;
  uint64_t member_reads_ = 0;
  SlotUses uses_;
  Refused refused_;
  std::deque<std::unique_ptr<ResumableExecution>>
      suspended_;                       // one at most for each slot; the next to go on comes first
  std::bitset<kSlotCount> busy_slots_;  // of suspended_, and of steps
  size_t steps_ = 0;                    // that run
  std::vector<std::unique_ptr<ResumableExecution>> idle_runs_;
  size_t budget_ = 0;  // of this turn
  // Scratch memory.
  std::string reply_;
  engine::Ops ops_;
  std::vector<uint64_t> key_hashes_;
  std::vector<size_t> key_positions_;
};

}  // namespace chainring::node
