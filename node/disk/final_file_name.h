// The name of a file of a node's final save [final-save], such as
// "n1-final-8c31f0a2de01b457-51f09c3e7a2b44d8-1767225600000-256.rdb". It says which process wrote the file, so that a
// listing of the directory is enough to tell the coordinators about it. Released programs write such names, so the
// format stays.
//
// Thread-safety: a plain value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/wire/stop_messages.h"

namespace chainring::node {

struct FinalFileName {
  std::string node;
  uint64_t cluster_id = 0;
  protocol::FoundLog log;
  Slot first = 0;  // the lowest slot that the file may have

  [[nodiscard]] std::string text() const;
  // Returns nullopt for the name of any other file.
  [[nodiscard]] static std::optional<FinalFileName> parse(std::string_view name);
};

}  // namespace chainring::node
