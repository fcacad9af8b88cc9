find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(base_test
  LINK chainring_base fake_transport ${RAPIDCHECK})
