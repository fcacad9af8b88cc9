// A file that an import reads twice: once to check it, and once to write its contents.
//
// Thread-safety: none; the calls block.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "io/whole_file.h"
#include "transfer/input/temporary_file.h"

namespace chainring::transfer {

struct InputFile {
  std::string path;                       // with `copy`, only a name for messages
  std::shared_ptr<TemporaryFile> copy{};  // of input that can be read only once
  uint64_t bytes = 0;
  std::filesystem::file_time_type written{};
  bool is_followed = false;  // `export --follow` writes it, and may append to it meanwhile
};

// "-" is standard input. It and other pipes are copied to a temporary file. `on_copied` gets the size of each piece.
[[nodiscard]] Result<InputFile> open_input(const std::string& path, const std::function<void(size_t)>& on_copied);

// The contents from the beginning, decompressed if they are gzip. Refuses a file that has changed since open_input().
// Of a followed file, it reads only what was there then.
[[nodiscard]] Result<io::FilePieces> read_input(const InputFile& file);

// Puts the name of the file before the message.
[[nodiscard]] Status in_file(const std::string& path, const Status& fault);

}  // namespace chainring::transfer
