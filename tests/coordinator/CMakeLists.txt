file(GLOB whole_groups RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS cluster/*.cc)

find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(coordinator_tests LINK chainring_coordinator sim_disk ${RAPIDCHECK} EXCEPT ${whole_groups}
  SLOW "LockService: writes are bounced while the room*" "No LOCK command touches*"
       "Locks.read: KEYS and LOCK LIST are refused*" "RouterBook: heartbeats change nothing*"
       "TargetPlanner: restarted nodes get exactly*")

# Whole groups in the simulated world of tests/sim.
chainring_test(coordinator_group_tests LINK chainring_coordinator sim_world sim_disk fake_transport
  EXTENDED SOURCES ${whole_groups})
