find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(io_test
  LINK chainring_io fake_transport ${RAPIDCHECK}
  SOURCES
    closing_test.cc
    connecting_test.cc
    disk_test.cc
    http_server_test.cc
    local_socket_test.cc
    logger_test.cc
    loop_test.cc
    many_connections_test.cc
    read_buffer_test.cc
    real_clock_test.cc
    resolving_test.cc
    socket_ring_test.cc
    support.cc
    transfer_test.cc)

# Once more without io_uring, which not every system has.
catch_discover_tests(io_test TEST_SPEC "Network*,Loop*,HttpServer*" TEST_PREFIX "io_test by epoll: "
  EXTRA_ARGS --warn NoTests PROPERTIES TIMEOUT 600 ENVIRONMENT CHAINRING_TEST_RING=no)
