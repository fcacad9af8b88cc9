#include "coordinator/locks/lock_table.h"

#include <vector>

#include "engine/table/hash_table_impl.h"

namespace chainring::coordinator {

LockTable::LockTable(uint64_t seed) {
  for (auto& table : by_name_) table = std::make_unique<engine::HashTable<Lock>>(seed);
}

LockTable::~LockTable() = default;

Lock* LockTable::find(uint8_t db, std::string_view name) const {
  return by_name_[db]->find(by_name_[db]->hash_of(name), name);
}

Lock* LockTable::add(uint8_t db, std::string_view name, uint64_t place) {
  auto lock = std::make_unique<Lock>();
  lock->name = name;
  lock->db = db;
  lock->place = place;
  if (&*by_place_.insert(by_place_.end(), *lock) != lock.get()) return nullptr;
  by_name_[db]->insert(by_name_[db]->hash_of(name), lock.get());
  return lock.release();
}

void LockTable::erase(Lock& lock) {
  by_place_.erase(by_place_.iterator_to(lock));
  by_name_[lock.db]->extract(by_name_[lock.db]->hash_of(lock.name), &lock);
  Lock::destroy(&lock);
}

Lock* LockTable::first_from(uint64_t place) {
  const auto at = by_place_.lower_bound(place);
  return at == by_place_.end() ? nullptr : &*at;
}

Lock* LockTable::after(Lock& lock) {
  const auto at = std::next(by_place_.iterator_to(lock));
  return at == by_place_.end() ? nullptr : &*at;
}

const Lock& LockTable::random(uint8_t db, Random& random) const { return *by_name_[db]->random(random); }

bool LockTable::free_some(size_t locks_max) {
  by_place_.clear();
  for (const auto& table : by_name_) {
    if (table->size() == 0) continue;
    std::vector<Lock*> taken;
    table->take_some(locks_max, taken);
    for (Lock* const lock : taken) Lock::destroy(lock);
    return true;
  }
  return false;
}

}  // namespace chainring::coordinator
