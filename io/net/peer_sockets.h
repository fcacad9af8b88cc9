// Records which sockets of this process are peer links, so that the crash handler can write to them [crash-once].
//
// A bug may overwrite much of the heap before the process crashes. The record is therefore a static array, indexed by
// file descriptor, and the handler reads nothing else of the network. In particular it never sends buffered output,
// which may be damaged. For a link with TLS, the array also points to OpenSSL's state (io/tls/last_record.h).
//
// Thread-safety: each PeerSocket belongs to one thread. Limits: a descriptor above a million is not recorded.
#pragma once

#include <string_view>

#include "io/tls/last_record.h"

namespace chainring::io {

// The record of one socket. It records nothing until mark() is called.
class PeerSocket {
 public:
  PeerSocket() = default;
  ~PeerSocket() { forget(); }
  PeerSocket(const PeerSocket&) = delete;
  PeerSocket& operator=(const PeerSocket&) = delete;

  // `all_sent`: no output waits, so the bytes that the system has taken end with a whole frame.
  // `tls`: nullptr for a plain link. It lives until forget() is called.
  void mark(int fd, bool all_sent, ssl_st* tls = nullptr);
  [[nodiscard]] bool is_marked() const { return fd_ >= 0; }
  // Call it after each send, and before a record is encrypted.
  void note_sent(bool all_sent) {
    if (fd_ >= 0 && all_sent != all_sent_) store(all_sent);
  }
  // Call it before the socket is closed.
  void forget();

 private:
  void store(bool all_sent);

  int fd_ = -1;
  bool all_sent_ = false;
};

// For a process that is crashing: sends `words` as the last frame on every peer link that is not in the middle of a
// frame. It does not wait, so call it again with the same words until it returns true. That means that every peer has
// read them and closed its link. It keeps returning false while a link that is in the middle of a frame stays open.
//
// A signal handler may call it. REQUIRES: a turn of the loop was interrupted, and the loop does not run again; `words`
// is shorter than 60,000 bytes.
[[nodiscard]] bool send_last_words(std::string_view words);

}  // namespace chainring::io
