#include "io/net/connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace chainring::io {
namespace {

constexpr size_t kReadBytesMin = kBlockBytesMin;
constexpr size_t kReadBytesMax = kBlockBytesMax;   // per connection and turn, so that every connection gets its turn
constexpr size_t kSendBytesMax = size_t{2} << 20;  // the same; the system takes more as long as the other end reads

// recv() with its outcome as an enum; `count` is valid for Received::bytes.
Connection::Received receive_into(int fd, char* at, size_t size, size_t& count) {
  ssize_t got = 0;
  do {
    got = ::recv(fd, at, size, 0);
  } while (got < 0 && errno == EINTR);
  if (got > 0) {
    count = static_cast<size_t>(got);
    return Connection::Received::bytes;
  }
  if (got == 0) return Connection::Received::end;
  const bool empty = errno == EAGAIN || errno == EWOULDBLOCK;
  return empty ? Connection::Received::nothing : Connection::Received::failed;
}

}  // namespace

Connection::Received Connection::receive(BlockPool& pool) {
  const ReadBuffer::Space space = input.make_space(wanted_space(), pool);
  const size_t asked = std::min(space.size, kReadBytesMax);
  size_t count = 0;
  const Received received = receive_into(fd.number(), space.at, asked, count);
  if (received != Received::bytes) return received;
  input.received(count);
  if (count == asked) {
    read_bytes_ = std::min(2 * read_bytes_, kReadBytesMax);
  } else if (count < read_bytes_ / 4) {
    read_bytes_ = std::max(read_bytes_ / 2, kReadBytesMin);
  }
  return received;
}

void Connection::take(Block block, size_t count, BlockPool& pool) {
  if (input.size() == 0) return input.adopt(std::move(block), count, pool);
  const ReadBuffer::Space space = input.make_space(count, pool);
  std::memcpy(space.at, block.memory.get(), count);
  input.received(count);
  pool.give(std::move(block));
}

Connection::Received Connection::discard() {
  char unwanted[64 * 1024];
  size_t count = 0;
  return receive_into(fd.number(), unwanted, sizeof unwanted, count);
}

std::string_view Connection::next_output() const {
  return (sealed_.empty() ? std::string_view(output) : sealed_[0].view()).substr(sent, kSendBytesMax);
}

void Connection::seal_output() {
  if (output.empty()) return;
  sealed_bytes_ += output.size();
  sealed_.push_back(SharedBytes(*offer(std::exchange(output, {}))));
}

void Connection::append_shared(std::string_view bytes) {
  seal_output();
  sealed_bytes_ += bytes.size();
  sealed_.push_back(SharedBytes(bytes));
}

Connection::Sent Connection::send(bool more) {
  const std::string_view bytes = next_output();
  ssize_t taken = 0;
  do {
    taken = ::send(fd.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL | (more ? MSG_MORE : 0));
  } while (taken < 0 && errno == EINTR);
  return note_sent(taken < 0 ? -errno : taken);
}

Connection::Sent Connection::note_sent(ssize_t result) {
  if (result < 0) {
    if (result != -EAGAIN && result != -EWOULDBLOCK) return Sent::failed;
    has_backlog_ = true;
    return Sent::part;
  }
  sent += static_cast<size_t>(result);
  if (!sealed_.empty() && sent == sealed_.front().size()) {
    sealed_bytes_ -= std::exchange(sent, 0);
    sealed_.pop_front();
  }
  if (has_backlog_) backlog_sent_ += static_cast<uint64_t>(result);
  has_backlog_ = unsent() > 0;
  peer_socket.note_sent(!has_backlog_);
  if (!has_backlog_) return Sent::all;
  if (sealed_.empty() && sent >= output.size() / 2) {  // so this moves at most as many bytes as were sent
    output.erase(0, sent);
    sent = 0;
  }
  return Sent::part;
}

}  // namespace chainring::io
