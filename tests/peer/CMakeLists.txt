find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(peer_test LINK chainring_peer fake_transport ${RAPIDCHECK}
  SLOW "PieceSender: frames arrive whole*")
