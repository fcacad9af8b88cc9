#include "io/net/peer_sockets.h"

#include <sys/socket.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "io/net/socket.h"

namespace chainring::io {
namespace {

// The state of a socket. kBetweenFrames + n means that n bytes of the last words have been sent.
constexpr uint16_t kNoPeerLink = 0;
constexpr uint16_t kWithinFrame = 1;
constexpr uint16_t kBetweenFrames = 2;

struct PeerSocketRecord {
  uint16_t state;
  ssl_st* tls;
};

std::array<PeerSocketRecord, size_t{1} << 20> peer_socket_records;  // only the pages that are used take memory
std::atomic<int> highest_peer_socket = -1;

// Closing a socket with unread input resets the connection, and the peer might then miss the words. So only the sending
// side is closed, and the input is discarded until the peer closes its side.
void continue_last_words(int fd, uint16_t& state, std::string_view words) {
  if (state >= kBetweenFrames && size_t{state} - kBetweenFrames < words.size()) {
    words.remove_prefix(size_t{state} - kBetweenFrames);
    limit_unsent(fd, true, INT32_MAX);  // [short-send-queue] must not hold the words back
    const ssize_t taken = ::send(fd, words.data(), words.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (taken > 0) state = static_cast<uint16_t>(state + taken);
    if (std::cmp_equal(taken, words.size())) ::shutdown(fd, SHUT_WR);
  }
  char unwanted[64 * 1024];
  const ssize_t got = ::recv(fd, unwanted, sizeof unwanted, MSG_DONTWAIT);
  if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) state = kNoPeerLink;
}

}  // namespace

void PeerSocket::mark(int fd, bool all_sent, ssl_st* tls) {
  if (fd < 0 || static_cast<size_t>(fd) >= peer_socket_records.size()) return;
  fd_ = fd;
  peer_socket_records[static_cast<size_t>(fd)].tls = tls;
  store(all_sent);
  if (fd > highest_peer_socket) highest_peer_socket = fd;
}

void PeerSocket::store(bool all_sent) {
  all_sent_ = all_sent;
  peer_socket_records[static_cast<size_t>(fd_)].state = all_sent ? kBetweenFrames : kWithinFrame;
}

void PeerSocket::forget() {
  if (fd_ >= 0) peer_socket_records[static_cast<size_t>(std::exchange(fd_, -1))] = {};
}

bool send_last_words(std::string_view words) {
  bool done = true;
  for (int fd = 0; fd <= highest_peer_socket; ++fd) {
    PeerSocketRecord& record = peer_socket_records[static_cast<size_t>(fd)];
    if (record.state == kNoPeerLink) continue;
    const bool encrypts = record.tls != nullptr && record.state >= kBetweenFrames;
    continue_last_words(fd, record.state, encrypts ? encrypt_last_record(*record.tls, words) : words);
    done = done && record.state == kNoPeerLink;
  }
  return done;
}

}  // namespace chainring::io
