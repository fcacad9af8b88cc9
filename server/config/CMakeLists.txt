find_path(TOMLPLUSPLUS toml++/toml.h REQUIRED)

chainring_library(config LINK chainring_console chainring_io)
