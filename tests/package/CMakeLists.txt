# What an installation has beside the program, and installations on a bare Debian.
add_test(NAME "package: alarms" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/alarms_test.py)
set_tests_properties("package: alarms" PROPERTIES COST 60
  ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
add_test(NAME "package: chart" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/chart_files_test.py)
add_test(NAME "package: completion" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/completion_test.py)
set_tests_properties("package: completion" PROPERTIES
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;\
CHAINRING_COMPLETION=${PROJECT_BINARY_DIR}/packaging/completion.bash")
add_test(NAME "package: install" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh)
# It runs alone, because its hosts have the short leases of a real installation.
set_tests_properties("package: install" PROPERTIES TIMEOUT 1200 RUN_SERIAL ON FIXTURES_REQUIRED client_libraries
  ENVIRONMENT "CHAINRING_BUILD=${PROJECT_BINARY_DIR};NODE_PATH=${PROJECT_SOURCE_DIR}/build/clients/node_modules;\
PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/applications;PYTHONDONTWRITEBYTECODE=1")
chainring_test_needs("package: alarms" EXTENDED PACKAGES prometheus)
chainring_test_needs("package: chart")
chainring_test_needs("package: completion")
chainring_test_needs("package: install" EXTENDED TARGETS chainring PACKAGES mmdebstrap dpkg-dev file iproute2
  python3-redis python3-django-redis python3-dogpile.cache python3-celery python3-rq php-cli php-redis
  php-laravel-framework ruby-sidekiq)

add_test(NAME "package: systems" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/systems_test.py)
chainring_test_needs("package: systems")

if(NOT CHAINRING_SANITIZE)  # the sanitizers are shared libraries
  add_test(NAME "package: release" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/release_test.py)
  set_tests_properties("package: release" PROPERTIES COST 15 ENVIRONMENT CHAINRING_BUILD=${PROJECT_BINARY_DIR})
  chainring_test_needs("package: release" EXTENDED TARGETS chainring_portable PACKAGES dpkg-dev file)
  # An installation writes the units for its prefix into the build directory.
  set_tests_properties("package: install" "package: release" PROPERTIES RESOURCE_LOCK installation)
endif()
