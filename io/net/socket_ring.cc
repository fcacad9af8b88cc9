#include "io/net/socket_ring.h"

#include <liburing.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <new>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace chainring::io {
namespace {

constexpr unsigned kEntries = 256;       // asked for at once; more take another system call
constexpr unsigned kCompletions = 1024;  // more wait in the system, and are fetched behind these
constexpr size_t kBlocks = 64;           // received into in one turn; others find out that there is none left
constexpr int kBlockGroup = 0;
constexpr std::ptrdiff_t kManyEnds = 4;  // in one call; fewer are the usual coming and going of clients

// The upper bits of what a completion is known by. A ConnId never has them.
enum class Kind : uint64_t { receive, send, other, cancel };
constexpr uint64_t kWakeNumber = 1;  // of the kind `other`
constexpr unsigned kKindShift = 62;
constexpr uint64_t kNumberMask = (uint64_t{1} << kKindShift) - 1;

uint64_t name(Kind kind, uint64_t number) { return static_cast<uint64_t>(kind) << kKindShift | number; }

__kernel_timespec timespec_of(Micros time) {
  constexpr Micros kNanosPerMicro = 1000;
  return {time / kMicrosPerSecond, time % kMicrosPerSecond * kNanosPerMicro};
}

std::string_view hint_for(int error) {
  switch (error) {
    case ENOMEM:
      return "; more memory must be lockable (ulimit -l)";
    case EPERM:
      return "; the container or the system forbids it";
    case ENOSYS:
    case EINVAL:
      return "; it needs Linux 6.1";
    default:
      return "";
  }
}

std::ptrdiff_t count_ends(std::span<const SocketRing::Received> received) {
  return std::ranges::count_if(
      received, [](const auto& one) { return one.result == -ENOBUFS ? one.has_ended : one.result <= 0; });
}

}  // namespace

Result<std::unique_ptr<SocketRing>> SocketRing::open(BlockPool& pool, int other_events) {
  std::unique_ptr<SocketRing> ring(new SocketRing(pool, other_events));
  const int error = other_events < 0 ? EMFILE : ring->set_up();
  if (error == 0) return ring;
  return Status(ErrorCode::unavailable, concat("io_uring: ", std::strerror(error), hint_for(error)));
}

int SocketRing::set_up() {
  io_uring_params params{};
  // Completions are worked on when wait() asks for them, and not whenever the system likes.
  params.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_CQSIZE;
  params.cq_entries = kCompletions;
  auto ring = std::make_unique<io_uring>();
  if (const int made = io_uring_queue_init_params(kEntries, ring.get(), &params); made != 0) return -made;
  ring_.reset(ring.release());
  // A seccomp filter can allow the setup and still refuse io_uring_enter.
  if (const int entered = io_uring_get_events(ring_.get()); entered < 0 && entered != -EINTR) return -entered;
  static_cast<void>(io_uring_register_ring_fd(ring_.get()));  // waits take less time with it

  const size_t bytes = kBlocks * sizeof(io_uring_buf);
  const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  offered_memory_.reset(static_cast<char*>(std::aligned_alloc(page, (bytes + page - 1) / page * page)));
  if (offered_memory_ == nullptr) throw std::bad_alloc();
  offered_ = reinterpret_cast<io_uring_buf_ring*>(offered_memory_.get());
  io_uring_buf_reg description{};
  description.ring_addr = reinterpret_cast<uint64_t>(offered_);
  description.ring_entries = kBlocks;
  description.bgid = kBlockGroup;
  if (const int taken = io_uring_register_buf_ring(ring_.get(), &description, 0); taken != 0) return -taken;
  io_uring_buf_ring_init(offered_);
  blocks_.resize(kBlocks);
  for (size_t index = 0; index < kBlocks; ++index) offer(index);
  return 0;
}

bool SocketRing::has_lost_any() const { return std::atomic_ref(*ring_->cq.koverflow).load() != 0; }

SocketRing::~SocketRing() = default;

void SocketRing::RingDeleter::operator()(io_uring* ring) const {
  io_uring_queue_exit(ring);
  delete ring;
}

void SocketRing::offer(size_t index) {
  blocks_[index] = pool_.take(kReceivedBytesMax);
  io_uring_buf_ring_add(offered_, blocks_[index].memory.get(), static_cast<unsigned>(blocks_[index].size),
                        static_cast<uint16_t>(index), io_uring_buf_ring_mask(kBlocks), 0);
  io_uring_buf_ring_advance(offered_, 1);
}

// Completions are fetched each time: a wait that finds some there does not let the system work on further ones, and
// quiet connections would never be heard beside busy ones.
io_uring_sqe& SocketRing::next_entry() {
  io_uring_sqe* entry = io_uring_get_sqe(ring_.get());
  while (entry == nullptr) {
    io_uring_submit_and_get_events(ring_.get());
    entry = io_uring_get_sqe(ring_.get());
  }
  return *entry;
}

// Nothing tells of a send that took all bytes, and so wait() does not return because of it.
void SocketRing::send(uint64_t called, int fd, std::string_view bytes) {
  io_uring_sqe& entry = next_entry();
  io_uring_prep_send(&entry, fd, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT | MSG_WAITALL);
  entry.flags |= IOSQE_CQE_SKIP_SUCCESS;
  entry.user_data = name(Kind::send, called);
}

void SocketRing::receive(ConnId conn, int fd) {
  io_uring_sqe& entry = next_entry();
  io_uring_prep_recv(&entry, fd, nullptr, kReceivedBytesMax, 0);
  entry.ioprio |= IORING_RECVSEND_POLL_FIRST;  // mostly nothing is there yet
  entry.flags |= IOSQE_BUFFER_SELECT;
  entry.buf_group = kBlockGroup;
  entry.user_data = name(Kind::receive, conn);
}

void SocketRing::await_input(ConnId conn, int fd) {
  io_uring_sqe& entry = next_entry();
  io_uring_prep_poll_add(&entry, fd, POLLIN | POLLRDHUP);
  entry.user_data = name(Kind::receive, conn);
}

void SocketRing::cancel_receive(ConnId conn) {
  io_uring_sqe& entry = next_entry();
  io_uring_prep_cancel64(&entry, name(Kind::receive, conn), 0);
  entry.flags |= IOSQE_CQE_SKIP_SUCCESS;
  entry.user_data = name(Kind::cancel, 0);
}

void SocketRing::wait(Micros at_most) {
  received_.clear();
  unsent_.clear();
  has_other_events_ = false;
  if (!waits_for_others_) {
    io_uring_sqe& entry = next_entry();
    io_uring_prep_poll_add(&entry, other_events_, POLLIN);
    entry.user_data = name(Kind::other, 0);
    waits_for_others_ = true;
  }
  if (wake_fd_ >= 0 && !std::exchange(waits_for_wakes_, true)) {
    io_uring_sqe& entry = next_entry();
    io_uring_prep_poll_multishot(&entry, wake_fd_, POLLIN);
    entry.user_data = name(Kind::other, kWakeNumber);
  }
  if (at_most <= 0) {
    io_uring_submit_and_get_events(ring_.get());
  } else {
    __kernel_timespec time = timespec_of(at_most);
    io_uring_cqe* first = nullptr;
    io_uring_submit_and_wait_timeout(ring_.get(), &first, 1, &time, nullptr);
  }
  while (io_uring_sq_ready(ring_.get()) > 0) io_uring_submit(ring_.get());  // a signal or a lack of memory came between
  take_completions();
  // Since Linux 6.13, one call may finish only 20 receives, the oldest first. When thousands of clients leave at once,
  // a lease grant would wait until all of them were closed. So their ends are fetched now, and the owner puts them off.
  for (size_t seen = 0; count_ends(std::span(received_).subspan(seen)) >= kManyEnds;) {
    seen = received_.size();
    io_uring_get_events(ring_.get());
    take_completions();
  }
  // Until all are here, a send that failed could be taken for one that was done.
  while (io_uring_cq_has_overflow(ring_.get())) {
    io_uring_get_events(ring_.get());
    take_completions();
  }
}

void SocketRing::take_completions() {
  unsigned head = 0;
  unsigned count = 0;
  io_uring_cqe* completion = nullptr;
  io_uring_for_each_cqe(ring_.get(), head, completion) {
    ++count;
    const uint64_t number = completion->user_data & kNumberMask;
    switch (static_cast<Kind>(completion->user_data >> kKindShift)) {
      case Kind::receive: {
        Received& received = received_.emplace_back(Received{number, completion->res, {}});
        if ((completion->flags & IORING_CQE_F_BUFFER) == 0) {
          if (received.result <= 0) break;
          received.has_ended = (received.result & (POLLRDHUP | POLLHUP | POLLERR)) != 0;  // the events of await_input()
          received.result = -ENOBUFS;
          break;
        }
        const size_t index = completion->flags >> IORING_CQE_BUFFER_SHIFT;
        received.block = std::move(blocks_[index]);
        replaces_blocks_ ? offer(index) : unreplaced_.push_back(index);
        break;
      }
      case Kind::send:
        unsent_.push_back({number, completion->res});
        break;
      case Kind::other:
        if (number == kWakeNumber) {
          waits_for_wakes_ = (completion->flags & IORING_CQE_F_MORE) != 0;
          break;
        }
        waits_for_others_ = false;
        has_other_events_ = true;
        break;
      case Kind::cancel:  // the receive had ended already
        break;
    }
  }
  io_uring_cq_advance(ring_.get(), count);
}

}  // namespace chainring::io
