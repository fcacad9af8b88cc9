find_library(RAPIDCHECK rapidcheck REQUIRED)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS SSL Crypto)

chainring_test(io_test
  LINK chainring_io fake_transport fixtures ${RAPIDCHECK} OpenSSL::SSL OpenSSL::Crypto)

# Once more without io_uring, which not every system has.
chainring_add_cases(io_test "io_test by epoll:" SPEC "Network*,Loop*,HttpServer*"
  PROPERTIES ENVIRONMENT CHAINRING_TEST_RING=no)
