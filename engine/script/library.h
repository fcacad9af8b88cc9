// What is asked of a script's text before it goes into a catalogue; and loading the text of function libraries.
//
// **[scripts-apart]** A script leaves nothing in its interpreter that a script of a limited user can see or run, unless
// both are of the same user. Nor can a limited user leave anything for others. The globals are read-only, and each
// limited user has the variables of a function library to itself.
//
// Thread-safety: check_script() and load_library() are pure functions. They compile and run in a Lua state of their
// own, know no keys, and take some 100 us, at most some milliseconds.
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"
#include "engine/script/catalogue.h"
#include "protocol/users/users.h"

struct lua_State;

namespace chainring::engine {

// For SCRIPT LOAD: whether the text can be compiled. An error is the text for the client.
[[nodiscard]] Status check_script(std::string_view text);
// For FUNCTION LOAD and RESTORE: runs the library's text to learn its functions. An error is the text for the client.
[[nodiscard]] Result<FunctionLibrary> load_library(std::string_view code);

// Within Interpreter::run().
// --------------------------------------------------------------------------------------------

// Compiles the text and pushes the function; returns false, with the error on the stack, when that fails.
[[nodiscard]] bool load_source(lua_State* lua, std::string_view code, const char* name);
// Pushes a function of the library, which is loaded when the interpreter does not have it. May raise a Lua error.
// A library is loaded once for each limited user, because its variables outlive a call [scripts-apart].
void push_library_function(lua_State* lua, const std::shared_ptr<const FunctionLibrary>& library,
                           std::string_view function, const protocol::UserRef& user);
// redis.register_function().
int register_function(lua_State* lua);

}  // namespace chainring::engine
