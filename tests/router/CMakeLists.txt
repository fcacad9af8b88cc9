find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(router_test
  LINK chainring_router fake_transport sim_disk ${RAPIDCHECK}
  SLOW "Router: with patience*" "Router: without patience*" "Router.SCAN: nothing is missed while slots move*")
