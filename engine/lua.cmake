# chainring_lua: Lua 5.1 and its library `bit`. Lua is compiled as C++, so that its errors are exceptions, but its
# functions have C linkage. Debian and Ubuntu have such a library. Other systems name the sources
# (docs/platforms.md), and so does a build that wants sanitizers inside Lua (tests/fuzz/README.md).
set(CHAINRING_LUA_SOURCE "" CACHE PATH "the sources of Lua 5.1.5, in place of Debian's library")
set(CHAINRING_BITOP_SOURCE "" CACHE PATH "the sources of Lua BitOp 1.0, in place of Debian's library")
add_library(chainring_lua INTERFACE)
# engine/script/long_strings.h takes the calls of this function. It has the second name in Debian's library.
target_link_options(chainring_lua INTERFACE LINKER:--wrap=luaS_newlstr LINKER:--wrap=_Z12luaS_newlstrP9lua_StatePKcm)

function(link_lua_library variable file option)
  find_library(${variable} ${file})
  if(NOT ${variable})
    message(FATAL_ERROR "This system lacks Debian's ${file}. Name the sources of that library with -D${option}=FOLDER, "
                        "as docs/platforms.md explains.")
  endif()
  target_link_libraries(chainring_lua INTERFACE ${${variable}})
endfunction()

function(link_lua_sources target)
  add_library(${target} STATIC)
  foreach(source ${ARGN})
    cmake_path(GET source STEM name)
    file(CONFIGURE OUTPUT lua/${name}.cc CONTENT "extern \"C\" {\n#include \"${source}\"\n}\n")
    target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/lua/${name}.cc)
  endforeach()
  target_include_directories(${target} PRIVATE ${CHAINRING_LUA_SOURCE}/src)
  # Lua 5.1 converts doubles to integers without checking their range, and does so by design.
  target_compile_options(${target} PRIVATE -w -fno-sanitize=undefined,float-cast-overflow)
  target_link_libraries(chainring_lua INTERFACE ${target})
endfunction()

if(NOT CHAINRING_BITOP_SOURCE)
  link_lua_library(LUA_BITOP_LIBRARY liblua5.1-bitop.a CHAINRING_BITOP_SOURCE)
elseif(CHAINRING_LUA_SOURCE AND EXISTS ${CHAINRING_BITOP_SOURCE}/bit.c)
  link_lua_sources(bitop_from_source ${CHAINRING_BITOP_SOURCE}/bit.c)
else()
  message(FATAL_ERROR "CHAINRING_BITOP_SOURCE must be the folder that has bit.c, and needs CHAINRING_LUA_SOURCE.")
endif()

if(NOT CHAINRING_LUA_SOURCE)
  link_lua_library(LUA_CXX_LIBRARY liblua5.1-c++.a CHAINRING_LUA_SOURCE)
elseif(EXISTS ${CHAINRING_LUA_SOURCE}/etc/lua.hpp)
  file(GLOB lua_sources ${CHAINRING_LUA_SOURCE}/src/l*.c)
  list(FILTER lua_sources EXCLUDE REGEX "/(lua|luac|linit|liolib|loslib|loadlib|ldblib)[.]c$")
  link_lua_sources(lua_from_source ${lua_sources})
  # The engine includes the header under Debian's name.
  configure_file(${CHAINRING_LUA_SOURCE}/etc/lua.hpp lua/lua5.1/lua.hpp COPYONLY)
  target_include_directories(chainring_lua SYSTEM INTERFACE ${CMAKE_CURRENT_BINARY_DIR}/lua ${CHAINRING_LUA_SOURCE}/src)
else()
  message(FATAL_ERROR "CHAINRING_LUA_SOURCE must be the folder of Lua 5.1 that has src/ and etc/.")
endif()
