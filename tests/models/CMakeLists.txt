add_test(NAME "models: locks answer steps"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/lock_steps.py --check)
add_test(NAME "models: the orderly stop" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/orderly_stop.py)
add_test(NAME "models: the append-only log"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/append_only_log.py)
chainring_test_needs("models: locks answer steps" "models: the orderly stop" "models: the append-only log" CLOCKLESS)
