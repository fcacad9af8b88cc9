// Lets the command give way for which a value is read or written (Call::step). Without a command nothing gives way.
//
// Thread-safety: none. Lifetime: that of the call.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/call.h"

namespace chainring::engine {

struct RdbSteps {
  Call* call = nullptr;

  void step(size_t bytes = 0) const {
    if (call != nullptr) call->step(bytes);
  }
  void append(std::string& out, std::string_view text) const {
    if (call != nullptr) return call->append(out, text);
    out.append(text);
  }
};

}  // namespace chainring::engine
