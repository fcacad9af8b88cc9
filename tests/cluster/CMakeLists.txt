# Real processes. They start clusters of their own on free ports and in directories of their own. `shared` and `locks`
# run the modules that they name.
foreach(name up shared coordinators failure secrets reshard moves recover routers upgrade long_elements cache memory
             locks stored_replies protected kept_keys compressed script_users workers expiry_hold restart moving_keys
             other_cluster recover_from_logs recover_users user_commands presence probes scaling info top advice
             cache_backup messages laggards unsharded default_log replica standby_state)
  add_test(NAME "cluster: ${name}" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties("cluster: ${name}" PROPERTIES TIMEOUT 900 COST 15
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")
  chainring_test_needs("cluster: ${name}")
endforeach()
set_tests_properties("cluster: shared" "cluster: cache" "cluster: cache_backup" "cluster: memory" PROPERTIES COST 60)
set_tests_properties("cluster: locks" "cluster: workers" PROPERTIES COST 30)
# By Debian's Python, whichever comes first in the path: it is the one that sees Debian's python3-redis.
add_test(NAME "cluster: scripts" COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py)
chainring_test_needs("cluster: scripts" PACKAGES python3-redis)
set_tests_properties("cluster: scripts" PROPERTIES TIMEOUT 900 COST 15
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")

add_test(NAME "cluster: host_memory" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/host_memory_test.py)
chainring_test_needs("cluster: host_memory" EXTENDED)
set_tests_properties("cluster: host_memory" PROPERTIES TIMEOUT 900 COST 60
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>")

add_test(NAME "cluster: restored_host"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/restored_host_test.py)
chainring_test_needs("cluster: restored_host" EXTENDED WAITS)
set_tests_properties("cluster: restored_host" PROPERTIES TIMEOUT 900 COST 60
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>")

foreach(name host_list host_backup)
  add_test(NAME "cluster: ${name}" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  chainring_test_needs("cluster: ${name}" EXTENDED WAITS)
  set_tests_properties("cluster: ${name}" PROPERTIES TIMEOUT 900 COST 120
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>")
endforeach()

add_test(NAME "cluster: own_disk" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/own_disk_test.py)
chainring_test_needs("cluster: own_disk" PACKAGES iproute2)
set_tests_properties("cluster: own_disk" PROPERTIES TIMEOUT 900 COST 20
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/disk")

foreach(name connecting transfer_rights host router_inside)
  add_test(NAME "cluster: ${name}" COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  chainring_test_needs("cluster: ${name}" PACKAGES python3-cryptography python3-redis)
  set_tests_properties("cluster: ${name}" PROPERTIES TIMEOUT 900 COST 15
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")
endforeach()
set_tests_properties("cluster: host" PROPERTIES COST 280)
set_tests_properties("cluster: kept_keys" "cluster: compressed" PROPERTIES COST 80)
add_test(NAME "cluster: environment" COMMAND ${PROJECT_SOURCE_DIR}/tests/torture/in_namespaces.sh
  ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/environment_test.py)
chainring_test_needs("cluster: environment" PACKAGES iproute2)
set_tests_properties("cluster: environment" PROPERTIES TIMEOUT 900 COST 10
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")
add_test(NAME "cluster: tls" COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/tls_test.py)
chainring_test_needs("cluster: tls" PACKAGES python3-cryptography openssl)
set_tests_properties("cluster: tls" PROPERTIES TIMEOUT 900 COST 20
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")

foreach(name container host_network)
  add_test(NAME "cluster: ${name}" COMMAND ${PROJECT_SOURCE_DIR}/tests/torture/in_namespaces.sh
    ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  chainring_test_needs("cluster: ${name}" PACKAGES iproute2)
  set_tests_properties("cluster: ${name}" PROPERTIES TIMEOUT 900 COST 15
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1")
endforeach()

# The program with commands that crash on purpose. The linker puts crashing_commands.cc between the product's own
# objects, so the product has no such code.
add_executable(chainring_crashing crashing_commands.cc
  "$<FILTER:$<TARGET_OBJECTS:chainring>,INCLUDE,/(main|roles)[.]cc>")
add_dependencies(chainring_crashing chainring)
target_link_libraries(chainring_crashing
  PRIVATE chainring_cli chainring_node chainring_router chainring_coordinator chainring_allocator)
set(command_and_args RKNS0_11CommandSpecESt4spanIKSt17basic_string_viewIcSt11char_traitsIcEELm18446744073709551615EE)
target_link_options(chainring_crashing PRIVATE
  LINKER:--wrap=_ZN9chainring8protocol13key_positionsE${command_and_args}RSt6vectorImSaImEE
  LINKER:--wrap=_ZN9chainring8protocol14answer_commandE${command_and_args}RNS0_11ReplyWriterE
  LINKER:--wrap=_ZN9chainring7session7Clients8completeENS0_6TicketESt17basic_string_viewIcSt11char_traitsIcEE
  LINKER:--wrap=_ZN9chainring6engine24register_string_commandsERNS0_8DispatchE
  LINKER:--wrap=_ZN9chainring6engine8Database5applyEtSt17basic_string_viewIcSt11char_traitsIcEE)
foreach(name crash assertions)
  add_test(NAME "cluster: ${name}" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties("cluster: ${name}" PROPERTIES TIMEOUT 900 COST 40
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring_crashing>;PYTHONDONTWRITEBYTECODE=1")
  chainring_test_needs("cluster: ${name}")
endforeach()

foreach(name coordinators secrets moves recover upgrade long_elements memory protected script_users expiry_hold
             recover_from_logs recover_users user_commands presence probes scaling connecting transfer_rights
             kept_keys compressed stored_replies other_cluster environment container crash assertions advice moving_keys
             cache_backup own_disk default_log host_network replica standby_state)
  chainring_test_needs("cluster: ${name}" EXTENDED)
endforeach()
foreach(name locks workers reshard advice moving_keys unsharded
             up coordinators secrets recover routers upgrade script_users expiry_hold restart recover_from_logs
             recover_users user_commands presence probes scaling connecting transfer_rights environment container
             other_cluster tls assertions host router_inside own_disk default_log host_network standby_state)
  chainring_test_needs("cluster: ${name}" WAITS)
endforeach()

chainring_main_cases("cluster: shared" 10 clients_test.Tools.test_redis_cli_answers_as_one_redis
  clients_test.Tools.test_scan_finds_every_key_once transactions_test.Transactions.test_answers_are_those_of_redis
  transactions_test.Transactions.test_answers_over_many_slots_are_those_of_redis rules_test.Rules.test_the_command_line
  metrics_test.Metrics.test_what_was_done_is_counted_where_it_was_done newer_streams_test newer_strings_test)
chainring_test_needs("cluster: shared" PACKAGES prometheus)  # its main cases do without
chainring_main_cases("cluster: locks" 15 locks.waiting_test locks.guards_test)
chainring_main_cases("cluster: cache" 10 cache_test.FullCache.test_a_lowered_limit_evicts_only_the_difference)
chainring_main_cases("cluster: tls" 5 tls_test.LoneRouter.test_every_port_takes_tls_and_tls_port_takes_nothing_else
  tls_test.Clusters.test_links_are_encrypted_process_by_process_and_the_previous_secret_still_works)
chainring_main_cases("cluster: host" 10 host_test.Life.test_three_hosts_keep_their_keys_through_a_crash_and_a_stop)
chainring_main_cases("cluster: router_inside" 5 router_inside_test.Reads)
chainring_main_cases("cluster: top" 5
  top_test.Top.test_it_shows_keys_prefixes_commands_and_locks_only_to_who_may_read_all_keys)
chainring_main_cases("cluster: workers" 5 workers_test.UnderUp)

foreach(name standby followed_export)
  add_test(NAME "cluster: ${name}" COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  chainring_test_needs("cluster: ${name}" WAITS PACKAGES python3-cryptography)
  set_tests_properties("cluster: ${name}" PROPERTIES TIMEOUT 900 COST 60
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>")
endforeach()
chainring_test_needs("cluster: followed_export" EXTENDED)
chainring_main_cases("cluster: standby" 10
  standby_test.Switch.test_a_planned_switch_loses_nothing_and_the_old_site_follows)
chainring_main_cases("cluster: unsharded" 15 unsharded_test.Unsharded.test_only_the_command_switches_sharding
  unsharded_test.Unsharded.test_a_cache_that_comes_after_the_growth_is_spread_too)
