#include "io/log_format.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::io {

LogFormat log_format(std::string_view name) { return name == "json" ? LogFormat::json : LogFormat::text; }

std::string json_log_text(std::string_view text) {
  std::string escaped;
  for (const char c : printable(text)) {
    if (c == '"' || c == '\\') escaped.push_back('\\');
    escaped.push_back(c);
  }
  return escaped;
}

bool is_journal_at_stderr() {
  const char* const stream = std::getenv("JOURNAL_STREAM");
  struct stat file{};
  return stream != nullptr && ::fstat(STDERR_FILENO, &file) == 0 && stream == concat(file.st_dev, ':', file.st_ino);
}

}  // namespace chainring::io
