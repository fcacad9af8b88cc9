find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(io_test
  LINK chainring_io fake_transport ${RAPIDCHECK})

# Once more without io_uring, which not every system has.
catch_discover_tests(io_test TEST_SPEC "Network*,Loop*,HttpServer*" TEST_PREFIX "io_test by epoll: "
  EXTRA_ARGS --warn NoTests PROPERTIES TIMEOUT 600 ENVIRONMENT CHAINRING_TEST_RING=no)
