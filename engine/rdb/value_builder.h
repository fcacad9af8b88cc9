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
#include "engine/rdb/type_rdb.h"

namespace chainring::engine {

class ValueBuilder {
 public:
  ValueBuilder(KeyStore& store, Pacer& pacer, const FieldClock& clock)
      : store_(&store), building_{store.context(), RdbSteps(&pacer), clock} {}
  // Without a store nothing gives way. Lifetime: that of the context.
  explicit ValueBuilder(const ValueContext& context) : building_{context, RdbSteps(nullptr)} {}
  ~ValueBuilder();
  ValueBuilder(const ValueBuilder&) = delete;
  ValueBuilder& operator=(const ValueBuilder&) = delete;

  // Returns false when the piece is malformed, or does not fit those before. REQUIRES: it is no string, and has
  // their type.
  [[nodiscard]] bool add(const RdbValue& piece);
  [[nodiscard]] bool has_value() const { return building_.value.data != nullptr; }

  // REQUIRES of all that follow: has_value().
  // For a record of that name (engine/rdb/rdb_file.h); false as of add().
  [[nodiscard]] bool set_field_deadlines(const RdbValue& piece);

  [[nodiscard]] ValueType type() const { return type_; }
  [[nodiscard]] uint64_t elements() const { return type_ops(type_).elements(building_.value); }
  [[nodiscard]] uint64_t bytes() const { return type_ops(type_).bytes(building_.value); }
  [[nodiscard]] bool is_empty() const { return !type_ops(type_).rdb.may_be_empty && elements() == 0; }  // no key may be
  // Afterwards another value can be made.
  [[nodiscard]] Value take();

 private:
  KeyStore* store_ = nullptr;
  RdbBuilding building_;
  ValueType type_ = ValueType::list;
};

struct DestroyEntry {
  void operator()(Entry* entry) const { Entry::destroy(entry); }
};
using OwnedEntry = std::unique_ptr<Entry, DestroyEntry>;
// An entry of no store, with a whole value; nullptr when no key can have that.
[[nodiscard]] OwnedEntry build_entry(std::string_view key, const RdbValue& value, Millis deadline);

}  // namespace chainring::engine
