#include "router/make_router.h"

#include "router/router.h"

namespace chainring::router {

std::unique_ptr<Process> make_router(Settings settings, Transport& transport, Random& random, Log& log,
                                     session::RoleFacts facts) {
  return std::make_unique<Router>(std::move(settings), transport, random, log, std::move(facts));
}

}  // namespace chainring::router
