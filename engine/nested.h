// Runs a command as a part of another one: SORT reads a list as LRANGE does. So
// commands on values of any type need not know how each type stores them.
//
// Thread-safety: none. Lifetime: that of the outer call.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/call.h"

namespace chainring::engine {

class Nested {
 public:
  // The command sees the keys as the outer one left them, and its changes join those of the outer one.
  explicit Nested(Call& call);

  // The reply in RESP2; an error for a command that the engine does not run. Lifetime: until the next run.
  // REQUIRES: arity_fits().
  std::string_view run(std::span<const std::string_view> args);

 private:
  Call& call_;
  ExecContext context_;
  std::string reply_;
  std::string scratch_;
};

// The bulk strings of an array, or the only one of a bulk reply. A null is an empty view whose data() is nullptr.
// Lifetime: that of the reply. REQUIRES: a reply in RESP2 without other elements.
[[nodiscard]] std::vector<std::string_view> bulks_of(Call& call, std::string_view reply);

}  // namespace chainring::engine
