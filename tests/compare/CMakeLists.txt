# Chainring beside redis-server: random sequences of commands, and recorded conversations.

add_executable(engine_server)
chainring_compile_together(engine_server cold SOURCES engine_server.cc)
target_link_libraries(engine_server PRIVATE chainring_engine)

set(environment "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")

add_test(NAME "compare: sequences" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/compare.py)
add_test(NAME "compare: several slots"
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/compare.py --slots several --keyspace --count 100
    --only replies)
add_test(NAME "compare: conversations"
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/conversations_test.py)
add_test(NAME "compare: imports"
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/imports.py string hash zset stream generic --count 100)
add_test(NAME "compare: users" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/users.py --recorded)
set(extended "compare: sequences" "compare: several slots" "compare: imports" "compare: users")
set_tests_properties(${extended} "compare: conversations"
  PROPERTIES TIMEOUT 600 COST 30 ENVIRONMENT "${environment}")
chainring_test_needs(${extended} "compare: conversations")
chainring_test_needs(${extended} EXTENDED)
foreach(placement unsharded spread)
  add_test(NAME "compare: ${placement}"
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/compare.py --${placement} --keyspace --count 30)
  set_tests_properties("compare: ${placement}" PROPERTIES TIMEOUT 600 COST 5 ENVIRONMENT "${environment}")
  chainring_test_needs("compare: ${placement}" EXTENDED)
endforeach()
