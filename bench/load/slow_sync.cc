// A library for LD_PRELOAD that replaces each fdatasync by a pause of $SYNC_MICROS. So every process seems to have a
// disk of its own with that latency. Nothing is durable under it.
#include <unistd.h>

#include <cstdlib>

extern "C" int fdatasync(int /*fd*/) {
  const char* const micros = std::getenv("SYNC_MICROS");
  if (micros != nullptr) ::usleep(static_cast<useconds_t>(std::strtoul(micros, nullptr, 10)));
  return 0;
}
