// Makes a value with elements from the pieces that were read of it. It is no key's before it is whole, so a fault
// changes nothing.
//
// Thread-safety: none. Ownership: of the value until take(); else the store frees it. Lifetime: that of the store.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/keyspace/key_store.h"
#include "engine/rdb/rdb_steps.h"
#include "engine/rdb/rdb_value.h"

namespace chainring::engine {

class ValueBuilder {
 public:
  ValueBuilder(KeyStore& store, Pacer& pacer, const FieldClock& clock)
      : store_(&store), context_(store.context()), steps_(&pacer), clock_(clock) {}
  // Without a store nothing gives way. Lifetime: that of the context.
  explicit ValueBuilder(const ValueContext& context) : context_(context), steps_(nullptr) {}
  ~ValueBuilder();
  ValueBuilder(const ValueBuilder&) = delete;
  ValueBuilder& operator=(const ValueBuilder&) = delete;

  // Returns false when the piece is malformed, or does not fit those before. REQUIRES: it is no string, and has
  // their type.
  [[nodiscard]] bool add(const RdbValue& piece);
  [[nodiscard]] bool has_value() const { return value_.data != nullptr; }

  // REQUIRES of all that follow: has_value().
  // For a record of that name (engine/rdb/rdb_file.h); false as of add().
  [[nodiscard]] bool set_field_deadlines(const RdbValue& piece);

  [[nodiscard]] ValueType type() const { return type_; }
  [[nodiscard]] uint64_t elements() const { return type_ops(type_).elements(value_); }
  [[nodiscard]] uint64_t bytes() const { return type_ops(type_).bytes(value_); }
  [[nodiscard]] bool is_empty() const { return type_ != ValueType::stream && elements() == 0; }  // no key may be
  // Afterwards another value can be made.
  [[nodiscard]] Value take();

 private:
  bool adopt(std::string_view packed);
  void begin();
  void add_to_list(const RdbValue& piece);
  void add_to_set(const RdbValue& piece);
  void add_to_zset(const RdbValue& piece);
  void add_to_hash(const RdbValue& piece);
  bool add_to_stream(const RdbStream& piece);
  void add_group(const RdbStream::Group& group);
  bool set_active_times(const RdbStream& piece);
  void step_after_search(size_t bytes);

  KeyStore* store_ = nullptr;
  const ValueContext& context_;
  RdbSteps steps_;
  FieldClock clock_;
  ValueType type_ = ValueType::list;
  Value value_;
};

struct DestroyEntry {
  void operator()(Entry* entry) const { Entry::destroy(entry); }
};
using OwnedEntry = std::unique_ptr<Entry, DestroyEntry>;
// An entry of no store, with a whole value; nullptr when no key can have that.
[[nodiscard]] OwnedEntry build_entry(std::string_view key, const RdbValue& value, Millis deadline);

}  // namespace chainring::engine
