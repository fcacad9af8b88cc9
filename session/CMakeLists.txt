find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)

chainring_library(session
  LINK chainring_base chainring_protocol chainring_engine chainring_peer
  PRIVATE OpenSSL::Crypto)
