chainring_library(router
  LINK chainring_session chainring_engine chainring_ring chainring_protocol chainring_base
  SOURCES
    blocking.cc
    every_router.cc
    fanout.cc
    flush.cc
    links.cc
    merge.cc
    node_info.cc
    operation.cc
    other_routers.cc
    route.cc
    router.cc
    router_channels.cc
    router_leader.cc
    router_metrics.cc
    router_observing.cc
    router_scripts.cc router_transactions.cc
    router_waiting.cc
    scan.cc
    split.cc
    waiting_keys.cc)
