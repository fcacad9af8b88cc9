chainring_test(releases_test LINK chainring_coordinator chainring_node engine_session sim_disk)

add_test(NAME "releases: list" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/list_test.py)
chainring_test_needs("releases: list" QUICK)
