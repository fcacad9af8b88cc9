#include "tests/sim/greedy/heap_meter.h"

#include <unistd.h>

#include <algorithm>
#include <thread>

#include "base/text.h"

extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, size_t* old_size, void* value, size_t size);

namespace chainring::sim {
namespace {

template <class Value>
Value ask_jemalloc(const std::string& name) {
  Value value = 0;
  size_t size = sizeof value;
  if (mallctl != nullptr) mallctl(name.c_str(), &value, &size, nullptr, 0);
  return value;
}

template <class Value>
void tell_jemalloc(const char* name, Value value) {
  if (mallctl != nullptr) mallctl(name, nullptr, nullptr, &value, sizeof value);
}

// jemalloc gives all free pages of an arena back when its last thread leaves, which would happen twice in each turn.
unsigned with_idle_thread(unsigned arena) {
  std::thread([arena] {
    tell_jemalloc("thread.arena", arena);
    for (;;) ::pause();
  }).detach();
  return arena;
}

// All worlds use the same arenas, because one that still has a block cannot be destroyed.
unsigned metered_arena(size_t index) {
  static std::vector<unsigned> arenas = {with_idle_thread(0)};
  while (arenas.size() <= index + 1) arenas.push_back(with_idle_thread(ask_jemalloc<unsigned>("arenas.create")));
  return arenas[index + 1];
}

}  // namespace

HeapMeter::HeapMeter(World& world, std::vector<HostId> hosts)
    : world_(world), hosts_(std::move(hosts)), code_ended_(world.code_ended) {
  tell_jemalloc("thread.tcache.enabled", false);  // the cache would give the blocks of one process to another
  world_.code_begins = [this](HostId host) {
    const auto at = std::ranges::find(hosts_, host);
    if (at != hosts_.end()) tell_jemalloc("thread.arena", metered_arena(static_cast<size_t>(at - hosts_.begin())));
  };
  world_.code_ended = [this](HostId host) {
    tell_jemalloc("thread.arena", 0U);
    code_ended_(host);
  };
}

HeapMeter::~HeapMeter() {
  world_.code_begins = nullptr;
  world_.code_ended = code_ended_;
  tell_jemalloc("thread.tcache.enabled", true);
}

std::vector<int64_t> HeapMeter::read() const {
  tell_jemalloc("epoch", uint64_t{1});  // this refreshes the figures
  std::vector<int64_t> bytes;
  for (size_t i = 0; i < hosts_.size(); ++i) {
    const std::string arena = concat("stats.arenas.", metered_arena(i));
    bytes.push_back(static_cast<int64_t>(ask_jemalloc<size_t>(arena + ".small.allocated") +
                                         ask_jemalloc<size_t>(arena + ".large.allocated")));
  }
  return bytes;
}

}  // namespace chainring::sim
