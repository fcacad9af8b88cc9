// Factories of the three roles for run_role(). Only this file knows the roles' classes.
#pragma once

#include "cli/role/role_runner.h"

namespace chainring::cli {

[[nodiscard]] RoleFactory factory_of(Role role);

}  // namespace chainring::cli
