// Values with elements (lists, sets, sorted sets, hashes, streams), as the keyspace sees them: a pointer whose meaning
// the encoding tells, and a table of what every type can do. A type is one folder: its value, its ops, its commands.
//
// Thread-safety: none. Ownership: the holder of a Value frees it by TypeOps::free_some. A command that needs more than
// these functions uses the classes of the type's folder.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "engine/ops.h"
#include "engine/value_type.h"

namespace chainring::engine {

inline constexpr Millis kNoDeadline = INT64_MAX;
inline constexpr Millis kFieldDeadlineMax = (Millis{1} << 46) - 1;  // Redis' limit

// Where small values stop to be stored as a listpack or an intset: Redis' settings, by their names.
struct EncodingLimits {
  uint64_t hash_max_listpack_entries = 512;
  uint64_t hash_max_listpack_value = 64;
  int64_t list_max_listpack_size = -2;  // -1 to -5: 4 to 64 KiB; from 1 on: elements
  uint64_t set_max_intset_entries = 512;
  uint64_t set_max_listpack_entries = 128;
  uint64_t set_max_listpack_value = 64;
  uint64_t zset_max_listpack_entries = 128;
  uint64_t zset_max_listpack_value = 64;
  uint64_t stream_node_max_bytes = 4096;
  uint64_t stream_node_max_entries = 100;
  uint64_t hll_sparse_max_bytes = 3000;
};

// What all values of a database share. It outlives them.
struct ValueContext {
  uint64_t hash_seed = 0;  // the cluster's: positions within hash tables mean the same on every member [slot-coverage]
  EncodingLimits limits;
};

struct Value {
  Encoding encoding = Encoding::listpack;
  void* data = nullptr;  // nullptr: no value, or all of it has been freed
};

// How far a walk over a value's elements has come. Its meaning is the type's.
struct Place {
  uint64_t at = 0;
  uint64_t minor = 0;
  bool end = false;
};

// A member of a table that has no default, so that an initializer which leaves it out does not compile.
template <class T>
struct Stated {
  constexpr Stated(T given) : value(given) {}
  constexpr operator T() const { return value; }
  T value;
};

struct OpLayout;    // engine/op_layout.h
struct TypeEvents;  // engine/type_events.h
struct TypeRdb;     // engine/rdb/type_rdb.h

// Each member is a reference or Stated, so a type cannot forget one.
struct TypeOps {
  // Makes the value that `contents` describes: what describe() wrote. Empty contents make an empty value. An error
  // means that they are malformed; nothing is made then.
  Status (&make)(const ValueContext& context, std::string_view contents, Value& value);
  // Writes what make() needs: the whole of a small value, and of a big one all but its elements [whole-key-ops]. Sets
  // `rest` to where walk() has to go on, at the end when nothing is missing.
  void (&describe)(const Value& value, std::string& contents, Place& rest);
  // Appends ops that give another member the elements from `place` on, until there are about `bytes` more or the walk
  // has ended, and moves the place. Elements that exist during the whole walk are in it, whatever happens to others.
  void (&walk)(const Value& value, Place& place, size_t bytes, KeyOps& out);
  // Carries out one of the type's own ops, the same on every member. Ops are assignments ("field f is v", "field f is
  // absent") that do no harm when a member has them done already, or has only a part of the value [whole-key-ops,
  // idempotent-ops]. An error means that the payload is malformed or does not fit. Unless `inverse` is nullptr, ops
  // that take the change back are added to it, in the order in which they have to run. The value may change its
  // encoding.
  Status (&run)(const ValueContext& context, Value& value, OpCode code, std::string_view payload, KeyOps* inverse);
  // For a member that has the elements before `place`, while the walk goes on: adds what it needs of an op, and moves
  // the place when the op moved the elements. nullptr: it needs every op as it is.
  Stated<void (*)(Place& place, const Op& op, KeyOps& out)> pass_on;
  uint64_t (&elements)(const Value& value);
  uint64_t (&bytes)(const Value& value);  // of memory, in O(1)
  // Frees about `elements_max` elements, and the value itself when none is left. Returns their number. From then on,
  // only this and `bytes` may be called.
  size_t (&free_some)(Value& value, size_t elements_max);
  Value (&clone)(const ValueContext& context, const Value& value);
  // The same for equal contents, whatever their encoding and their history.
  uint64_t (&digest)(const Value& value);
  // Only of types whose elements can expire; else nullptr. The earliest deadline of an element, in O(1); and the ops
  // that remove up to `elements_max` elements that are due.
  Stated<Millis (*)(const Value& value)> next_deadline;
  Stated<size_t (*)(const Value& value, Millis now, size_t elements_max, KeyOps& out)> expire;
  // Whether each element has expired, and there is one: the key counts as expired then.
  Stated<bool (*)(const Value& value, Millis now)> all_expired;
  // Loads what look-ups of these elements are going to read (engine/table/elements_ahead.h). It may be nullptr.
  Stated<void (*)(const ValueContext& context, const Value& value, std::span<const std::string_view> elements)>
      look_ahead;
  // How one of the type's own ops can be cut into pieces.
  OpLayout (&layout_of)(OpCode code);
  const TypeEvents& events;
  const TypeRdb& rdb;
};

// REQUIRES: not of strings, which the keyspace keeps itself.
[[nodiscard]] const TypeOps& type_ops(ValueType type);

}  // namespace chainring::engine
