find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(session_test
  LINK chainring_session fake_transport ${RAPIDCHECK}
  SLOW "Clients: the readers of a key that no longer fits*")
