find_package(ZLIB REQUIRED)

chainring_library(transfer
  LINK chainring_client chainring_node chainring_coordinator chainring_engine
  PRIVATE ZLIB::ZLIB)
