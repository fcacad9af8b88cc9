// How a slot is copied to another member while it is written to [copy-stream, whole-key-ops, idempotent-ops,
// half-copied].
//
// The copy walks over the slot, database by database, in the order of hashes. A key that the walk has passed is kept up
// to date by the ops of later records. Ops on a key that the walk has not reached are left out, since its value will be
// sent when the walk comes to it. A large value is sent in pieces, and its type tells which ops the part that was sent
// needs. So at the end of the walk the copy is exact, and nothing was ever locked.
//
// An op with a long element is staged (engine/change/staging.h). It shares the element, so the key may change while the
// pieces are sent. The ops of such changes wait in the cursor until the long op has been sent.
//
// **[whole-key-ops]** Only an op on a whole key creates or removes a key. The first piece of a large key contains
// everything except its elements. So the learner never mistakes a collection that is still empty for a deleted key.
//
// **[idempotent-ops]** Ops on elements are assignments, so it does not matter whether the learner already has that
// element. Lists are the exception, because their positions shift. A learner has the first elements of a list, and gets
// only the changes that affect those.
//
// **[half-copied]** Any number of keys may be partly copied at the same time. When RENAME moves such a key, the
// progress of its copy moves with it. SWAPDB does the same for whole databases, so no command restarts a copy.
//
// Thread-safety: none; part of the Database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "engine/copying_cursor.h"
#include "engine/keyspace/key_store.h"

namespace chainring::engine {

static_assert(CopyCursor::kEnd == kKeyspaceCount);

// Appends ops that create the keys from the cursor on, until there are about `bytes_max` bytes or the walk has ended,
// and moves the cursor. Returns the number of keys. It may append more, since the short keys of one bucket stay
// together. Of a long value it appends at least one piece. At the end it appends nothing.
[[nodiscard]] uint32_t copy_out(const KeyStore& store, Slot slot, CopyCursor& cursor, size_t bytes_max,
                                std::string& ops);

// Appends ops that create one key, whole. REQUIRES: the key is there.
void copy_key(const KeyStore& store, const Key& key, std::string& ops);

// Appends the next piece of ops that give `key` the entry's value and deadline: about `bytes` and kPieceNanos at most.
// An op with a long element goes to `long_ops` instead. REQUIRES: !part.place.end, bytes > 0, and the entry has not
// changed since the first piece.
void copy_piece(const Entry& entry, const Key& key, CopyCursor::Part& part, size_t bytes, std::string& ops,
                LongOps& long_ops);

// Appends what a copy at `cursor` needs of one record's ops. While ops wait in the cursor, these are queued too, and at
// least as many bytes are appended from the front of the queue. REQUIRES: the ops were made by this program, and they
// are the last that have been applied.
void copy_ops(const KeyStore& store, Slot slot, CopyCursor& cursor, std::string_view ops, std::string& out);

// The size of the whole ops at the front of `ops` that fit in `bytes_max`. When the first one is larger, its size.
[[nodiscard]] size_t whole_ops(std::string_view ops, size_t bytes_max);

}  // namespace chainring::engine
