#include "transfer/input/directory_search.h"

#include "base/text.h"
#include "base/utf8.h"
#include "io/directory.h"

namespace chainring::transfer {

Status DirectorySearch::visit(const std::filesystem::path& directory, int depth) {
  constexpr size_t kListedFilesMax = 100'000;
  const Result<io::DirectoryListing> listing = io::list_directory(directory);
  if (!listing) return {ErrorCode::io_error, printable(listing.status().message())};
  listed_ += listing->files.size() + listing->subdirectories.size();
  if (listed_ > kListedFilesMax)
    return {ErrorCode::resource_exhausted, concat("more than ", kListedFilesMax, " files")};
  if (look_(directory, listing->files) || depth == 0) return {};
  for (const std::string& name : listing->subdirectories) {
    Status listed = visit(directory / name, depth - 1);
    if (!listed.ok() && listed.code() != ErrorCode::io_error) return listed;
    if (!listed.ok()) unreadable_.push_back(listed);
  }
  return {};
}

}  // namespace chainring::transfer
