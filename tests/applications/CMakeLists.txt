add_test(NAME applications COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/applications_test.py)
set_tests_properties(applications PROPERTIES TIMEOUT 600 COST 60 FIXTURES_REQUIRED client_libraries
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;NODE_PATH=${PROJECT_SOURCE_DIR}/build/clients/node_modules;\
PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster;PYTHONDONTWRITEBYTECODE=1")
# The Debian release determines the versions of these applications. Those of npm are in tests/clients/package-lock.json.
set(application_packages python3-redis python3-django-redis python3-dogpile.cache python3-celery python3-rq php-cli
  php-redis php-laravel-framework ruby-sidekiq)
chainring_test_needs(applications EXTENDED PACKAGES ${application_packages})

add_test(NAME "applications: budgets" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/budgets_test.py)
set_tests_properties("applications: budgets" PROPERTIES TIMEOUT 600 COST 20
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
chainring_test_needs("applications: budgets" EXTENDED)

add_test(NAME "applications: bad days" COMMAND ${PROJECT_SOURCE_DIR}/tests/torture/in_namespaces.sh
  ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/bad_days_test.py)
# It runs alone because its hosts have the default lease.
set_tests_properties("applications: bad days" PROPERTIES TIMEOUT 600 RUN_SERIAL ON FIXTURES_REQUIRED client_libraries
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;NODE_PATH=${PROJECT_SOURCE_DIR}/build/clients/node_modules;\
PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/torture")
chainring_test_needs("applications: bad days" EXTENDED PACKAGES iproute2 iptables)

add_test(NAME "applications: journey" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/journey_test.py)
set_tests_properties("applications: journey" PROPERTIES TIMEOUT 600 COST 60 FIXTURES_REQUIRED client_libraries
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;NODE_PATH=${PROJECT_SOURCE_DIR}/build/clients/node_modules;\
PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
chainring_test_needs("applications: journey" EXTENDED PACKAGES ${application_packages})
