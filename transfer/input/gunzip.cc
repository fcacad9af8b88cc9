#include "transfer/input/gunzip.h"

#include <zlib.h>

#include <memory>
#include <utility>

#include "base/text.h"

namespace chainring::transfer {
namespace {

constexpr std::string_view kGzipMagic = "\x1f\x8b";
constexpr int kGzipWindowBits = MAX_WBITS + 16;  // zlib then expects the header and the checksum of gzip
constexpr uInt kInflatedPieceBytesMax = 64 << 10;

class Gunzip {
 public:
  explicit Gunzip(io::FilePieces source) : source_(std::move(source)) {}
  ~Gunzip() {
    if (state_ != State::unknown && state_ != State::plain) inflateEnd(&stream_);
  }
  Gunzip(const Gunzip&) = delete;
  Gunzip& operator=(const Gunzip&) = delete;

  Result<std::string> next() {
    if (state_ == State::plain) return source_();
    if (state_ == State::unknown) {
      if (Status read = read_input(); !read.ok()) return read;
      if (!input_.starts_with(kGzipMagic)) {
        state_ = State::plain;
        return std::exchange(input_, {});
      }
      if (inflateInit2(&stream_, kGzipWindowBits) != Z_OK)
        return Status(ErrorCode::resource_exhausted, "out of memory");
      state_ = State::in_member;
    }
    return inflate_piece();
  }

 private:
  enum class State : uint8_t { unknown, plain, in_member, after_member };

  Status read_input() {
    Result<std::string> piece = source_();
    if (!piece) return piece.status();
    input_ = *std::move(piece);
    stream_.next_in = reinterpret_cast<Bytef*>(input_.data());
    stream_.avail_in = static_cast<uInt>(input_.size());
    return {};
  }

  Result<std::string> inflate_piece() {
    std::string piece(kInflatedPieceBytesMax, '\0');
    stream_.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream_.avail_out = kInflatedPieceBytesMax;
    while (stream_.avail_out > 0) {
      if (stream_.avail_in == 0) {
        if (Status read = read_input(); !read.ok()) return read;
      }
      if (state_ == State::after_member) {
        if (stream_.avail_in == 0) break;
        inflateReset(&stream_);
      }
      const int result = inflate(&stream_, Z_NO_FLUSH);
      if (result == Z_BUF_ERROR) return Status(ErrorCode::corrupt, "the gzip data is cut short");
      if (result != Z_OK && result != Z_STREAM_END) {
        return Status(ErrorCode::corrupt,
                      concat("the gzip data is damaged: ", stream_.msg != nullptr ? stream_.msg : zError(result)));
      }
      state_ = result == Z_STREAM_END ? State::after_member : State::in_member;
    }
    piece.erase(piece.size() - stream_.avail_out);
    return piece;
  }

  const io::FilePieces source_;
  State state_ = State::unknown;
  std::string input_;
  z_stream stream_{};
};

}  // namespace

io::FilePieces gunzip_if_compressed(io::FilePieces source) {
  return [gunzip = std::make_shared<Gunzip>(std::move(source))] { return gunzip->next(); };
}

}  // namespace chainring::transfer
