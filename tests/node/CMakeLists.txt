chainring_test(node_tests LINK chainring_node fake_transport SOURCES
  requests_test.cc blocking_test.cc chain_property_test.cc chain_test.cc channels_test.cc cluster_view_test.cc
  copy_pace_test.cc copy_rate_test.cc copy_room_test.cc copy_source_test.cc copy_window_test.cc encoding_limits_test.cc
  eviction_test.cc
  outbox_test.cc transaction_locks_test.cc key_waiters_test.cc keys_walk_test.cc learn_test.cc lease_test.cc
  leader_requests_test.cc long_commands_test.cc memory_pressure_test.cc node_clients_test.cc node_memory_test.cc
  node_reads_test.cc node_test.cc rules_test.cc scripts_test.cc sender_log_test.cc shared_test.cc slot_uses_test.cc
  store_transaction_test.cc
  tail_answers_test.cc transactions_test.cc turn_share_test.cc wide_reads_test.cc reply_frames_test.cc)
