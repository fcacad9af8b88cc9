#include "server/host/process_figures.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "base/hex_id.h"
#include "base/random.h"
#include "base/text.h"
#include "io/entropy.h"
#include "io/real_clock.h"
#include "io/whole_file.h"
#include "server/config/machine.h"

namespace chainring::server {
namespace {

Micros micros(const timeval& time) { return time.tv_sec * kMicrosPerSecond + time.tv_usec; }

}  // namespace

Micros read_wanted_cpu() {
  static uint64_t waited_ns = 0;
  uint64_t used = 0, waited = 0;
  if (std::ifstream("/proc/thread-self/schedstat") >> used >> waited) waited_ns = waited;
  return io::read_thread_cpu() + static_cast<Micros>(waited_ns / 1000);
}

void refresh_figures(session::ProcessFigures& figures) {
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0) {
    figures.cpu_user = micros(usage.ru_utime);
    figures.cpu_system = micros(usage.ru_stime);
  }
  const int64_t page_bytes = ::sysconf(_SC_PAGESIZE);
  figures.system_memory_bytes = ::sysconf(_SC_PHYS_PAGES) * page_bytes;
  std::ifstream statm("/proc/self/statm");
  int64_t pages = 0;
  int64_t resident = 0;
  if (statm >> pages >> resident) figures.rss_bytes = resident * page_bytes;
}

void count_files(session::ProcessFigures& figures) {
  std::error_code failed;
  const std::filesystem::directory_iterator files("/proc/self/fd", failed);
  if (!failed) figures.open_files = static_cast<uint64_t>(std::distance(begin(files), end(files))) - 1;  // but for this
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) figures.open_files_max = limit.rlim_cur;
}

session::RoleFacts facts_of_this_process(const session::ProcessFigures& figures) {
  session::RoleFacts facts;
  SeededRandom random(io::read_entropy());
  facts.run_id = draw_hex_id(random);
  facts.pid = ::getpid();
  utsname system{};
  if (::uname(&system) == 0) facts.os = concat(system.sysname, ' ', system.release, ' ', system.machine);
  facts.executable = io::own_executable();
  facts.machine = own_machine_id();
  facts.read_entropy = io::read_entropy;
  facts.started_at = io::read_mono();
  facts.figures = &figures;
  return facts;
}

}  // namespace chainring::server
