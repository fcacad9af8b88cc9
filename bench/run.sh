#!/usr/bin/env bash
# ./dev bench [PART...] [--seconds S] [--before PROGRAM] [--write]: speed beside Redis; --help lists the parts.
# ./dev bench commands [PATTERN...] [--all] [--rows]: the CPU time of every command, beside Redis; see --help.
# ./dev bench count [LOAD...] [--nodes N]: instructions, copied bytes and the kernel's work for each request and role.
# ./dev bench nodes [LOAD...] [--before PROGRAM]: the CPU time of keys at home and spread, on 3 to 12 nodes.
# ./dev bench zones: the latency of reads in three zones, and the bytes that cross zones, beside Redis.
# ./dev bench applications [APPLICATION...]: job queues and caches on hosts that are apart, beside Redis; see --help.
# ./dev bench applications --grown [--nodes N] [--live]: the libraries on more hosts, beside a spread cache.
# ./dev bench applications --move [QUEUE...]: the suggested placement rule moves the keys of a long, busy queue.
# ./dev bench applications --move keys [CASE...] [--keys N]: a switch of sharding spreads all keys, and gathers them.
# ./dev bench hops: allocations and copies on each hop of a write.
# ./dev bench transactions [--rounds N]: EXEC and scripts over several slots, beside those in one.
# ./dev bench several [CASE...]: what touches several slots or takes long, and what others wait, beside redis-server.
# ./dev bench messages [--rounds N]: PUBLISH to many listeners and BLPOP by many workers, beside redis-server.
# ./dev bench locks [PART...] [--quick]: locks beside --etcd PATH and --valkey PATH, failover, snapshots; see --help.
# ./dev bench reads [--seconds S]: reads from any member beside reads from the head.
# ./dev bench pipe [PART...] [--before PROGRAM]: bulk loads and overload, and what they cost others, beside Redis.
# ./dev bench memory [WORD...]: bytes that values of every type take, beside redis-server.
# ./dev bench hits [HISTORY...]: hit ratios of a full cache, beside each --peer PATH.
# ./dev bench hits --trace FILE...: the same for real traces on three copies, also beside LRU, S3-FIFO and the optimum.
# ./dev bench usage [--trace FILE...]: how accurate `chainring top` and the predicted hit ratios are.
# ./dev bench cache [TABLE...] [--before PROGRAM]: memory, compression and kept keys of a full cache; see --help.
# ./dev bench large [KIND...]: what others wait for a value of ten million elements, or for one element of 100 MB.
# ./dev bench disk [--keys N]: import, backup under load, orderly stop and start, beside redis-server.
# ./dev bench backup [--megabytes N]: what a backup costs in throughput, latency, memory and CPU time, beside BGSAVE.
# ./dev bench persistence [PART...]: writes and rewrites with appendonly yes, beside Valkey.
# ./dev bench durable [--rounds N]: writes with appendfsync always, beside Redis with and without replicas, and etcd.
# ./dev bench standby [--share X]: the lag of a standby, its cost at the source, and the pause of a planned switch.
# ./dev bench recovery [--megabytes N...] [--program PATH]: restarts, a repair and a crash of all nodes, beside Redis.
# ./dev bench security [PART...] [--before PROGRAM]: what users and TLS cost, beside what they cost in Valkey.
# ./dev bench reconnects [--clients N]: whether a node keeps its lease while 10,000 TLS clients connect at once.
# ./dev bench page: what open pages cost a router, and a cluster of 200 members the browser.
# ./dev bench ring [ARGS]: how good the placement of slots is; a wrong argument prints the right ones.
# ./dev bench failover [--rounds N] [--quick]: what clients see when something fails and while slots move; see --help.
# ./dev bench failover --under-up [--rounds N]: the pause of writes when a node of `chainring up` is killed or frozen.
# ./dev bench failover --sick [PART...]: paused, slow and lossy hosts and slow syncs, beside Valkey with two replicas.
# ./dev bench failover --links [FAULT...]: the p99 at a healthy host, 15 s after a fault of a link or a zone.
# ./dev bench sentinel [--rounds N]: what Sentinel clients see when their router is drained, killed or frozen.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."

if [[ ${1:-} == ring ]]; then
  cmake --build build/release --target ring_quality >&2
  exec build/release/bench/ring/ring_quality "${@:2}"
fi
export CHAINRING_BINARY=${CHAINRING_BINARY:-$PWD/build/release/cli/chainring} PYTHONDONTWRITEBYTECODE=1
if [[ ${1:-} == failover && ${2:-} == --under-up ]]; then
  PYTHONPATH=tests/cluster exec python3 bench/failover_under_up.py "${@:3}"
fi
if [[ ${1:-} == failover ]]; then
  if [[ -z ${LOAD_BINARY:-} ]]; then cmake --build build/release --target cluster_load >&2; fi
  export LOAD_BINARY=${LOAD_BINARY:-$PWD/build/release/bench/load/cluster_load}
  export PYTHONPATH=$PWD/tests/cluster:$PWD/tests/torture
  if [[ ${2:-} == --links ]]; then exec tests/torture/in_namespaces.sh python3 bench/failover_links.py "${@:3}"; fi
  # The namespaces have no network, so the peer is installed before.
  if [[ " $* " != *" --peer"* ]]; then PYTHONPATH=bench python3 -c 'import peers; peers.current("valkey")'; fi
  if [[ ${2:-} == --sick ]]; then exec tests/torture/in_namespaces.sh python3 bench/failover_sick.py "${@:3}"; fi
  exec tests/torture/in_namespaces.sh python3 bench/failover.py "${@:2}"
fi
if [[ ${1:-} == sentinel ]]; then
  tests/clients/install_libraries.sh >&2
  export NODE_PATH=$PWD/build/clients/node_modules
  PYTHONPATH=tests/cluster:tests/clients exec python3 bench/sentinel.py "${@:2}"
fi
if [[ ${1:-} == page ]]; then
  PYTHONPATH=bench:tests/cluster:tests/page exec /usr/bin/python3 bench/page/cost.py
fi
if [[ ${1:-} == commands ]]; then set -- sweep "${@:2}"; fi
if [[ ${1:-} =~ ^(security|reconnects|sweep)$ ]]; then
  exec /usr/bin/python3 "bench/$1.py" "${@:2}"  # this Python sees Debian's python3-cryptography
fi
if [[ ${1:-} == hops ]]; then
  cmake --build build/release --target write_hops >&2
  exec build/release/tests/sim/write_hops
fi
if [[ ${1:-} == zones || ${1:-} == pipe ]]; then
  PYTHONPATH=tests/cluster:tests/torture exec python3 "bench/$1.py" "${@:2}"
fi
if [[ ${1:-} == transactions ]]; then
  cmake --build build/release --target transactions >&2
  export TRANSACTIONS_BINARY=$PWD/build/release/bench/load/transactions
fi
if [[ ${1:-} == messages ]]; then
  cmake --build build/release --target messages >&2
  export MESSAGES_BINARY=$PWD/build/release/bench/load/messages
fi
if [[ ${1:-} =~ ^(locks|durable)$ && -z ${LOCK_PAIRS_BINARY:-} ]]; then
  cmake --build build/release --target lock_pairs slow_sync >&2
  export LOCK_PAIRS_BINARY=$PWD/build/release/bench/load/lock_pairs
fi
if [[ "${*:1:3}" == "applications --move keys" ]]; then set -- move_keys "${@:4}"; fi
if [[ ${1:-} == applications ]]; then
  tests/clients/install_libraries.sh >&2
  export NODE_PATH=$PWD/build/clients/node_modules
  export PYTHONPATH=tests/cluster:tests/torture
  if [[ ${2:-} == --move ]]; then exec /usr/bin/python3 bench/applications_move.py "${@:3}"; fi
  if [[ ${2:-} == --grown ]]; then exec /usr/bin/python3 bench/applications_grown.py "${@:3}"; fi
  exec /usr/bin/python3 bench/applications.py "${@:2}"
fi
case ${1:-} in
  transactions | several | messages | locks | memory | hits | usage | cache | large | recovery)
    exec python3 "bench/$1.py" "${@:2}"
    ;;
esac
if [[ -z ${BATCHES_BINARY:-} ]]; then cmake --build build/release --target batches >&2; fi
export BATCHES_BINARY=${BATCHES_BINARY:-$PWD/build/release/bench/load/batches}
if [[ ${1:-} == count && -z ${COPIED_BYTES_LIBRARY:-} ]]; then
  cmake --build build/release --target copied_bytes >&2
  export COPIED_BYTES_LIBRARY=$PWD/build/release/bench/load/libcopied_bytes.so
fi
case ${1:-} in
  count | nodes | reads | disk | backup | persistence | durable | standby | move_keys)
    exec python3 "bench/$1.py" "${@:2}"
    ;;
esac
exec python3 bench/speed.py "$@"
