chainring_library(router
  LINK chainring_session chainring_engine chainring_ring chainring_protocol chainring_base
  SOURCES
    blocking.cc
    dispatcher.cc
    every_router.cc
    fanout.cc
    flush.cc
    lane.cc
    links.cc
    merge.cc
    node_info.cc
    operation.cc
    other_routers.cc
    reader.cc
    route.cc
    router.cc
    router_channels.cc
    router_leader.cc
    router_metrics.cc
    router_observing.cc
    router_scripts.cc router_transactions.cc
    router_waiting.cc
    scan.cc
    slot_queue.cc
    split.cc
    waiting_keys.cc)
