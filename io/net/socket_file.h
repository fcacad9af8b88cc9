// A Unix socket that listens at a path in the file system.
//
// Thread-safety: none; one owner.
#pragma once

#include <string>
#include <utility>

#include "base/result.h"
#include "io/fd.h"

namespace chainring::io {

class SocketFile {
 public:
  // Replaces a socket that a dead process has left behind, but no other file and no socket that is in use. Nobody can
  // connect before the permissions hold. With 0, the umask decides them. An error gives the reason without the path.
  [[nodiscard]] static Result<SocketFile> open(const std::string& path, unsigned permissions);
  SocketFile(SocketFile&&) = default;
  SocketFile& operator=(SocketFile&&) = delete;
  ~SocketFile();  // removes the file, unless another process has replaced it

  // The socket is non-blocking and closed on exec. The owner may move it away or close it.
  [[nodiscard]] Fd& listener() { return listener_; }
  [[nodiscard]] const Fd& listener() const { return listener_; }

 private:
  SocketFile(std::string path, Fd listener, Fd file)
      : path_(std::move(path)), listener_(std::move(listener)), file_(std::move(file)) {}

  std::string path_;
  Fd listener_;
  Fd file_;  // keeps the inode, so that no other file can get its number
};

}  // namespace chainring::io
