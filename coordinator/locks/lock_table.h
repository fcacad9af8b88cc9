// What is known of each lock beside its value: by name in a hash table, and by place for walks.
//
// **[shared-travels]** A shared lock stays shared when it is renamed, copied, moved, restored or imported. The leader
// recognizes it by its contents: each field has a deadline, and its value is in the range of the tokens given so far. A
// command on the hash waits until the tokens of new owners are committed.
//
// Thread-safety: none. Ownership: of the locks. A pointer to one is good until it is erased.
#pragma once

#include <array>
#include <boost/intrusive/set.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.h"
#include "engine/ops.h"
#include "engine/table/hash_table.h"

namespace chainring::coordinator {

struct Lock {
  std::string name;
  uint64_t token = 0;        // of a shared lock: that of its latest grant
  uint64_t place = 0;        // a number that grows with every new lock; walks go in this order
  Millis granted_at = 0;     // in lock time
  uint64_t changed = 0;      // the number of this lock's last change, among the changes of all locks
  uint64_t value_bytes = 0;  // what its owner or its elements count for the limits
  uint64_t owner_hash = 0;   // of the owner and the type: when it changes, the lock is granted anew
  uint64_t client = 0;       // that was granted it last, and its "host:port"; 0 and empty when they are not known
  std::string address;
  uint32_t snapshot = 0;  // the number of the last snapshot that has it or does not need it; not replicated
  uint8_t db = 0;
  // LOCK has granted or renewed it as a shared lock, so its fields need not be examined [shared-travels].
  bool shared = false;
  boost::intrusive::set_member_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>,
                                    boost::intrusive::optimize_size<true>>
      by_place;

  [[nodiscard]] std::string_view key() const { return name; }
  static void destroy(Lock* lock) { delete lock; }
};

class LockTable {
 public:
  explicit LockTable(uint64_t seed);
  ~LockTable();

  [[nodiscard]] uint64_t size() const { return by_place_.size(); }
  [[nodiscard]] uint64_t size(uint8_t db) const { return by_name_[db]->size(); }
  [[nodiscard]] Lock* find(uint8_t db, std::string_view name) const;  // nullptr: the lock is free
  // Returns nullptr if the place is taken. REQUIRES: the name is not.
  Lock* add(uint8_t db, std::string_view name, uint64_t place);
  void erase(Lock& lock);

  // The first lock at this place or after it, and the lock after another one; nullptr at the end.
  [[nodiscard]] Lock* first_from(uint64_t place);
  [[nodiscard]] Lock* after(Lock& lock);
  [[nodiscard]] const Lock& random(uint8_t db, Random& random) const;  // REQUIRES: size(db) > 0

  // Frees about so many locks, and returns whether there are more. Afterwards the table may only be freed further.
  bool free_some(size_t locks_max);

 private:
  struct PlaceOf {
    using type = uint64_t;
    uint64_t operator()(const Lock& lock) const { return lock.place; }
  };

  std::array<std::unique_ptr<engine::HashTable<Lock>>, engine::kDatabaseCount> by_name_;
  boost::intrusive::set<Lock, boost::intrusive::member_hook<Lock, decltype(Lock::by_place), &Lock::by_place>,
                        boost::intrusive::key_of_value<PlaceOf>>
      by_place_;
};

}  // namespace chainring::coordinator
