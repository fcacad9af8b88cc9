// One socket of the Network with its buffers. Internal to io.
//
// Thread-safety: none; belongs to its Network.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/fifo.h"
#include "base/shared_bytes.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "io/fd.h"
#include "io/net/peer_sockets.h"
#include "io/net/read_buffer.h"
#include "io/net/socket_budget.h"
#include "io/net/tls.h"
#include "io/poller.h"

namespace chainring::io {

// Per connection and turn, so that every connection gets its turn. The system takes more as long as the other end
// reads.
inline constexpr size_t kSendBytesMax = size_t{2} << 20;

class Connection {
 public:
  enum class State {
    connecting,
    open,
    flushing,   // close_after_flush(): output is leaving
    lingering,  // all output is sent; further input is discarded, so that no reset overtakes the last reply
    closed,     // kept until the end of the turn, because views of its input are still valid
  };
  enum class Received { bytes, nothing, end, failed };
  enum class Sent { all, part, failed };

  Connection(ConnId own_id, Fd socket, std::string peer, State first_state)
      : id(own_id), fd(std::move(socket)), peer_name(std::move(peer)), state(first_state) {}

  // Whether its process may still use the id.
  [[nodiscard]] bool alive() const { return state == State::open || state == State::connecting; }
  [[nodiscard]] bool is_dialled() const { return accepted_at == 0; }
  [[nodiscard]] bool is_link() const { return is_dialled() || peer_socket.is_marked(); }  // between two processes
  [[nodiscard]] bool is_in_handshake() const { return tls != nullptr && tls->is_in_handshake(); }
  // Counts the bytes of the process, and not what TLS adds to them.
  [[nodiscard]] size_t unsent() const { return sealed_bytes_ + output.size() - sent + encrypted_bytes_; }
  // Whether anything is left to send, even if it is only a record of TLS itself.
  [[nodiscard]] bool has_output() const { return unsent() > 0 || (tls != nullptr && has_own_records()); }
  // Encrypts the next kOutputLowWater bytes of output, unless records are still waiting. Returns false if that fails.
  // REQUIRES: TLS is established.
  [[nodiscard]] bool encrypt_output();
  // The waiting bytes that the next send takes. REQUIRES: with TLS, encrypt_output() was called.
  [[nodiscard]] std::string_view next_output() const { return tls == nullptr ? next_text() : tls->unsent_records(); }
  // Whether the next send takes all waiting output, if the system has room.
  [[nodiscard]] bool sends_all_at_once() const;
  [[nodiscard]] bool has_sealed_parts() const { return sealed_bytes_ != 0; }
  // Puts the bytes behind all waiting output.
  void append_shared(SharedBytes bytes);
  void append_common(const SharedBytes& bytes);  // see Transport::write_common()
  [[nodiscard]] size_t output_memory() const { return has_sealed_parts() ? memory_of_parts() : unsent(); }
  // Copies the waiting output that keeps much other memory alive, unless it is too large to be copied.
  void copy_borrowed();
  // How much the next receive() is likely to find.
  [[nodiscard]] size_t expected_bytes() const { return read_bytes_; }
  // How much memory the next receive() may add to the input buffer.
  [[nodiscard]] size_t growth() const { return input.capacity_for(wanted_space()) - input.capacity(); }
  // The same for take().
  [[nodiscard]] size_t growth_by(const Block& block, size_t count) const {
    return std::max(input.size() == 0 ? block.size : input.capacity_for(count), input.capacity()) - input.capacity();
  }

  // One recv() into the input buffer. Its size adapts to how much this connection has lately received at once.
  Received receive(BlockPool& pool);
  // Adds bytes that were received already, `count` of them, in a block that is this connection's from now on.
  void take(Block block, size_t count, BlockPool& pool);
  // One recv() into a block of the caller. `count` is valid for Received::bytes.
  Received receive_into(Block& block, size_t& count) const;
  // One recv() whose bytes are dropped.
  Received discard();
  // Begins a new `output`, so that the present one need not be copied to grow.
  void seal_output();
  // One send() of the waiting output. With `more`, the system holds back a packet that is not full (MSG_MORE).
  // With TLS, it encrypts and sends until the system has no room, or the connection has had its share of the turn.
  Sent send(bool more);
  // The system took so many bytes of the waiting output, or there was an error: an errno, negative.
  Sent note_sent(ssize_t result);
  // Forgets all waiting output, as if it had been sent.
  void discard_output();
  // Tells the other end of a TLS connection that it was closed on purpose, if that can be sent at once.
  void send_closing_alert();
  // See Transport::mark_peer_link().
  void mark_peer_link();
  // See Transport::backlog_sent().
  [[nodiscard]] uint64_t backlog_sent() const { return backlog_sent_; }
  void note_read_by_peer(size_t bytes) { backlog_sent_ += bytes; }

  const ConnId id;
  Fd fd;
  PeerSocket peer_socket;  // see Transport::mark_peer_link()
  const std::string peer_name;
  State state;
  uint16_t accepted_at = 0;       // see Transport::accepted_at()
  std::unique_ptr<Watch> watch;   // nullptr until something is to be watched for
  std::unique_ptr<TlsLayer> tls;  // nullptr: the connection is plain
  ReadBuffer input;
  Block held;  // what the ring received after set_reading(false); no part of the input yet
  size_t held_bytes = 0;
  std::string output;        // leaves behind the sealed parts
  size_t sent = 0;           // of the first sealed part, or else of `output`
  Micros deadline = kNever;  // for connecting, flushing and lingering, and when it is broken
  Micros delayed_until = 0;  // see Transport::delay_output()
  bool is_tcp = true;        // or else it is a Unix socket
  bool is_local = false;     // see ConnOrigin
  bool reading = true;
  bool wants_input = false;  // reading, or waiting for the end of what is to be discarded
  bool receiving = false;    // a receive by the ring is asked for, or under way
  bool in_flush_list = false;
  bool in_emptied_list = false;
  bool awaits_drained = false;  // more than kOutputLowWater bytes were waiting: a `drained` event must follow
  bool waits_for_writable = false;
  bool half_close_allowed = false;
  bool peer_ended = false;                 // the peer closed its sending side, and may still read our output
  bool is_broken = false;                  // every send fails, and the system's buffer has the rest of the input
  bool end_is_put_off = false;             // see NetworkOptions::ends_per_turn_max
  uint64_t input_event_turn = 0;           // the turn for which an `input` event is already queued
  size_t read_bytes_max = kBlockBytesMax;  // of one recv(), so that every connection gets its turn
  size_t send_bytes_max = kSendBytesMax;   // of one send()
  SocketUse use;

 private:
  [[nodiscard]] size_t wanted_space() const { return input.size() == 0 ? read_bytes_ : read_bytes_ / 4; }
  [[nodiscard]] std::string_view next_text() const;
  void drop_text(size_t bytes);
  void drop_sealed();
  [[nodiscard]] size_t memory_of_parts() const;
  [[nodiscard]] size_t encrypted_ahead_max() const;
  [[nodiscard]] ssize_t send_next(bool more) const;
  [[nodiscard]] ssize_t send_parts(int flags) const;
  [[nodiscard]] bool has_own_records() const;
  Sent send_records();
  Sent note_records_sent(size_t bytes);

  Fifo<SharedBytes> sealed_;  // output that is never moved again
  size_t sealed_bytes_ = 0;
  size_t common_bytes_ = 0;     // of the sealed ones
  size_t encrypted_bytes_ = 0;  // how much output the unsent records stand for
  size_t read_bytes_ = kBlockBytesMin;
  uint64_t backlog_sent_ = 0;
  bool has_backlog_ = false;  // as of the last send()
};

}  // namespace chainring::io
