# Which files are compiled together, and how much they are optimized. cmake/modules.cmake explains why.
#
# Each line makes one translation unit from folders and files. A folder does not include its subfolders. A folder that
# is not listed is a unit of its own, at the level of its target: hot for the product, and test for a Catch2 program.
# A unit that includes the headers of a role takes 10 to 20 seconds for them alone, so add a new folder to a unit that
# exists. The compiler may take 1500 MB for a unit, which is what ./dev allows for each job.
#
#   hottest   -O2   Every request passes this code. g++ may inline more than its usual limit for a large unit.
#   hot       -O2   Requests pass this code.
#   warm      -O1   No request passes it, but it loops over all slots or keys.
#   cold      -Og   It runs for an operator, or when a process starts.
#   test      -O0   It runs once.

chainring_unit(hot base base/settings base/world)
chainring_unit(hot protocol protocol/command protocol/usage protocol/users protocol/wire)
chainring_unit(hottest engine engine/change engine/compression engine/eviction engine/keyspace engine/packed)
chainring_unit(hot engine/string engine/generic engine/rdb)
chainring_unit(hot engine/hash engine/list engine/set)
chainring_unit(hot engine/script engine/script/libraries)
chainring_unit(hot raft raft/storage)
chainring_unit(hot io io/net io/tls)
chainring_unit(hottest session session/client session/diagnostics session/quarantine session/sender
  session/settings)
chainring_unit(hot session/commands session/pubsub session/users)

chainring_unit(hot node node/member node/serve node/channels node/disk/append_log.cc node/disk/log_format.cc
  node/disk/log_writer.cc)
chainring_unit(hottest node/store node/chain node/deduplication node/execution node/limits)
chainring_unit(hot node/transaction node/keys node/moving)
chainring_unit(hot node/disk node/usage)

chainring_unit(hot coordinator coordinator/locks coordinator/group/cluster_clock.cc coordinator/group/group_links.cc
  coordinator/group/peers.cc coordinator/group/raft_group.cc coordinator/requests/replies.cc coordinator/state/state.cc)
chainring_unit(warm coordinator/ring coordinator/health coordinator/group coordinator/state
  coordinator/requests/grants.cc)
chainring_unit(cold coordinator/status coordinator/requests)
chainring_unit(cold coordinator/report)

chainring_unit(hot router router/export router/flow router/operation router/order router/peer router/route
  router/script router/sentinel router/transaction router/waiting)

chainring_unit(cold console)
chainring_unit(cold server server/dashboard server/host server/parent)
chainring_unit(cold server/config)
chainring_unit(cold client)
chainring_unit(cold supervisor supervisor/up supervisor/workers)
chainring_unit(warm transfer transfer/follow transfer/input transfer/replay transfer/scan transfer/source)
chainring_unit(cold cli cli/commands cli/lock cli/users)

chainring_unit(warm tests/sim/clients tests/sim/faults tests/sim/power)
chainring_unit(warm tests/sim/cluster.cc tests/sim/hosts.cc tests/sim/invariants.cc tests/sim/lock_invariants.cc
  tests/sim/greedy tests/sim/users)
chainring_unit(test tests/sim/clients/calls_test.cc tests/sim/users/rights_history_test.cc)
chainring_unit(test tests/base tests/base/metrics tests/base/settings)
chainring_unit(test tests/protocol tests/protocol/command tests/protocol/users tests/protocol/wire)
chainring_unit(test tests/engine/hash tests/engine/list tests/engine/set tests/engine/stream tests/engine/zset
  tests/engine/rdb tests/engine/script)
chainring_unit(test tests/io tests/io/net tests/io/tls)
chainring_unit(test tests/session tests/session/client tests/session/commands tests/session/pubsub
  tests/session/quarantine tests/session/sender tests/session/users)
chainring_unit(test tests/node tests/node/chain tests/node/channels tests/node/deduplication tests/node/member
  tests/node/usage)
chainring_unit(test tests/node/store tests/node/disk tests/node/execution tests/node/limits)
chainring_unit(test tests/node/serve tests/node/keys tests/node/transaction)
chainring_unit(test tests/coordinator/state tests/coordinator/group tests/coordinator/requests tests/coordinator/status)
chainring_unit(test tests/router/operation tests/router/export tests/router/peer tests/router/route
  tests/router/sentinel tests/router/order tests/router/waiting)
chainring_unit(test tests/coordinator/ring tests/coordinator/health tests/coordinator/locks)
chainring_unit(test tests/server/config tests/server/dashboard tests/server/host tests/server/parent)
chainring_unit(test tests/supervisor tests/supervisor/up tests/supervisor/workers)
chainring_unit(test tests/cli tests/cli/commands tests/cli/lock tests/cli/users)
