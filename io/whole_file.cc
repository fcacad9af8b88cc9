#include "io/whole_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "base/text.h"
#include "io/directory.h"
#include "io/fd.h"

namespace chainring::io {
namespace {

Status file_error(std::string_view what, const std::string& path) {
  const int error = errno;
  struct stat link{};
  const bool is_broken_link = error == ENOENT && ::lstat(path.c_str(), &link) == 0 && S_ISLNK(link.st_mode);
  return Status(
      error == ENOENT && !is_broken_link ? ErrorCode::not_found : ErrorCode::io_error,
      concat("cannot ", what, ' ', path, ": ", is_broken_link ? "it is a broken symbolic link" : std::strerror(error)));
}

bool write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return false;
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

// Writes a new file and renames it over the old one. `old` has the permissions and the owner to keep.
Status write_atomically(const std::string& path, std::string_view contents, const struct stat* old) {
  const std::string unfinished = path + ".new";
  {
    // A file that is there already may be readable by others.
    if (::unlink(unfinished.c_str()) != 0 && errno != ENOENT) return file_error("write", unfinished);
    const Fd fd(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!fd.is_open()) return file_error("write", unfinished);
    if (old != nullptr) {
      // Only root may give files away. Another group must not get the permissions of the old one.
      const bool same_owner = ::fchown(fd.number(), old->st_uid, old->st_gid) == 0;
      const mode_t mode = old->st_mode & (same_owner ? 0777 : 0707);
      if (::fchmod(fd.number(), mode) != 0) return file_error("write", unfinished);
    }
    if (!write_all(fd.number(), contents) || ::fdatasync(fd.number()) != 0) return file_error("write", unfinished);
  }
  if (::rename(unfinished.c_str(), path.c_str()) != 0) return file_error("write", path);
  return sync_parent(path);
}

}  // namespace

std::string own_executable() {
  char path[4096];
  const ssize_t size = ::readlink("/proc/self/exe", path, sizeof path);
  return size <= 0 ? std::string() : std::string(path, static_cast<size_t>(size));
}

Result<std::string> read_file(const std::string& path, size_t enough_bytes) {
  const Result<FilePieces> next = read_pieces(path);
  if (!next) return next.status();
  for (std::string contents;;) {
    const Result<std::string> piece = (*next)();
    if (!piece) return piece.status();
    contents += *piece;
    if (piece->empty() || contents.size() > enough_bytes) return contents;
  }
}

Result<FilePieces> read_pieces(const std::string& path) {
  Fd opened(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!opened.is_open()) return file_error("open", path);
  return FilePieces([path, fd = std::make_shared<Fd>(std::move(opened))]() -> Result<std::string> {
    for (char buffer[64 * 1024];;) {
      const ssize_t got = ::read(fd->number(), buffer, sizeof buffer);
      if (got >= 0) return std::string(buffer, static_cast<size_t>(got));
      if (errno != EINTR) return file_error("read", path);
    }
  });
}

Status write_file(const std::string& path, std::string_view contents) {
  return write_atomically(path, contents, nullptr);
}

Status replace_file(const std::string& path, std::string_view contents, ReadableBy readers) {
  const std::unique_ptr<char, decltype(&std::free)> real(::realpath(path.c_str(), nullptr), &std::free);
  struct stat status{};
  if (real == nullptr || ::stat(real.get(), &status) != 0) return file_error("write", path);
  if (readers == ReadableBy::group) status.st_mode &= ~static_cast<mode_t>(S_IRWXO);
  return write_atomically(real.get(), contents, &status);
}

bool all_can_read(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && (status.st_mode & S_IROTH) != 0;
}

}  // namespace chainring::io
