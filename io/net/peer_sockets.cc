#include "io/net/peer_sockets.h"

#include <sys/socket.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <utility>

namespace chainring::io {
namespace {

// The state of a socket. kBetweenFrames + n means that n bytes of the last words have been sent.
constexpr uint16_t kNoPeerLink = 0;
constexpr uint16_t kWithinFrame = 1;
constexpr uint16_t kBetweenFrames = 2;

struct PeerSocketRecord {
  uint16_t state;
  bool has_tls;
  RecordKey next_record;
};

std::array<PeerSocketRecord, size_t{1} << 20> peer_socket_records;  // only the pages that are used take memory
std::atomic<int> highest_peer_socket = -1;

// Closing a socket with unread input resets the connection, and the peer might then miss the words. So only the sending
// side is closed, and the input is discarded until the peer closes its side.
void continue_last_words(int fd, uint16_t& state, std::string_view words) {
  if (state >= kBetweenFrames && size_t{state} - kBetweenFrames < words.size()) {
    words.remove_prefix(size_t{state} - kBetweenFrames);
    const ssize_t taken = ::send(fd, words.data(), words.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (taken > 0) state = static_cast<uint16_t>(state + taken);
    if (std::cmp_equal(taken, words.size())) ::shutdown(fd, SHUT_WR);
  }
  char unwanted[64 * 1024];
  const ssize_t got = ::recv(fd, unwanted, sizeof unwanted, MSG_DONTWAIT);
  if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) state = kNoPeerLink;
}

}  // namespace

void PeerSocket::mark(int fd, bool all_sent, const RecordKey* next_record) {
  if (fd < 0 || static_cast<size_t>(fd) >= peer_socket_records.size()) return;
  fd_ = fd;
  all_sent_ = all_sent;
  PeerSocketRecord& record = peer_socket_records[static_cast<size_t>(fd)];
  record.state = all_sent ? kBetweenFrames : kWithinFrame;
  record.has_tls = next_record != nullptr;
  if (record.has_tls) record.next_record = *next_record;
  if (fd > highest_peer_socket) highest_peer_socket = fd;
}

void PeerSocket::forget() {
  if (fd_ >= 0) peer_socket_records[static_cast<size_t>(std::exchange(fd_, -1))] = {};
}

bool send_last_words(std::string_view words) {
  bool done = true;
  RecordBuffer buffer;
  for (int fd = 0; fd <= highest_peer_socket; ++fd) {
    PeerSocketRecord& record = peer_socket_records[static_cast<size_t>(fd)];
    if (record.state == kNoPeerLink) continue;
    // Each call encrypts the same words to the same record, so it can go on where the last one stopped.
    const std::string_view bytes = record.has_tls ? encrypt_last_record(record.next_record, words, buffer) : words;
    continue_last_words(fd, record.state, bytes);
    done = done && record.state == kNoPeerLink;
  }
  return done;
}

}  // namespace chainring::io
