find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(router_test
  LINK chainring_router fake_transport ${RAPIDCHECK}
  SOURCES
    blocking_test.cc
    channels_test.cc
    coordinators_test.cc
    failure_test.cc
    flush_test.cc
    forward_test.cc
    large_test.cc
    limits_test.cc
    merge_test.cc
    order_test.cc
    other_routers_test.cc
    reads_test.cc
    rig.cc
    route_test.cc
    rules_test.cc
    scan_test.cc
    settings_test.cc
    split_test.cc
    tracking_test.cc
    transaction_test.cc
    wide_test.cc)
