#include "io/net/connection.h"

#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

namespace chainring::io {
namespace {

constexpr size_t kReadBytesMin = kBlockBytesMin;
constexpr size_t kEncryptedBytesMax = size_t{512} << 10;  // per connection and turn; each byte takes time
// In one send. At least every second part is long, so they are more than a socket usually takes.
constexpr size_t kSentPartsMax = 128;

// recv() with its outcome as an enum; `count` is valid for Received::bytes. The C library's recv() and send() would
// spend two atomic operations on the cancellation of threads, which we never use.
Connection::Received receive_from(int fd, char* at, size_t size, size_t& count) {
  ssize_t got = 0;
  do {
    got = ::syscall(SYS_recvfrom, fd, at, size, 0, nullptr, nullptr);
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
  const size_t asked = std::min(space.size, read_bytes_max);
  size_t count = 0;
  const Received received = receive_from(fd.number(), space.at, asked, count);
  if (received != Received::bytes) return received;
  input.received(count);
  if (count == asked || input.size() > read_bytes_) {  // a long request may come in many short reads
    read_bytes_ = std::max(std::min(2 * read_bytes_, read_bytes_max), kReadBytesMin);
  } else if (input.size() < read_bytes_ / 4) {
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

Connection::Received Connection::receive_into(Block& block, size_t& count) const {
  return receive_from(fd.number(), block.memory.get(), std::min(block.size, read_bytes_max), count);
}

[[gnu::noinline]] Connection::Received Connection::discard() {
  char unwanted[64 * 1024];
  size_t count = 0;
  return receive_from(fd.number(), unwanted, sizeof unwanted, count);
}

std::string_view Connection::next_text() const {
  return (sealed_.empty() ? std::string_view(output) : sealed_[0].view()).substr(sent, send_bytes_max);
}

[[gnu::noinline]] void Connection::seal_output() {
  if (output.empty()) return;
  sealed_bytes_ += output.size();
  const bool is_full = output.size() > kUnsharedBytesMax && output.size() >= output.capacity() / 2;
  if (is_full || output.size() > kCopiedBytesMax) {
    std::string full;
    full.swap(output);
    return sealed_.push_back(SharedBytes(*offer(std::move(full))));
  }
  sealed_.push_back(SharedBytes(output));
  output.clear();
}

void Connection::append_shared(SharedBytes bytes) {
  seal_output();
  sealed_bytes_ += bytes.size();
  sealed_.push_back(std::move(bytes));
}

void Connection::append_common(const SharedBytes& bytes) {
  awaits_drained = true;  // so it does not go by the ring, which sends only one part
  common_bytes_ += bytes.size();
  if (output.empty() && !sealed_.empty() && sealed_.back().try_extend(bytes)) {
    sealed_bytes_ += bytes.size();
  } else {
    append_shared(bytes.another_share());
  }
}

// A part stays alive as a whole until its last byte has left.
[[gnu::noinline]] size_t Connection::memory_of_parts() const {
  return unsent() + sent - common_bytes_ + sealed_.size() * kQueuedShareBytes;
}

void Connection::copy_borrowed() {
  for (SharedBytes& part : sealed_) {
    if (part.size() <= kCopiedBytesMax) part.shrink_to_fit();
  }
}

bool Connection::sends_all_at_once() const {
  if (tls != nullptr) return next_output().size() == unsent();
  return unsent() <= send_bytes_max && sealed_.size() < kSentPartsMax;
}

// REQUIRES: so many bytes are waiting.
void Connection::drop_text(size_t bytes) {
  sent += bytes;
  if (sealed_.empty() && sent == output.size()) {
    sent = 0;
    return output.clear();
  }
  drop_sealed();
  if (sealed_.empty() && sent >= output.size() / 2) {  // so this moves at most as many bytes as were sent
    output.erase(0, sent);
    sent = 0;
  }
}

[[gnu::noinline]] void Connection::drop_sealed() {
  for (; !sealed_.empty() && sent >= sealed_.front().size(); sealed_.pop_front()) {
    sent -= sealed_.front().size();
    sealed_bytes_ -= sealed_.front().size();
    if (sealed_.front().is_common()) common_bytes_ -= sealed_.front().size();
  }
}

// Gathers the sealed parts and `output` in one system call. Returns the argument for note_sent().
[[gnu::noinline]] ssize_t Connection::send_parts(int flags) const {
  std::array<iovec, kSentPartsMax> parts;
  size_t count = 0;
  for (size_t room = send_bytes_max; count < parts.size() && count <= sealed_.size() && room > 0; ++count) {
    const std::string_view whole = count < sealed_.size() ? sealed_[count].view() : std::string_view(output);
    const std::string_view part = whole.substr(count == 0 ? sent : 0, room);
    parts[count] = {const_cast<char*>(part.data()), part.size()};  // the system only reads it
    room -= part.size();
  }
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = count;
  ssize_t taken = 0;
  do {
    taken = ::syscall(SYS_sendmsg, fd.number(), &message, flags);
  } while (taken < 0 && errno == EINTR);
  return taken < 0 ? -errno : taken;
}

// Returns the argument for note_sent().
ssize_t Connection::send_next(bool more) const {
  const int flags = MSG_NOSIGNAL | (more ? MSG_MORE : 0);
  if (!sealed_.empty() && tls == nullptr) return send_parts(flags);
  const std::string_view bytes = next_output();
  ssize_t taken = 0;
  do {
    taken = ::syscall(SYS_sendto, fd.number(), bytes.data(), bytes.size(), flags, nullptr, 0);
  } while (taken < 0 && errno == EINTR);
  return taken < 0 ? -errno : taken;
}

Connection::Sent Connection::send(bool more) { return tls == nullptr ? note_sent(send_next(more)) : send_records(); }

Connection::Sent Connection::note_sent(ssize_t result) {
  if (result < 0) {
    if (result != -EAGAIN && result != -EWOULDBLOCK) return Sent::failed;
    has_backlog_ = true;
    return Sent::part;
  }
  if (has_backlog_) backlog_sent_ += static_cast<uint64_t>(result);
  if (tls != nullptr) return note_records_sent(static_cast<size_t>(result));
  drop_text(static_cast<size_t>(result));
  has_backlog_ = unsent() > 0;
  peer_socket.note_sent(!has_backlog_);
  return has_backlog_ ? Sent::part : Sent::all;
}

void Connection::discard_output() {
  while (!sealed_.empty()) sealed_.pop_front();
  output.clear();
  sealed_bytes_ = common_bytes_ = encrypted_bytes_ = sent = 0;
  if (tls != nullptr) tls->note_sent(tls->unsent_records().size());
}

void Connection::mark_peer_link() {
  if (tls == nullptr) return peer_socket.mark(fd.number(), unsent() == 0);
  // Processes of the cluster use the peers' key. Any other link with TLS gets no last words.
  if (tls->stage != TlsLayer::Stage::established || !tls->session->has_peer_key()) return;
  peer_socket.mark(fd.number(), !has_output(), tls->session->state());
}

// ---- output with TLS

bool Connection::has_own_records() const {
  const bool expects_alert = !peer_ended || tls->has_ended;  // who has left without one does not wait for ours
  return !tls->leaving.empty() || (state == State::flushing && !tls->is_closed && expects_alert);
}

// Each reader of common bytes needs records of its own, so the readers divide a fixed amount of memory.
size_t Connection::encrypted_ahead_max() const {
  constexpr size_t kAllReadersBytes = size_t{8} << 20;
  constexpr size_t kOneReaderBytesMin = 2048;
  const auto common = std::ranges::find_if(sealed_, &SharedBytes::is_common);
  return std::clamp(kAllReadersBytes / common->share_count(), kOneReaderBytesMin, kOutputLowWater);
}

// Only a little is encrypted ahead, so that large bytes stay shared among the connections that have not sent them yet.
[[gnu::noinline]] bool Connection::encrypt_output() {
  if (!tls->leaving.empty()) return true;
  const size_t ahead = std::min(common_bytes_ == 0 ? kOutputLowWater : encrypted_ahead_max(), send_bytes_max);
  while (encrypted_bytes_ < std::min(unsent(), ahead)) {
    const std::string_view text = next_text().substr(0, ahead - encrypted_bytes_);
    if (text.size() > kRecordTextBytesMax) tls->leaving.reserve(text.size() + text.size() / 64);
    peer_socket.note_sent(false);  // the peer could not decrypt last words without this record
    if (!tls->session->encrypt(text, tls->leaving)) return false;
    encrypted_bytes_ += text.size();
    drop_text(text.size());
  }
  if (state == State::flushing && unsent() == encrypted_bytes_ && !std::exchange(tls->is_closed, true)) {
    tls->session->close(tls->leaving);
  }
  return true;
}

[[gnu::noinline]] Connection::Sent Connection::send_records() {
  for (size_t total = 0; total < kEncryptedBytesMax; total += kOutputLowWater) {
    if (!encrypt_output()) return Sent::failed;
    const Sent outcome = note_sent(send_next(false));
    if (outcome != Sent::part || !tls->leaving.empty()) return outcome;
  }
  has_backlog_ = true;  // the rest waits until the socket is writable, so it leaves only if the other end reads
  return Sent::part;
}

[[gnu::noinline]] Connection::Sent Connection::note_records_sent(size_t bytes) {
  tls->note_sent(bytes);
  encrypted_bytes_ = std::min(encrypted_bytes_, tls->unsent_records().size());
  const bool is_all = !has_output();
  has_backlog_ = !tls->leaving.empty() || (has_backlog_ && !is_all);
  peer_socket.note_sent(is_all);
  return is_all ? Sent::all : Sent::part;
}

void Connection::send_closing_alert() {
  if (tls == nullptr || tls->stage != TlsLayer::Stage::established || has_output()) return;
  tls->session->close(tls->leaving);
  static_cast<void>(send_next(true));  // it leaves in one packet with the end of the stream
}

}  // namespace chainring::io
