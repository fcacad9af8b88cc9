# The client libraries and tools that people have, against real clusters.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)

add_executable(router_hiredis router_hiredis.cc)
target_compile_options(router_hiredis PRIVATE ${CHAINRING_OPTIONS_test})
target_link_libraries(router_hiredis PRIVATE Boost::json PkgConfig::HIREDIS)

add_test(NAME "clients: libraries" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_libraries.sh)
set_tests_properties("clients: libraries" PROPERTIES TIMEOUT 300 FIXTURES_SETUP client_libraries)
chainring_test_needs("clients: libraries" EXTENDED PACKAGES nodejs)

foreach(name router nodes tutorial caching locks sentinel logins)
  set(python ${Python3_EXECUTABLE})
  if(name MATCHES "^(caching|logins)$")
    set(python /usr/bin/python3)  # it is the one that sees Debian's python3-redis and python3-cryptography
  endif()
  add_test(NAME "clients: ${name}" COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties("clients: ${name}" PROPERTIES TIMEOUT 600 COST 30 FIXTURES_REQUIRED client_libraries
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;HIREDIS_BINARY=$<TARGET_FILE:router_hiredis>;\
NODE_PATH=${PROJECT_SOURCE_DIR}/build/clients/node_modules;\
PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster;PYTHONDONTWRITEBYTECODE=1")
  chainring_test_needs("clients: ${name}" EXTENDED PACKAGES python3-redis)
endforeach()
chainring_test_needs("clients: logins" PACKAGES python3-cryptography)
chainring_test_needs("clients: nodes" PACKAGES php-cli php-redis ruby-redis)
chainring_test_needs("clients: sentinel" PACKAGES php-cli php-redis ruby-redis)
cmake_host_system_information(RESULT debian_version QUERY DISTRIB_VERSION_ID)
if(NOT debian_version STREQUAL 12)  # Debian 12's ruby-redis includes the cluster client
  chainring_test_needs("clients: nodes" PACKAGES ruby-redis-clustering)
endif()
