// Makes Lua hash all bytes of a string.
//
// **[whole-strings-hashed]** Scripts hash all bytes of each string, so similar values take linear time. Hashing and
// comparing count as work, so the script yields meanwhile.
//
// Lua 5.1 interns every string, and hashes at most 31 of its bytes. Texts that differ only in an id then share one hash
// chain, so a script needs quadratic time for them, and does not yield meanwhile. All strings come from Lua's function
// luaS_newlstr(). The linker sends its callers to this module instead (engine/lua.cmake), so the system's library is
// used as it is.
//
// Thread-safety: that of the interpreter. REQUIRES: every Lua state of the program belongs to an Interpreter.
#pragma once

#include <lua5.1/lua.hpp>

namespace chainring::engine {

// Aborts unless Lua's private structures are as this module expects, and the linker has redirected the calls.
// REQUIRES: it runs in a protected call of a new state.
void check_string_table(lua_State* lua);

}  // namespace chainring::engine
