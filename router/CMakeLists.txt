chainring_library(router
  LINK chainring_session chainring_engine chainring_ring chainring_protocol chainring_base
  PRIVATE PkgConfig::xxhash)
