# Which files are compiled together, and how much they are optimized. cmake/modules.cmake explains why.
#
# Each line makes one translation unit from folders and files. A folder includes all below it that no other line names.
# The other sources of a target are one unit, at the target's level: hot for the product, and test for a Catch2 program.
# A unit that includes the headers of a role takes 10 to 20 seconds for them alone, so units should be large. Split one
# only when the compiler needs more memory for it than ./dev allows for each job.
#
#   hottest   -O2   Every request passes this code. g++ may inline more than its usual limit for a large unit.
#   hot       -O2   Requests for data pass this code.
#   warm      -O1   It loops over all slots or keys, or it waits for a disk anyway.
#   cold      -Og   It runs for an operator, or when a process starts.
#   test      -O0   It runs once.
#
# The levels warm_role and test_role also have the headers precompiled that all roles use.

chainring_unit(hot base/metrics)
chainring_unit(cold protocol/command/command_docs.cc protocol/command/command_markdown.cc
  protocol/command/differences.cc protocol/command/key_specs.cc protocol/command/syntax.cc protocol/usage/kind_table.cc
  protocol/usage/rule_choice.cc protocol/usage/spread_patterns.cc protocol/usage/usage_replies.cc
  protocol/wire/load_messages.cc protocol/wire/messages.cc
  protocol/wire/problems.cc protocol/wire/recovery_messages.cc protocol/wire/router_messages.cc
  protocol/wire/stop_messages.cc protocol/wire/questions.cc)
chainring_unit(hottest engine)
chainring_unit(hot engine/string engine/generic engine/hash engine/list engine/rdb engine/set engine/translation)
chainring_unit(hot engine/script engine/snapshot engine/stream engine/zset engine/keyspace/snapshots.cc)
chainring_unit(warm ring)
chainring_unit(cold io/logger.cc)
chainring_unit(warm_role router/export router/exports.cc router/stream)
chainring_unit(hottest session session/commands/transactions.cc session/users/judge.cc session/users/revocations.cc)
chainring_unit(warm_role session/commands session/users session/client/handshakes.cc
  session/diagnostics/flush_log.cc session/diagnostics/port_statistics.cc session/pubsub/listener_links.cc
  session/pubsub/tracking.cc session/pubsub/broadcast_sources.cc session/outage
  session/quarantine/quarantine.cc session/settings/setting_overrides.cc)

chainring_unit(hottest node/store node/chain node/deduplication node/execution node/keys/request_keys.cc)
chainring_unit(hot node node/disk/append_log.cc node/disk/log_format.cc node/disk/log_writer.cc)
chainring_unit(warm_role node/backup node/disk node/limits node/moving node/coordinator_client.cc node/make_node.cc
  node/node_metrics.cc node/store/defragmenter.cc
  node/chain/copy_source.cc node/chain/learner.cc node/chain/levelling.cc node/chain/membership.cc
  node/keys/moved_keys_check.cc node/serve/cluster_commands.cc node/serve/cluster_view.cc node/serve/leader_requests.cc
  node/transaction/whole_keyspace.cc node/usage/hit_curve.cc node/usage/key_census.cc
  node/usage/home_census.cc node/usage/striped_walk.cc)
chainring_unit(warm_role coordinator coordinator/requests/grants.cc coordinator/requests/replies.cc)
chainring_unit(cold coordinator/status coordinator/requests coordinator/make_coordinator.cc
  coordinator/group/founding.cc coordinator/group/group_change.cc coordinator/group/identity.cc
  coordinator/group/name_claims.cc coordinator/group/strangers.cc coordinator/ring/node_count.cc
  coordinator/ring/orderly_stop.cc coordinator/ring/plan_log.cc coordinator/ring/rules_check.cc
  coordinator/ring/scaler.cc)
chainring_unit(cold coordinator/report)
if(CHAINRING_PROFILE)  # This build optimizes everything, so the two largest units would need too much memory.
  chainring_unit(hot node/transaction node/keys)
  chainring_unit(hot coordinator/locks coordinator/group)
endif()

chainring_unit(cold console)
chainring_unit(cold server)
chainring_unit(hot server/measured_process.cc)
chainring_unit(hot server/allocator)
chainring_unit(cold client)
chainring_unit(cold supervisor)
chainring_unit(warm transfer)
chainring_unit(cold cli)

foreach(folder session node coordinator router releases)
  chainring_unit(test_role tests/${folder})
endforeach()
