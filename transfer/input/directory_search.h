// Searches directories for the files of an import. Thread-safety: none; the calls block.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"

namespace chainring::transfer {

class DirectorySearch {
 public:
  // Returns whether it has found something. Only if it has not are the subdirectories searched.
  using Look = std::function<bool(const std::filesystem::path& directory, const std::vector<std::string>& files)>;
  explicit DirectorySearch(Look look) : look_(std::move(look)) {}

  // Descends at most `depth` levels. Fails if this directory cannot be listed, or if there are too many files.
  [[nodiscard]] Status visit(const std::filesystem::path& directory, int depth);
  // The errors of the subdirectories that could not be listed.
  [[nodiscard]] const std::vector<Status>& unreadable() const { return unreadable_; }

 private:
  Look look_;
  std::vector<Status> unreadable_;
  size_t listed_ = 0;
};

}  // namespace chainring::transfer
