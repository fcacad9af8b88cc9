#include "transfer/input/input_file.h"

#include <unistd.h>

#include <cerrno>

#include "base/text.h"
#include "base/utf8.h"
#include "transfer/input/followed_folder.h"
#include "transfer/input/gunzip.h"

namespace chainring::transfer {
namespace {

constexpr char kStandardInputName[] = "standard input";

// It is not opened as /dev/stdin, because that fails for a socket and for the pipe of another user.
Result<std::string> read_standard_input() {
  for (char buffer[64 * 1024];;) {
    const ssize_t got = ::read(STDIN_FILENO, buffer, sizeof buffer);
    if (got >= 0) return std::string(buffer, static_cast<size_t>(got));
    if (errno != EINTR) return Status(ErrorCode::io_error, std::generic_category().message(errno));
  }
}

Result<InputFile> copy_input(const std::string& name, const io::FilePieces& next,
                             const std::function<void(size_t)>& on_copied) {
  const Result<std::shared_ptr<TemporaryFile>> copy = TemporaryFile::create();
  if (!copy) return copy.status();
  for (;;) {
    const Result<std::string> piece = next();
    if (!piece) return in_file(name, piece.status());
    if (piece->empty()) return InputFile{name, *copy};
    if (Status written = (*copy)->append(*piece); !written.ok()) return written;
    on_copied(piece->size());
  }
}

Result<InputFile> describe_file(const std::string& path) {
  InputFile file{path};
  file.is_followed = period_of(std::filesystem::path(path).filename().string()).has_value();
  std::error_code error;
  file.bytes = std::filesystem::file_size(path, error);
  if (!error) file.written = std::filesystem::last_write_time(path, error);
  if (error) return in_file(path, {ErrorCode::io_error, error.message()});
  return file;
}

}  // namespace

Status in_file(const std::string& path, const Status& fault) {
  return {fault.code(), concat(printable(path), ": ", fault.message())};
}

Result<InputFile> open_input(const std::string& path, const std::function<void(size_t)>& on_copied) {
  if (path == "-") {
    if (::isatty(STDIN_FILENO) != 1) return copy_input(kStandardInputName, read_standard_input, on_copied);
    return Status(ErrorCode::invalid_argument, "standard input is a terminal; pipe a file into the command");
  }
  std::error_code ignored;
  if (!std::filesystem::is_fifo(path, ignored)) return describe_file(path);
  const Result<io::FilePieces> pieces = io::read_pieces(path);
  if (!pieces) return pieces.status();
  return copy_input(path, *pieces, on_copied);
}

Result<io::FilePieces> read_input(const InputFile& file) {
  if (file.copy) {
    return gunzip_if_compressed([copy = file.copy, offset = uint64_t{0}]() mutable {
      Result<std::string> piece = copy->read(offset, copy->size());
      if (piece) offset += piece->size();
      return piece;
    });
  }
  Result<io::FilePieces> pieces = io::read_pieces(file.path);
  if (!pieces) return pieces;
  if (file.is_followed) {
    return io::FilePieces([next = *std::move(pieces), left = file.bytes]() mutable {
      Result<std::string> piece = left == 0 ? std::string() : next();
      if (piece && piece->size() > left) piece->resize(left);
      if (piece) left -= piece->size();
      return piece;
    });
  }
  const Result<InputFile> now = describe_file(file.path);
  if (!now) return now.status();
  if (now->bytes != file.bytes || now->written != file.written) {
    return in_file(file.path, {ErrorCode::corrupt,
                               "it has changed since it was checked; stop the server that writes it, or use --from"});
  }
  return gunzip_if_compressed(*std::move(pieces));
}

}  // namespace chainring::transfer
