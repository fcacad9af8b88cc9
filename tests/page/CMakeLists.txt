# By Debian's Python, which sees Debian's python3-selenium.
add_test(NAME "page: in a browser" COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/page_test.py)
set_tests_properties("page: in a browser" PROPERTIES TIMEOUT 600 COST 30
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
chainring_test_needs("page: in a browser" EXTENDED PACKAGES chromium chromium-driver python3-selenium fonts-dejavu-core)
