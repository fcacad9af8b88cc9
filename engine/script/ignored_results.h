// Tells a C function whether the script ignores its results [run-ahead].
//
// Thread-safety: that of the Lua state.
#pragma once

struct lua_State;

namespace chainring::engine {

// Whether the call of the running C function is a statement, so that Lua discards all that it returns. It is false for
// a tail call and for a call through pcall(). REQUIRES: called by a C function that `lua` is running.
[[nodiscard]] bool ignores_results(lua_State* lua);

}  // namespace chainring::engine
