#include "bench/load/lock_wire.h"

#include <stdexcept>

#include <hiredis/hiredis.h>

namespace chainring::load {
namespace {

class RespWire final : public LockWire {
 public:
  void encode(std::string_view request, std::string& out) override { out += request; }

  Outcome decode(std::string_view bytes, std::string& /*out*/) override {
    void* parsed = nullptr;
    if (redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != REDIS_OK ||
        redisReaderGetReply(reader_.get(), &parsed) != REDIS_OK) {
      throw std::runtime_error(reader_->errstr);
    }
    if (parsed == nullptr) return Outcome::pending;
    const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply(static_cast<redisReply*>(parsed),
                                                                        freeReplyObject);
    if (reply->type == REDIS_REPLY_ERROR) {
      error_ = reply->str;
      return Outcome::error;
    }
    const bool is_zero = reply->type == REDIS_REPLY_INTEGER && reply->integer == 0;
    return reply->type == REDIS_REPLY_NIL || is_zero ? Outcome::refused : Outcome::done;
  }

  std::string error() const override { return error_; }

 private:
  std::unique_ptr<redisReader, decltype(&redisReaderFree)> reader_{redisReaderCreate(), redisReaderFree};
  std::string error_;
};

// HTTP/2 (RFC 9113) and its header compression (RFC 7541).
enum FrameType : uint8_t { kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kPing = 6, kGoAway = 7, kWindow = 8 };
constexpr uint8_t kEndStream = 1;
constexpr uint8_t kAck = 1;
constexpr uint8_t kEndHeaders = 4;
constexpr size_t kFrameHeadBytes = 9;
constexpr size_t kMessageHeadBytes = 5;
constexpr uint32_t kWindowBytes = 0x7fff0000;  // enough for millions of replies, so it is never renewed

std::string big_endian(size_t number, int bytes) {
  std::string out;
  for (int i = bytes - 1; i >= 0; --i) out += static_cast<char>(number >> (8 * i));
  return out;
}

std::string with_length(std::string_view text) { return big_endian(text.size(), 1).append(text); }

void append_frame(std::string& out, FrameType type, uint8_t flags, uint32_t stream, std::string_view payload) {
  out += big_endian(payload.size(), 3) + big_endian(type, 1) + big_endian(flags, 1) + big_endian(stream, 4);
  out += payload;
}

// The headers of replies are not decoded, because a call has failed exactly when it ends without a message. The
// server's flow-control window is not tracked, because one short request cannot fill it.
class GrpcWire final : public LockWire {
 public:
  void encode(std::string_view request, std::string& out) override {
    const std::string_view path = request.substr(0, request.find('\n'));
    const std::string_view message = request.substr(path.size() + 1);
    std::string headers = "\x83\x86\x04" + with_length(path);  // POST, http, and the path
    if (next_stream_ == 1) {
      out += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
      append_frame(out, kSettings, 0, 0, "");
      append_frame(out, kWindow, 0, 0, big_endian(kWindowBytes, 4));
      // The server stores the authority, the content type and "te". Later calls refer to them by index.
      headers += '\x41' + with_length("localhost") + '\x5f' + with_length("application/grpc");
      headers += '\x40' + with_length("te") + with_length("trailers");
    } else {
      headers += "\xc0\xbf\xbe";
    }
    append_frame(out, kHeaders, kEndHeaders, next_stream_, headers);
    append_frame(out, kData, kEndStream, next_stream_, big_endian(message.size(), kMessageHeadBytes).append(message));
    next_stream_ += 2;
    is_transaction_ = path.ends_with("/Txn");
    reply_.clear();
  }

  Outcome decode(std::string_view bytes, std::string& out) override {
    input_ += bytes;
    Outcome outcome = Outcome::pending;
    while (input_.size() >= kFrameHeadBytes) {
      const auto byte = [&](size_t at) -> size_t { return static_cast<uint8_t>(input_[at]); };
      const size_t length = byte(0) << 16 | byte(1) << 8 | byte(2);
      if (input_.size() < kFrameHeadBytes + length) break;
      const std::string_view payload = std::string_view(input_).substr(kFrameHeadBytes, length);
      const auto type = static_cast<FrameType>(byte(3));
      if (type == kReset || type == kGoAway) throw std::runtime_error("etcd has aborted the call");
      if (type == kSettings && (byte(4) & kAck) == 0) append_frame(out, kSettings, kAck, 0, "");
      if (type == kPing && (byte(4) & kAck) == 0) append_frame(out, kPing, kAck, 0, payload);
      if (type == kData) reply_ += payload;
      if (type == kHeaders && (byte(4) & kEndStream) != 0) outcome = outcome_of_reply();
      input_.erase(0, kFrameHeadBytes + length);
    }
    return outcome;
  }

  std::string error() const override { return "etcd has answered with a gRPC error"; }

 private:
  // A TxnResponse begins with a header of less than 128 bytes. The field `succeeded` follows only when it is true.
  Outcome outcome_of_reply() const {
    if (reply_.size() < kMessageHeadBytes + 2) return Outcome::error;
    if (!is_transaction_) return Outcome::done;
    const size_t after_header = kMessageHeadBytes + 2 + static_cast<uint8_t>(reply_[kMessageHeadBytes + 1]);
    return reply_.compare(after_header, 2, "\x10\x01") == 0 ? Outcome::done : Outcome::refused;
  }

  std::string input_;
  std::string reply_;
  uint32_t next_stream_ = 1;
  bool is_transaction_ = false;
};

}  // namespace

std::unique_ptr<LockWire> resp_wire() { return std::make_unique<RespWire>(); }

std::unique_ptr<LockWire> grpc_wire() { return std::make_unique<GrpcWire>(); }

}  // namespace chainring::load
