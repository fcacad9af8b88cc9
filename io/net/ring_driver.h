// Owns the SocketRing of a Network, and collects during a turn what the next wait asks of it. Internal to io.
//
// It also owns the descriptor that ends a wait, because either the ring or the Poller has to watch it.
// Thread-safety: none; belongs to its Network.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "io/fd.h"
#include "io/net/block_pool.h"
#include "io/net/connection_table.h"
#include "io/net/socket_ring.h"
#include "io/poller.h"

namespace chainring::io {

class RingDriver {
 public:
  struct Send {
    Connection* connection;
    ssize_t result;  // after wait(), the argument for Connection::note_sent()
  };

  // `poller` and `pool` outlive it.
  RingDriver(Poller& poller, BlockPool& pool) : poller_(poller), pool_(pool) {}

  // Tries to open a ring. An earlier one is closed first, and all that was asked of it is forgotten.
  void open();
  [[nodiscard]] bool is_open() const { return ring_ != nullptr; }
  [[nodiscard]] const std::string& trouble() const { return trouble_; }  // why open() has failed
  // See Network::wake_descriptor(). It works with and without a ring.
  [[nodiscard]] int wake_descriptor();

  // The sends that were asked for and are not forgotten yet.
  [[nodiscard]] const std::vector<Send>& sends() const { return sends_; }
  void forget_sends() { sends_.clear(); }
  // The connections whose receives are not submitted yet.
  [[nodiscard]] const std::vector<ConnId>& receivers() const { return to_receive_; }

  // REQUIRES for all that follows: is_open().

  // Asks to send Connection::next_output(). REQUIRES: the connection is not freed before forget_sends().
  void send(Connection& connection) { sends_.push_back({&connection, 0}); }
  // REQUIRES: !connection.receiving.
  void receive(Connection& connection) {
    connection.receiving = true;
    to_receive_.push_back(connection.id);
  }
  void cancel_receive(const Connection& connection) { to_cancel_.push_back(connection.id); }
  // Hands all this to the ring, for the next wait(). For `replaces_blocks`, see SocketRing::replace_blocks().
  void submit(const ConnectionTable& connections, bool replaces_blocks);

  // Returns false if completions were lost. The ring is then of no use any more.
  [[nodiscard]] bool wait(Micros at_most) {
    ring_->wait(at_most);
    if (ring_->has_lost_any()) return false;
    for (const SocketRing::Unsent& unsent : ring_->unsent()) sends_[unsent.send].result = unsent.result;
    return true;
  }
  // What the last wait() found; see SocketRing.
  [[nodiscard]] std::vector<SocketRing::Received>& received() { return ring_->received(); }
  [[nodiscard]] bool has_other_events() const { return ring_->has_other_events(); }
  [[nodiscard]] bool may_have_backlog() const { return ring_->may_have_backlog(); }

  // Whether links and listeners should now pass the completions that wait in the ring [oldest-passes].
  [[nodiscard]] bool is_pass_due(Micros now) const { return may_have_backlog() && now >= next_pass_at_; }
  // Returns how many further waits may fetch completions first. `now` is when the last turn began.
  [[nodiscard]] int64_t begin_pass(Micros now);

 private:
  void watch_wake_descriptor();

  Poller& poller_;
  BlockPool& pool_;
  std::unique_ptr<SocketRing> ring_;  // nullptr: the Poller does it all
  std::string trouble_;
  Fd wake_fd_;  // from the first wake_descriptor() on
  std::optional<Watch> wake_watch_;
  std::vector<Send> sends_;
  std::vector<ConnId> to_receive_;
  std::vector<ConnId> to_cancel_;
  Micros next_pass_at_ = 0;  // at the earliest
};

}  // namespace chainring::io
