
#include <filesystem>

#include "base/text.h"
#include "io/whole_file.h"
#include "server/config/machine.h"
#include "tests/support/fixtures.h"

namespace chainring::server {
namespace {

struct MadeUpCgroups {
  static constexpr int64_t kMachineBytes = 8000;

  void put(const std::string& file, std::string_view text) const {
    const std::filesystem::path path = concat(root.path(), '/', file);
    std::filesystem::create_directories(path.parent_path());
    REQUIRE(io::write_file(path, text).ok());
  }
  // Negative for the machine's memory.
  [[nodiscard]] int64_t limit(std::string_view membership) const {
    const SystemMemory memory = find_system_memory(root.path(), membership, kMachineBytes);
    return memory.is_cgroup_limit ? memory.bytes : -memory.bytes;
  }

  const TempDirectory root;
};

}  // namespace

TEST_CASE_METHOD(MadeUpCgroups, "find_system_memory: the lowest limit on the way up counts", "[auto-fits]") {
  CHECK(limit("0::/pods/one\n") == -kMachineBytes);
  put("pods/one/memory.max", "max\n");
  put("pods/memory.max", "5000\n");
  put("pods/other/memory.max", "10\n");
  CHECK(limit("0::/pods/one\n") == 5000);
  put("pods/one/memory.max", "3000\n");
  CHECK(limit("0::/pods/one\n") == 3000);
}

TEST_CASE_METHOD(MadeUpCgroups, "find_system_memory: version 1, and a container's cgroup at the top", "[auto-fits]") {
  constexpr std::string_view kMembership = "5:cpu,cpuacct:/else\n4:memory:/docker/one\n0::/\n";
  put("memory/memory.limit_in_bytes", "9223372036854771712\n");
  CHECK(limit(kMembership) == -kMachineBytes);
  put("memory/memory.limit_in_bytes", "4000\n");
  CHECK(limit(kMembership) == 4000);
  put("memory/docker/one/memory.limit_in_bytes", "2000\n");
  CHECK(limit(kMembership) == 2000);
  CHECK(limit("nonsense") == 4000);
}

TEST_CASE_METHOD(MadeUpCgroups, "find_system_memory: memory.high and a hidden parent count too", "[auto-fits]") {
  put("one/memory.max", "6000\n");
  put("one/memory.high", "max\n");
  put("memory.high", "5000\n");
  CHECK(limit("0::/one\n") == 5000);
  put("memory/memory.stat", "cache 1\nhierarchical_memory_limit 3000\nhierarchical_memsw_limit 2\n");
  CHECK(limit("4:memory:/docker/one\n") == 3000);
}

TEST_CASE_METHOD(MadeUpCgroups, "own_system_memory: memory-limit counts like one more cgroup", "[auto-fits]") {
  Settings settings(kNodeRole);
  REQUIRE(settings.set(Setting::cgroup_dir, root.path()).ok());
  REQUIRE(settings.set(Setting::memory_limit, "64Mi").ok());
  CHECK(own_system_memory(settings).bytes == 64 << 20);
  CHECK(own_system_memory(settings).is_cgroup_limit);
  put("memory.max", "5000\n");
  CHECK(own_system_memory(settings).bytes == 5000);
}

TEST_CASE_METHOD(MadeUpCgroups, "find_core_count: the lowest quota on the way up counts, rounded up") {
  put("pods/one/cpu.max", "max 100000\n");
  CHECK(find_core_count(root.path(), "0::/pods/one\n", 64) == 64);
  put("pods/cpu.max", "250000 100000\n");
  CHECK(find_core_count(root.path(), "0::/pods/one\n", 64) == 3);
  CHECK(find_core_count(root.path(), "0::/pods/one\n", 2) == 2);
}

}  // namespace chainring::server
