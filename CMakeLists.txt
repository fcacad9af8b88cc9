cmake_minimum_required(VERSION 4.4)
file(STRINGS base/release.h release REGEX kChainringVersion)
string(REGEX MATCH "[0-9]+[.][0-9]+[.][0-9]+" release "${release}")
project(chainring VERSION ${release} LANGUAGES CXX)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS base/release.h)

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Chainring needs GCC 16, but ${CMAKE_CXX_COMPILER} is GCC ${CMAKE_CXX_COMPILER_VERSION}. "
                      "docs/platforms.md says how to get it.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # the code has none, and the scan would preprocess each unit twice
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "RelWithDebInfo, Release or Debug" FORCE)
endif()

# The compiler cache needs this sloppiness for precompiled headers. With relative paths it serves all checkouts, but a
# debugger and a profile need the true ones.
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1)  # the compiler is faster with large pages
  if(NOT CMAKE_BUILD_TYPE STREQUAL Debug AND NOT CHAINRING_PROFILE)
    list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)  # it does not recognize a script, and would then compare the times of headers
    list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_COMPILERTYPE=gcc)
  endif()
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()

set(CHAINRING_SANITIZE "" CACHE STRING "sanitizers for -fsanitize=, for example address,undefined")
if(CHAINRING_SANITIZE)
  add_compile_options(-O1 -fsanitize=${CHAINRING_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${CHAINRING_SANITIZE})
  # Sanitizers need the compiler's shared libraries, which the system may not know.
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libasan.so OUTPUT_VARIABLE runtime
                  OUTPUT_STRIP_TRAILING_WHITESPACE)
  file(REAL_PATH ${runtime} runtime)
  cmake_path(GET runtime PARENT_PATH CMAKE_BUILD_RPATH)
  if(CHAINRING_SANITIZE STREQUAL thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    # g++ guesses wrong in the instrumented code.
    add_compile_options(-Wno-array-bounds -Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-stringop-overread)
  endif()
else()
  # The hosts have an older C++ library than the compiler. So the program contains its own, and loads no shared library
  # that is written in C++, because that would bring in a second one.
  add_link_options(-static-libstdc++ -static-libgcc)
endif()
set(Boost_USE_STATIC_LIBS ON)

# The package's program is compiled twice: what the first one notes of its work tells the compiler which code is used
# (./dev package). Link-time optimization must stay off. With it, the functions that are marked gnu::flatten inline
# most of the program, and the link does not finish.
set(CHAINRING_PROFILE "" CACHE STRING "record: the program notes where its time goes; use: it is made for that")
if(CHAINRING_PROFILE STREQUAL record)
  add_compile_options(-fprofile-generate -fprofile-update=prefer-atomic)
  add_link_options(-fprofile-generate)
elseif(CHAINRING_PROFILE STREQUAL use)
  add_compile_options(-fprofile-use -fprofile-partial-training -Wno-missing-profile
                      -Wno-stringop-overflow -Wno-array-bounds)  # g++ sees overflows in paths that cannot be
endif()

# On x86-64, g++ clears and copies a struct of more than 80 bytes with `rep stos` and `rep movs`. These instructions
# take dozens of cycles to start, and each request passes several of them. The C library's functions are faster, above
# all when they are called without a PLT. The tools of clang do not know the first flag.
option(CHAINRING_TUNE "use the flags that make the code of g++ faster" ON)
if(CHAINRING_TUNE AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options("$<$<NOT:$<CONFIG:Debug>>:-mstringop-strategy=libcall;-fno-plt>")
endif()

# g++ need not collect its garbage in the first gigabyte. Beyond that it collects often, so that large units fit into
# 2 GB, unless the machine has 4 GB for each core. It also need not compile calls of std::move and std::forward.
if(CHAINRING_TUNE AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  cmake_host_system_information(RESULT memory_mb QUERY TOTAL_PHYSICAL_MEMORY)
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  math(EXPR ample_mb "3600 * ${cores}")  # the kernel keeps a part for itself
  set(growth_percent 40)
  if(memory_mb GREATER ample_mb AND NOT CHAINRING_PROFILE AND NOT CHAINRING_SANITIZE)
    set(growth_percent 100)
  endif()
  add_compile_options(--param=ggc-min-heapsize=819200 --param=ggc-min-expand=${growth_percent} -ffold-simple-inlines)
endif()

# A compiler that we have not tried may have new warnings, and these must not keep anybody from building. So no preset
# sets this option. `./dev lint --warnings` checks that our own compiler has none.
option(CHAINRING_WERROR "treat warnings as errors" OFF)
add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor $<$<BOOL:${CHAINRING_WERROR}>:-Werror>)

find_package(PkgConfig REQUIRED)
include(cmake/modules.cmake)

# Layers are link edges: a folder can include only what it links. Lower ones first.
foreach(folder base protocol engine raft ring io peer session node coordinator router
    console server client supervisor transfer cli)
  if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

add_subdirectory(packaging)

add_subdirectory(bench/ring)
add_subdirectory(bench/load)

include(CTest)
if(BUILD_TESTING)
  find_package(Catch2 REQUIRED)
  include(Catch)
  add_subdirectory(tests)
endif()
