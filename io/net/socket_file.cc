#include "io/net/socket_file.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>
#include <cstring>

#include "base/text.h"
#include "io/net/local_socket.h"

namespace chainring::io {
namespace {

Status socket_file_error() {
  return {ErrorCode::io_error, errno == ENOENT ? "its directory does not exist" : std::strerror(errno)};
}

Status remove_stale_socket(const sockaddr_un& address) {
  struct stat found{};
  if (::lstat(address.sun_path, &found) != 0) return errno == ENOENT ? Status() : socket_file_error();
  if (!S_ISSOCK(found.st_mode)) {
    return {ErrorCode::already_exists, "the file exists and is not a socket; remove it or choose another path"};
  }
  const Fd probe = open_unix_socket();
  if (!probe.is_open()) return socket_file_error();
  if (::connect(probe.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 || errno == EAGAIN) {
    return {ErrorCode::already_exists, "the socket is in use by another process; stop that one or choose another path"};
  }
  if (errno == ECONNREFUSED && ::unlink(address.sun_path) == 0) return {};
  return errno == ENOENT ? Status() : socket_file_error();  // its owner may just have removed it
}

}  // namespace

Result<SocketFile> SocketFile::open(const std::string& path, unsigned permissions) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    return Status(ErrorCode::invalid_argument,
                  concat("the path is longer than ", sizeof address.sun_path - 1, " bytes"));
  }
  path.copy(address.sun_path, path.size());
  if (Status removed = remove_stale_socket(address); !removed.ok()) return removed;
  Fd listener = open_unix_socket();
  const int fd = listener.number();
  if (fd < 0 || ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return socket_file_error();
  SocketFile made(path, std::move(listener), Fd(::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)));
  if (!made.file_.is_open()) return socket_file_error();
  if (permissions != 0 && ::fchmodat(AT_FDCWD, path.c_str(), permissions, AT_SYMLINK_NOFOLLOW) != 0)
    return socket_file_error();
  if (::listen(fd, kListenBacklog) != 0) return socket_file_error();
  return made;
}

SocketFile::~SocketFile() {
  struct stat own{};
  struct stat found{};
  if (!file_.is_open() || ::fstat(file_.number(), &own) != 0 || ::lstat(path_.c_str(), &found) != 0) return;
  if (own.st_dev == found.st_dev && own.st_ino == found.st_ino) ::unlink(path_.c_str());
}

}  // namespace chainring::io
