#include "io/file_watch.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "io/fd.h"
#include "io/real_clock.h"

namespace chainring::io {
namespace {

Status watched_file_error() {
  const int error = errno;
  return {error == ENOENT ? ErrorCode::not_found : ErrorCode::io_error, std::generic_category().message(error)};
}

// Without O_NONBLOCK, a named pipe would block the thread, and with it the exit of the process.
Result<std::string> read_watched_file(const std::string& path, size_t bytes_max) {
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  struct stat facts = {};
  if (!file.is_open() || ::fstat(file.number(), &facts) != 0) return watched_file_error();
  if (!S_ISREG(facts.st_mode)) return Status(ErrorCode::io_error, "it is not a regular file");
  std::string contents(bytes_max + 1, '\0');
  for (size_t size = 0; size < contents.size();) {
    const ssize_t got = ::read(file.number(), contents.data() + size, contents.size() - size);
    if (got < 0) return watched_file_error();
    if (got == 0) return contents.substr(0, size);
    size += static_cast<size_t>(got);
  }
  return Status(ErrorCode::io_error, concat("it has more than ", bytes_max, " bytes"));
}

}  // namespace

FileWatch::FileWatch(std::string path, size_t bytes_max, Micros interval)
    : path_(std::move(path)), bytes_max_(bytes_max), thread_(interval, [this] { return read(); }) {}

// A file seems to be missing for a moment while it is replaced, for example when the folder is deleted to which a
// symbolic link has just led. So after a success, only the second failure in a row is handed over.
std::optional<FileWatch::Reading> FileWatch::read() {
  const Micros began_at = read_mono();
  Result<std::string> contents = read_watched_file(path_, bytes_max_);
  if (std::exchange(had_success_, contents.ok()) && !contents.ok()) return std::nullopt;
  return Reading{std::move(contents), began_at};
}

}  // namespace chainring::io
