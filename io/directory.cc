#include "io/directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "base/text.h"
#include "io/fd.h"

namespace chainring::io {
namespace {

ErrorCode code_of(int error) {
  return error == EACCES || error == EPERM || error == EROFS ? ErrorCode::permission_denied : ErrorCode::io_error;
}

Status listing_error(const std::string& directory, int error) {
  return {error == ENOENT || error == ENOTDIR ? ErrorCode::not_found : code_of(error),
          concat("cannot list ", directory, ": ", std::strerror(error))};
}

unsigned type_of_entry(DIR* directory, const dirent& entry) {
  if (entry.d_type != DT_LNK && entry.d_type != DT_UNKNOWN) return entry.d_type;
  struct stat status{};
  if (::fstatat(::dirfd(directory), entry.d_name, &status, 0) != 0) return DT_REG;
  return IFTODT(status.st_mode);
}

}  // namespace

Status directory_error(const std::string& directory, std::string_view what, int error) {
  return Status(code_of(error), concat("cannot ", what, " the directory ", directory, ": ", std::strerror(error),
                                       "; make it writable for this user or give another with --dir"));
}

Status make_directory(const std::string& directory, mode_t permissions) {
  for (size_t end = 0; end != std::string::npos;) {
    end = directory.find('/', end + 1);
    const std::string part = directory.substr(0, end);
    if (::mkdir(part.c_str(), permissions) == 0) {
      if (Status synced = sync_parent(part); !synced.ok()) return synced;
    } else if (errno != EEXIST && errno != EISDIR) {
      return directory_error(directory, "make", errno);
    }
  }
  struct stat status{};
  if (::stat(directory.c_str(), &status) != 0) return directory_error(directory, "use", errno);
  if (!S_ISDIR(status.st_mode)) return directory_error(directory, "use", ENOTDIR);
  return {};
}

Status sync_parent(const std::string& path) {
  const std::string parent = path.substr(0, path.rfind('/') + 1) + '.';
  const Fd fd(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (fd.is_open() ? ::fsync(fd.number()) == 0 || errno == EINVAL : errno == EACCES) return {};
  return {ErrorCode::io_error, concat("cannot sync the directory of ", path, ": ", std::strerror(errno))};
}

Result<DirectoryListing> list_directory(const std::string& directory) {
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::opendir(directory.c_str()), &::closedir);
  if (stream == nullptr) return listing_error(directory, errno);
  DirectoryListing listing;
  errno = 0;
  while (const dirent* entry = ::readdir(stream.get())) {
    const std::string_view name = entry->d_name;
    const unsigned type = type_of_entry(stream.get(), *entry);
    if (type == DT_REG) listing.files.emplace_back(name);
    if (type == DT_DIR && name != "." && name != "..") listing.subdirectories.emplace_back(name);
    errno = 0;
  }
  if (errno != 0) return listing_error(directory, errno);
  std::ranges::sort(listing.files);
  std::ranges::sort(listing.subdirectories);
  return listing;
}

}  // namespace chainring::io
