#include "transfer/input/temporary_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::transfer {
namespace {

constexpr uint64_t kTemporaryPieceBytesMax = uint64_t{64} << 10;

Status temporary_file_error(std::string_view verb, const std::string& directory) {
  const std::string reason = std::generic_category().message(errno);
  return {ErrorCode::io_error, concat("cannot ", verb, " a temporary file in ", printable(directory), ": ", reason,
                                      "; set TMPDIR to a directory with enough free space")};
}

}  // namespace

Result<std::shared_ptr<TemporaryFile>> TemporaryFile::create() {
  // /tmp is often kept in memory.
  const char* chosen = std::getenv("TMPDIR");
  std::string directory = chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
  std::string path = concat(directory, "/chainring-import-XXXXXX");
  io::Fd fd(::mkostemp(path.data(), O_CLOEXEC));
  if (!fd.is_open() || ::unlink(path.c_str()) != 0) return temporary_file_error("create", directory);
  return std::make_shared<TemporaryFile>(std::move(fd), std::move(directory));
}

Status TemporaryFile::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd_.number(), bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return temporary_file_error("write", directory_);
    bytes.remove_prefix(static_cast<size_t>(written));
    size_ += static_cast<uint64_t>(written);
  }
  return {};
}

Result<std::string> TemporaryFile::read(uint64_t offset, uint64_t end) const {
  end = std::min(end, size());
  std::string piece(std::min(end - std::min(offset, end), kTemporaryPieceBytesMax), '\0');
  for (;;) {
    const ssize_t got = ::pread(fd_.number(), piece.data(), piece.size(), static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return temporary_file_error("read", directory_);
    piece.resize(static_cast<size_t>(got));
    return piece;
  }
}

void TemporaryFile::discard_before(uint64_t offset) {
  // A failure only costs disk space.
  static_cast<void>(
      ::fallocate(fd_.number(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(offset)));
}

}  // namespace chainring::transfer
