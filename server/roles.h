// Factories of the three roles for run_role(). Only this file links the roles.
#pragma once

#include "server/role_runner.h"

namespace chainring::server {

[[nodiscard]] RoleFactory factory_of(Role role);

}  // namespace chainring::server
