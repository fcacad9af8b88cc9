include(GNUInstallDirs)

# The man page and the completion for bash, made from the program's own options.
add_custom_command(
  OUTPUT chainring.1.gz completion.bash
  COMMAND chainring_manual man | gzip -9n > chainring.1.gz
  COMMAND chainring_manual bash > completion.bash
  DEPENDS chainring_manual VERBATIM)
add_custom_target(chainring_pages DEPENDS chainring.1.gz completion.bash)
add_dependencies(chainring chainring_pages)  # so that building the program is all that an installation needs

# The notices of what is linked in, as the packages that it comes from have them.
# GCC's runtime libraries are in the program too, but their licence asks for no notice.
find_package(Boost REQUIRED)
set(linked_in libboost${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR}-dev libcli11-dev libfmt-dev libjemalloc-dev
  liblua5.1-0-dev libspdlog-dev libtomlplusplus-dev libxxhash-dev libzstd-dev lua-bitop-dev)
configure_file(debian/copyright.in copyright @ONLY)
foreach(package ${linked_in})
  if(EXISTS /usr/share/doc/${package}/copyright)
    file(READ /usr/share/doc/${package}/copyright notice)
    file(APPEND ${CMAKE_CURRENT_BINARY_DIR}/copyright "\n==== ${package} ====\n\n${notice}")
  endif()
endforeach()

install(TARGETS chainring RUNTIME)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/chainring.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/completion.bash RENAME chainring
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES alarms.yml dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/chainring)
install(FILES sysusers.conf RENAME chainring.conf DESTINATION lib/sysusers.d)
foreach(variable BINDIR DOCDIR SYSCONFDIR)
  install(CODE "set(CMAKE_INSTALL_${variable} \"${CMAKE_INSTALL_${variable}}\")")
endforeach()
install(CODE "set(source \"${CMAKE_CURRENT_SOURCE_DIR}\")\nset(made \"${CMAKE_CURRENT_BINARY_DIR}\")")
install(SCRIPT manual.cmake)
install(SCRIPT service_files.cmake)

include(package.cmake)
include(portable.cmake)
