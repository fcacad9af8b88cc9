// Receives and sends on sockets by io_uring: one system call in a turn, where epoll takes one for each send and receive
// beside its own. With small requests that is most of what a process can save.
//
// The system fills blocks that lie ready, so that idle connections need none. Whoever owns a connection then takes the
// block over. What is asked for leaves with wait(). Thread-safety: none; made and used by one thread.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "io/net/block_pool.h"

struct io_uring;
struct io_uring_sqe;
struct io_uring_buf_ring;

namespace chainring::io {

class SocketRing {
 public:
  // What one receive takes. A full block costs another system call and a copy, so it holds as much as a client may have
  // executed in one turn.
  static constexpr size_t kReceivedBytesMax = 2 * kBlockBytesMin;

  struct Received {
    ConnId conn;
    int result;              // how many bytes; 0: the other end sends no more; else an errno, negative
    Block block;             // has the bytes, if there are any
    bool has_ended = false;  // await_input() has found that the other end sends no more
  };
  struct Unsent {
    uint64_t send;  // as it was called
    int result;     // how many bytes were sent; or an errno, negative
  };

  // An error where the system has no io_uring, or not enough of it (before Linux 6.1), or forbids it, as many
  // containers do. `other_events` is a descriptor that wait() waits for, too. `pool` outlives it.
  [[nodiscard]] static Result<std::unique_ptr<SocketRing>> open(BlockPool& pool, int other_events);
  ~SocketRing();
  SocketRing(const SocketRing&) = delete;
  SocketRing& operator=(const SocketRing&) = delete;

  // Each of these is done by the next wait(), in this order. Until then descriptors stay open, and bytes in their
  // place.
  void send(uint64_t called, int fd, std::string_view bytes);
  // One receive. REQUIRES: no other one is under way on this connection.
  void receive(ConnId conn, int fd);
  // The same, but the input stays in the socket. The result is -ENOBUFS, as if no block had been left.
  void await_input(ConnId conn, int fd);
  // Ends a receive. Without this the socket would stay open after its descriptor is closed.
  void cancel_receive(ConnId conn);

  // With false, the blocks that receives take are not replaced. Further input then stays in its socket.
  void replace_blocks(bool replaces) {
    replaces_blocks_ = replaces;
    for (; !unreplaced_.empty() && replaces; unreplaced_.pop_back()) offer(unreplaced_.back());
  }

  // From now on each write to this eventfd ends a wait().
  void wake_on(int fd) { wake_fd_ = fd; }

  // Waits until something was received or could not be sent, other events are there, a signal comes, or `at_most` is
  // over. Sends are done when this returns.
  void wait(Micros at_most);

  // What the last wait() found.
  [[nodiscard]] std::vector<Received>& received() { return received_; }
  [[nodiscard]] const std::vector<Unsent>& unsent() const { return unsent_; }
  [[nodiscard]] bool has_other_events() const { return has_other_events_; }
  // Whether further completions probably wait. Since Linux 6.13, one call finishes only the oldest 20.
  [[nodiscard]] bool may_have_backlog() const { return received_.size() >= kBacklogFrom; }
  // Whether the system could not tell how some receives or sends ended. Then this ring is of no use any more.
  [[nodiscard]] bool has_lost_any() const;

 private:
  static constexpr size_t kBacklogFrom = 10;

  struct RingDeleter {
    void operator()(io_uring* ring) const;
  };

  SocketRing(BlockPool& pool, int other_events) : pool_(pool), other_events_(other_events) {}
  [[nodiscard]] int set_up();  // 0, or an errno
  [[nodiscard]] io_uring_sqe& next_entry();
  void offer(size_t index);  // a new block
  void take_completions();

  BlockPool& pool_;
  const int other_events_;
  std::vector<Block> blocks_;  // those that lie ready, and below, how the system sees them
  std::unique_ptr<char, FreeDeleter> offered_memory_;
  io_uring_buf_ring* offered_ = nullptr;
  std::unique_ptr<io_uring, RingDeleter> ring_;  // goes first, so that nothing is received any more
  std::vector<size_t> unreplaced_;               // indices of `blocks_`
  bool replaces_blocks_ = true;
  int wake_fd_ = -1;
  bool waits_for_wakes_ = false;
  bool waits_for_others_ = false;
  bool has_other_events_ = false;
  std::vector<Received> received_;
  std::vector<Unsent> unsent_;
};

}  // namespace chainring::io
