find_package(CLI11 REQUIRED)

chainring_library(console
  LINK chainring_io chainring_protocol chainring_base
  PRIVATE CLI11::CLI11)
