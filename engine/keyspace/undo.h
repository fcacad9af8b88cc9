// What it takes to undo changes of keys: a script that is killed, or a command that is given up,
// leaves nothing behind [abort-undoes]. KeyStore fills it while KeyStore::record() says so.
//
// Thread-safety: none. Ownership: of replaced entries and cleared tables, until KeyStore::roll_back() or forget() takes
// them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "engine/keyspace/entry.h"
#include "engine/removed_elements.h"

namespace chainring::engine {

struct Keyspace;

class Undo {
 public:
  Undo();
  ~Undo();  // REQUIRES: empty()
  Undo(const Undo&) = delete;
  Undo& operator=(const Undo&) = delete;
  [[nodiscard]] bool empty() const { return steps_.empty() && guest_steps_.empty(); }
  // About its memory, without the entries and tables that it keeps: the store counts those. It also counts what
  // only takes the place of removed elements [deletes-fit].
  [[nodiscard]] uint64_t bytes() const { return bytes_ - covered_bytes_; }
  // Takes the steps of `later`, which were recorded after these, in O(1). The lower cut number stays.
  void append(Undo& later);
  // The store's cut number at the first step, until the log is empty again; otherwise UINT64_MAX. The changes that are
  // recorded here, and their rollback, have at most this number.
  [[nodiscard]] uint64_t cut() const { return cut_; }
  // Gives this log the number of one whose work it continues. REQUIRES: empty().
  void follow(const Undo& earlier) { cut_ = earlier.cut_; }

 private:
  friend class KeyStore;
  // The payload of a long op is made contiguous in steps before the op runs.
  struct LongInverse {
    LongOp op;
    std::optional<Gathered> payload;
  };
  struct Step {
    enum class Kind : uint8_t {
      restore,     // `kept` is the key's entry again; nullptr: the key is absent
      deadline,    // the key's deadline is `number` again
      unprotect,   // the key is not protected any more
      rename,      // `text` gets its value back from the key
      write_back,  // the string has `text` at `offset` again, and `number` bytes
      run,         // `text` has ops
      run_long,    // `long_op` runs
      put_back,    // the value has `removed` again
      fill,        // the database of the slot has these keys again
      swap,        // the database of the slot and `number` have each other's keys again
    };
    Kind kind = Kind::restore;
    Slot slot = 0;
    uint8_t db = 0;
    uint32_t covered_bytes = 0;  // what the store counts for this step
    std::string key;
    Entry* kept = nullptr;
    int64_t number = 0;
    size_t offset = 0;
    std::string text;
    std::unique_ptr<Keyspace> keyspace;
    std::unique_ptr<LongInverse> long_op;
    std::unique_ptr<RemovedElements> removed;

    [[nodiscard]] size_t bytes() const {
      return sizeof(Step) + key.size() + text.size() + (long_op == nullptr ? 0 : long_op->op.payload.size()) +
             (removed == nullptr ? 0 : removed->bytes);
    }
    // Copies the next part of a long op's payload. Returns the bytes copied, which are 0 when the step can be undone.
    size_t gather_some();
  };
  using Steps = std::list<Step>;  // millions of them are never moved
  [[nodiscard]] Steps& steps_of(uint8_t db) { return db == kGuestDatabase ? guest_steps_ : steps_; }
  // Removes the last one. Returns how many steps it counts for.
  size_t pop(Steps& steps);

  Steps steps_;
  Steps guest_steps_;
  uint64_t cut_ = UINT64_MAX;
  uint64_t bytes_ = 0;
  uint64_t covered_bytes_ = 0;  // of all steps
  int64_t spare_bytes_ = 0;     // by how much the values have shrunk beyond that; negative if they have grown
};

}  // namespace chainring::engine
