# Installs README.md, the pages in docs/, and every file that their links lead to, directly or through other pages.
# The files keep their relative paths, so that the links work. This script runs at install time, because a changed page
# does not make CMake configure the build again.
#
# REQUIRES: CMAKE_INSTALL_PREFIX and CMAKE_INSTALL_DOCDIR are set.
cmake_policy(PUSH)
cmake_policy(VERSION 3.25)

# Sets `result` to the absolute paths of the files that `page` links to. It leaves out URLs.
function(linked_files page result)
  cmake_path(GET page PARENT_PATH folder)
  file(READ "${page}" text)
  string(REPLACE "](" "<link>" text "${text}")  # CMake does not split a list that has unmatched brackets
  string(REGEX MATCHALL "<link>[^)#: \n]+[)#]" links "${text}")
  set(files "")
  foreach(link IN LISTS links)
    string(REGEX REPLACE "<link>(.+)." "\\1" path "${link}")
    get_filename_component(path "${path}" ABSOLUTE BASE_DIR "${folder}")
    list(APPEND files "${path}")
  endforeach()
  set(${result} "${files}" PARENT_SCOPE)
endfunction()

# Sets `result` to the absolute paths of all files of the manual in the source tree `root`.
function(manual_files root result)
  file(GLOB_RECURSE pending "${root}/docs/*")
  list(APPEND pending "${root}/README.md")
  set(found "")
  while(pending)
    list(POP_FRONT pending path)
    if(path IN_LIST found)
      continue()
    endif()
    list(APPEND found "${path}")
    if(path MATCHES "\\.md$")
      linked_files("${path}" linked)
      list(APPEND pending ${linked})
    endif()
  endwhile()
  set(${result} "${found}" PARENT_SCOPE)
endfunction()

cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH source_root)
manual_files("${source_root}" manual)
foreach(path IN LISTS manual)
  file(RELATIVE_PATH name "${source_root}" "${path}")
  set(installed "${CMAKE_INSTALL_PREFIX}/")
  cmake_path(APPEND installed "${CMAKE_INSTALL_DOCDIR}" "${name}")
  cmake_path(GET installed PARENT_PATH folder)
  file(INSTALL "${path}" DESTINATION "${folder}")
endforeach()
cmake_policy(POP)
