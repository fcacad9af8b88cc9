// What a slot keeps of transactions over several slots, as notes in its database (engine::kNotesDatabase). So every
// member of its chain has them, and every later head.
//
// **[draft-values]** A value of several chunks is not built under its key, because readers would have to wait for that.
// The head builds it under a hidden name, by ordinary records, so every member builds it once. The provisional change
// and the vote only rename this *draft*, and both keys of a RENAME can be read until then. Drafts count against
// maxmemory-transactions. The head drops a draft when its attempt has neither a claim nor a vote in the slot.
//
// **[begun-is-finished]** A slot that has applied the first chunk of a change applies all of them, even if it is
// notified of an abort. A slot that lacks some chunks rolls the change back, even if it is notified of a commit. Two
// empty notes mark these states. The records of the first and the last chunk add and remove them, so every state of the
// slot has the right mark. Slots without a mark follow the outcome, like those that earlier releases have saved.
//
// Thread-safety: pure functions. Lifetime of views: that of the decoded bytes.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/database.h"
#include "node/keys/transaction_locks.h"
#include "protocol/wire/stream_messages.h"

namespace chainring::node {

// Of a slot that has voted yes: what it will do when the transaction is committed [durable-vote].
struct LockNote {
  std::vector<uint64_t> keys;              // hashes, ascending; none: the whole slot
  std::string_view ops;                    // empty when they are in pieces, each in a note of its own [short-records]
  DatabaseSet databases = kEveryDatabase;  // any other set follows the fields, from wire version 35 on
  void fields(auto& a) { a(keys, ops); }

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static LockNote of(std::string_view text);  // REQUIRES: text() has made it
};

// Of home: the transaction is committed, and these slots have not all carried it out yet [decision-kept].
struct Decision {
  protocol::TransactionId id;
  std::vector<Slot> slots;
  protocol::TransactionDate date = {};  // it follows the slots in the note, if there is one

  [[nodiscard]] std::string text() const;
};

// The name of the transaction's note.
[[nodiscard]] std::string lock_note_name(const protocol::TransactionId& id);
[[nodiscard]] std::string decision_note_name(const protocol::TransactionId& id);

[[nodiscard]] std::string piece_note_name(const protocol::TransactionId& id, uint64_t index);
// The note in which the transaction stages a long op while it is carried out (engine/change/staging.h).
[[nodiscard]] std::string staged_note_name(const protocol::TransactionId& id);
// Two empty pieces overrule the outcome that the slot is told [begun-is-finished]. With the first one the transaction
// rolls back, because the slot lacks some of its pieces. With only the second one it is finished, because the slot has
// carried out some.
inline constexpr uint64_t kIncompletePiece = UINT64_MAX - 1;
inline constexpr uint64_t kBegunPiece = UINT64_MAX;
// Of the pieces that the slot has now, in their order. These two come last.
[[nodiscard]] std::vector<std::string> piece_note_names(const engine::Database& database, Slot slot,
                                                        const protocol::TransactionId& id);

// A draft is a long value that an attempt builds in engine::kArrivalDatabase [draft-values]. Its name is that of a
// trace of no era. `number` tells the drafts of one attempt apart.
[[nodiscard]] std::string draft_name(const protocol::TransactionId& id, uint64_t number);
[[nodiscard]] std::optional<protocol::TransactionId> author_of_draft(std::string_view name);  // nullopt for a trace

// Ops that make and remove notes. Appended to `ops`.
void add_note(std::string& ops, std::string_view name, std::string_view text);
void remove_note(std::string& ops, std::string_view name);
// Appends ops after which all transactions that have voted in the slot roll back there, whatever their outcome is.
void add_rollbacks(std::string& ops, const engine::Database& database, Slot slot);

struct SlotNotes {
  std::vector<TransactionLocks::Recorded> locks;
  std::vector<Decision> decisions;
};
[[nodiscard]] SlotNotes read_notes(const engine::Database& database, Slot slot);
// Calls `visit` for each key that a transaction will change in the slot if it is committed.
void for_each_locked_key(const engine::Database& database, Slot slot,
                         const std::function<void(std::string_view)>& visit);
// The text of a note; empty when there is none. A copy.
[[nodiscard]] std::string read_note(const engine::Database& database, Slot slot, std::string_view name);

}  // namespace chainring::node
