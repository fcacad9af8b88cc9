// A library for LD_PRELOAD that records how much of each append-only log is synced, so that a test can drop the rest as
// a power cut would. Beside FILE.aof it keeps the sparse file FILE.aof.synced, which has that size.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <string>

extern "C" int fdatasync(int fd) {
  const auto sync = [fd] { return static_cast<int>(::syscall(SYS_fdatasync, fd)); };
  std::error_code unknown;
  std::filesystem::path path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), unknown);
  struct stat before = {};
  if (path.extension() != ".aof" || ::fstat(fd, &before) != 0) return sync();
  if (sync() != 0) return -1;
  path += ".synced";
  const int record = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  const int result = record < 0 ? -1 : ::ftruncate(record, before.st_size);
  if (record >= 0) ::close(record);
  return result;
}
