add_subdirectory(report)

chainring_library(coordinator
  LINK chainring_report chainring_engine chainring_raft chainring_ring chainring_session
  EXCEPT report)
