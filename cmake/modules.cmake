# chainring_library(<folder> LINK <libraries> [EXCEPT <paths>]): the library chainring_<folder>, of all its sources.
# Its headers are included as "<folder>/<file>.h". Link only folders below it (docs/architecture.md).
#
# Most of the compiler's time goes into headers and into templates of the standard library, which neighbouring files
# share. Therefore the common headers are precompiled, and several files are compiled as one unit (cmake/units.cmake).
# The names in the anonymous namespaces of a unit must differ. Without CHAINRING_UNITY each file is compiled alone,
# which shows whether it includes all that it uses.
option(CHAINRING_UNITY "compile several files as one" ON)
option(CHAINRING_PRECOMPILE "precompile the common headers, if the compiler is g++ and CHAINRING_UNITY is on" ON)
set(CHAINRING_ALONE "" CACHE STRING "sources that are being edited, and are therefore taken out of their units")

# A debug build optimizes nothing, and the profiled build optimizes everything.
if(NOT CMAKE_BUILD_TYPE STREQUAL Debug AND NOT CHAINRING_PROFILE)
  set(CHAINRING_OPTIONS_warm -O1)
  set(CHAINRING_OPTIONS_cold -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)  # it guesses wrong at this level
  set(CHAINRING_OPTIONS_test -O0 -DCATCH_CONFIG_FAST_COMPILE)
  if(NOT CHAINRING_SANITIZE)  # Line numbers take a twentieth of the time. The reports of sanitizers need them.
    foreach(level hottest hot warm cold test)
      list(APPEND CHAINRING_OPTIONS_${level} -g0)
    endforeach()
  endif()
endif()
if(CHAINRING_TUNE AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT CHAINRING_SANITIZE AND NOT CHAINRING_PROFILE)
  # g++ then sees overflows that cannot happen, where a long std::string is moved.
  set(no_false_overflows -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread)
  list(APPEND CHAINRING_OPTIONS_hottest --param=inline-unit-growth=120 ${no_false_overflows})
  if(CHAINRING_OPTIONS_warm)
    # These passes take a thirtieth of the time, and do little for a processor that reorders instructions itself.
    list(APPEND CHAINRING_OPTIONS_hot -fno-schedule-insns2 -fno-rerun-cse-after-loop)
    # These passes take a tenth of the time of a large unit. Without them, g++ sees the same overflows, and guesses
    # wrong about uninitialized values.
    list(APPEND CHAINRING_OPTIONS_warm -fno-inline-functions-called-once -fno-ipa-modref -fno-tree-pta
                                       ${no_false_overflows} -Wno-maybe-uninitialized)
  endif()
endif()

# chainring_precompile(<level> [<more headers>]). Each level needs its own, because the options have to be the same.
function(chainring_precompile level)
  if(NOT CHAINRING_PRECOMPILE OR NOT CHAINRING_UNITY OR CHAINRING_PROFILE OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    return()
  endif()
  set(target precompiled_${level})
  file(CONFIGURE OUTPUT ${target}.cc CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${target}.cc)
  target_compile_options(${target} PRIVATE ${CHAINRING_OPTIONS_${level}})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_precompile_headers(${target} PRIVATE <algorithm> <array> <atomic> <bit> <bitset> <charconv> <cmath> <cstring>
    <deque> <functional> <iterator> <list> <map> <memory> <optional> <set> <span> <string> <string_view>
    <unordered_map> <unordered_set> <utility> <vector> <numeric> <ranges> <variant>
    <boost/unordered/unordered_flat_map.hpp> <boost/unordered/unordered_flat_set.hpp>
    <base/bytes.h> <base/log.h> <base/random.h> <base/result.h> <base/text.h> <base/world/background_disk.h>
    <base/world/transport.h> <protocol/resp.h> ${ARGN})
  set(CHAINRING_HEADER_${level} ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx PARENT_SCOPE)
endfunction()
foreach(level hottest hot warm)
  chainring_precompile(${level})
endforeach()
chainring_precompile(cold <filesystem> <fstream> <thread>)

# The level <level>_role is optimized like <level>. It also precompiles the headers that all roles use. These change
# often, so it suits only units that include them anyway.
macro(chainring_precompile_for_roles level)
  set(CHAINRING_OPTIONS_${level}_role ${CHAINRING_OPTIONS_${level}})
  chainring_precompile(${level}_role ${ARGN} <engine/database.h> <engine/step.h> <peer/coordinator_link.h>
    <ring/table.h> <session/client/connections.h> <session/clients.h>)
endmacro()
chainring_precompile_for_roles(warm)

# chainring_unit(<level> <folders and files>): declares a unit, which is named after the first of them.
function(chainring_unit level first)
  foreach(path ${first} ${ARGN})
    if(NOT EXISTS ${PROJECT_SOURCE_DIR}/${path})
      message(FATAL_ERROR "cmake/units.cmake names ${path}, which does not exist")
    endif()
    set(CHAINRING_UNIT_OF_${path} ${level} ${first} PARENT_SCOPE)
  endforeach()
endfunction()
include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

# CMake's REUSE_FROM would serve only a whole target, but a library has sources of several levels.
function(chainring_add_source target level file)
  target_sources(${target} PRIVATE ${file})
  set_property(SOURCE ${file} APPEND PROPERTY COMPILE_OPTIONS ${CHAINRING_OPTIONS_${level}})
  if(CHAINRING_HEADER_${level})
    set_property(SOURCE ${file} APPEND PROPERTY COMPILE_OPTIONS -include ${CHAINRING_HEADER_${level}})
    set_property(SOURCE ${file} APPEND PROPERTY OBJECT_DEPENDS ${CHAINRING_HEADER_${level}}.gch)
    if(NOT CMAKE_GENERATOR MATCHES Ninja)  # Ninja makes the header without compiling the target's empty source.
      add_dependencies(${target} precompiled_${level})
    endif()
  endif()
endfunction()

# Gives the target its sources: with CHAINRING_UNITY one file for each unit, which includes them. It names them from
# the top of the tree, so that the compiler cache serves all copies of the tree (CMake's own unity files have absolute
# paths). Files with definitions of their own, and those that ask for it, are compiled alone.
function(chainring_add_sources target usual_level)
  set(units "")
  foreach(file ${ARGN})
    get_filename_component(absolute ${file} ABSOLUTE)
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${absolute})
    set(listed ${path})
    while(listed AND NOT CHAINRING_UNIT_OF_${listed})
      cmake_path(GET listed PARENT_PATH listed)
    endwhile()
    set(choices ${CHAINRING_UNIT_OF_${listed}} ${usual_level} ${target})
    list(POP_FRONT choices level unit)
    get_source_file_property(definitions ${file} COMPILE_DEFINITIONS)
    get_source_file_property(alone ${file} SKIP_UNITY_BUILD_INCLUSION)
    if(definitions OR alone OR NOT CHAINRING_UNITY)
      chainring_add_source(${target} ${level} ${file})
      continue()
    elseif(path IN_LIST CHAINRING_ALONE)
      set(unit ${path})
    endif()
    string(MAKE_C_IDENTIFIER ${unit} unit)
    list(APPEND units ${unit})
    set(level_${unit} ${level})
    string(APPEND content_${unit} "#include \"${path}\"\n")
  endforeach()
  list(REMOVE_DUPLICATES units)
  foreach(unit ${units})
    set(together ${CMAKE_CURRENT_BINARY_DIR}/together/${target}/${unit}.${level_${unit}}.cc)
    file(CONFIGURE OUTPUT ${together} CONTENT "${content_${unit}}" @ONLY)
    chainring_add_source(${target} ${level_${unit}} ${together})
  endforeach()
endfunction()

# chainring_compile_together(<target> <level> [SOURCES <files> | EXCEPT <paths>]). It acts once the folder's
# CMakeLists.txt has been read, and with it what that sets for single files.
function(chainring_compile_together target level)
  cmake_parse_arguments(arg "" "" "LINK;PRIVATE;SOURCES;EXCEPT" ${ARGN})
  if(NOT arg_SOURCES)
    file(GLOB_RECURSE arg_SOURCES RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.cc)
    foreach(path ${arg_EXCEPT})
      list(FILTER arg_SOURCES EXCLUDE REGEX "^${path}(/|$)")
    endforeach()
  endif()
  set_property(TARGET ${target} PROPERTY CHAINRING_SOURCES ${arg_SOURCES})
  cmake_language(EVAL CODE "cmake_language(DEFER CALL chainring_add_sources ${target} ${level} ${arg_SOURCES})")
endfunction()

# Many units have a copy of the same template or inline function, and the linker keeps the first one that it sees. This
# puts the hot units first and the warm ones next, so that no code runs a copy from a unit that is optimized less.
function(chainring_link_hot_units_first program)
  set(libraries node router session engine protocol base ring peer coordinator raft ${ARGN})
  list(TRANSFORM libraries PREPEND chainring_)
  chainring_link_hot_units_of(${program} ${libraries})
endfunction()

# chainring_link_hot_units_of(<program> <libraries>)
function(chainring_link_hot_units_of program)
  foreach(level "hot(test)?" "warm(_role)?")
    foreach(library ${ARGN})
      target_sources(${program} PRIVATE "$<FILTER:$<TARGET_OBJECTS:${library}>,INCLUDE,[.]${level}[.]cc>")
    endforeach()
  endforeach()
endfunction()

function(chainring_library folder)
  cmake_parse_arguments(arg "" "" "LINK;PRIVATE;EXCEPT" ${ARGN})
  add_library(chainring_${folder} STATIC)
  set_property(GLOBAL APPEND PROPERTY CHAINRING_LIBRARIES chainring_${folder})
  target_include_directories(chainring_${folder} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(chainring_${folder} PUBLIC ${arg_LINK} PRIVATE ${arg_PRIVATE})
  chainring_compile_together(chainring_${folder} hot ${ARGN})
endfunction()

# chainring_embed(<folder> <variable> <file> [<parts>]): the text of a file as `extern const std::string_view` in the
# folder's namespace and library. The text of each part takes the place of `/* <part> */`.
function(chainring_embed folder variable file)
  file(READ ${file} text)
  foreach(part ${ARGN})
    file(READ ${part} part_text)
    string(REPLACE "/* ${part} */" "${part_text}" text "${text}")
  endforeach()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file} ${ARGN})
  file(CONFIGURE OUTPUT ${variable}.cc @ONLY CONTENT [[#include <string_view>
namespace chainring::@folder@ {
extern const std::string_view @variable@ = R"embedded(@text@)embedded";
}
]])
  target_sources(chainring_${folder} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${variable}.cc)
endfunction()
