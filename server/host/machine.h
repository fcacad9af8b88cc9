// What identifies the machine or container that this process runs in. Thread-safety: safe.
#pragma once

#include <cstdint>
#include <string>

namespace chainring::server {

// Empty if the system does not tell it.
[[nodiscard]] std::string own_host_name();

// The name of a process that was given none: name_of_host() of the host name.
[[nodiscard]] std::string default_process_name();

// A number that is equal for all processes under one running kernel, also in different containers. It is 0 if the
// system does not tell it.
[[nodiscard]] uint64_t own_machine_id();

}  // namespace chainring::server
