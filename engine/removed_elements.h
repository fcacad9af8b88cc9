// Elements that an op has taken out of a value, and that an undo log keeps instead of a copy [deletes-fit]. Freeing
// scattered elements returns no page to the system, so a copy would double their memory.
//
// **[deletes-fit]** A full node can remove any part of a value, also in a transaction or a script. The undo log needs
// the removed elements, but they only take the place that the value has freed. So they count against maxmemory until
// the command ends, and not against maxmemory-transactions. The ops of a removal count as those of any other change.
//
// Thread-safety: none. Ownership: it owns the elements, and frees those that were not put back.
#pragma once

#include <cstddef>
#include <cstdint>

namespace chainring::engine {

struct Value;
struct ValueContext;

class RemovedElements {
 public:
  virtual ~RemovedElements() = default;
  // REQUIRES: the value is as the op has left it, and this is called at most once.
  virtual void put_back(const ValueContext& context, Value& value) = 0;

  // These do not change in put_back().
  size_t count = 0;
  uint64_t bytes = 0;
};

}  // namespace chainring::engine
