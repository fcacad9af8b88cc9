pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)

# Lua compiled as C++, so that its errors are exceptions; linked in whole.
add_library(chainring_lua INTERFACE)
foreach(name 5.1-bitop 5.1-c++)
  string(MAKE_C_IDENTIFIER LUA_LIBRARY_${name} variable)
  find_library(${variable} liblua${name}.a REQUIRED)
  target_link_libraries(chainring_lua INTERFACE ${${variable}})
endforeach()

# Linked statically, since the dictionaries use parts of it that a shared library may change.
find_library(ZSTD_LIBRARY libzstd.a REQUIRED)

chainring_library(engine
  LINK chainring_base chainring_protocol
  PRIVATE PkgConfig::XXHASH OpenSSL::Crypto ${ZSTD_LIBRARY} chainring_lua)
