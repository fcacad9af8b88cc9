find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)

chainring_library(peer LINK chainring_base chainring_protocol PRIVATE OpenSSL::Crypto)
