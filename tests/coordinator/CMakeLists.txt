chainring_test(coordinator_tests LINK chainring_coordinator sim_disk SOURCES
  answers_test.cc barrier_test.cc change_meter_test.cc cluster_clock_test.cc entries_test.cc founding_test.cc
  group_change_test.cc lease_test.cc lock_attempt_test.cc lock_flush_test.cc lock_order_test.cc lock_participant_test.cc
  lock_service_order_test.cc lock_service_retry_test.cc lock_service_test.cc lock_service_turn_test.cc
  lock_transaction_test.cc locks_test.cc lost_slots_test.cc mover_test.cc name_claims_test.cc orderly_stop_test.cc
  planner_test.cc recovery_test.cc rules_test.cc script_space_test.cc shared_settings_test.cc state_ring_test.cc
  state_test.cc status_test.cc suspect_tracker_test.cc table_feed_test.cc)
set_source_files_properties(entries_test.cc locks_test.cc shared_settings_test.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_TESTDATA=\"${CMAKE_CURRENT_SOURCE_DIR}/testdata\"")

# Whole groups in the simulated world of tests/sim.
chainring_test(coordinator_group_tests LINK chainring_coordinator sim_disk SOURCES
  clock_group_test.cc direct_client.cc group.cc group_members_test.cc group_test.cc lock_group_test.cc
  names_group_test.cc recovery_group_test.cc shared_group_test.cc
  ${PROJECT_SOURCE_DIR}/tests/sim/world.cc)
