#include "server/parent/shared_board.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "base/text.h"

namespace chainring::server {
namespace {

// A read is repeated only if the worker has finished another post meanwhile, which takes far longer than the read.
constexpr int kBoardReadsMax = 1000;

Status board_failure() {
  return {ErrorCode::resource_exhausted, concat("cannot share memory between the workers: ", std::strerror(errno))};
}

}  // namespace

struct SharedBoard::Buffers {
  std::atomic<uint64_t> version;
  std::array<std::atomic<size_t>, 2> sizes;
  std::array<std::array<char, kPostBytesMax>, 2> bytes;
};

Result<io::Fd> SharedBoard::create(uint32_t places) {
  io::Fd memory(::memfd_create("chainring-statistics", MFD_CLOEXEC));
  if (!memory.is_open() || ::ftruncate(memory.number(), static_cast<off_t>(places * sizeof(Buffers))) != 0) {
    return board_failure();
  }
  return memory;
}

Result<std::unique_ptr<SharedBoard>> SharedBoard::map(const io::Fd& memory, Facts facts) {
  void* const at =
      ::mmap(nullptr, facts.places * sizeof(Buffers), PROT_READ | PROT_WRITE, MAP_SHARED, memory.number(), 0);
  if (at == MAP_FAILED) return board_failure();
  return std::unique_ptr<SharedBoard>(new SharedBoard(static_cast<Buffers*>(at), std::move(facts)));
}

SharedBoard::~SharedBoard() { ::munmap(places_, facts_.places * sizeof(Buffers)); }

void SharedBoard::post(std::string_view bytes) {
  ASSERT(bytes.size() <= kPostBytesMax, "all parts of a post have limits");
  Buffers& own = places_[facts_.own_place];
  const size_t spare = (own.version + 1) % 2;
  own.sizes[spare] = bytes.size();
  std::ranges::copy(bytes, own.bytes[spare].begin());
  ++own.version;
}

std::string SharedBoard::read(uint32_t place) const {
  ASSERT(place < facts_.places, "the board has this place");
  Buffers& theirs = places_[place];
  for (int attempt = 0; attempt < kBoardReadsMax; ++attempt) {
    const uint64_t version = theirs.version;
    std::string bytes(theirs.bytes[version % 2].data(), theirs.sizes[version % 2].load());
    if (theirs.version.fetch_add(0) == version) return bytes;  // unlike a load, this cannot overtake the copy
  }
  return {};
}

}  // namespace chainring::server
