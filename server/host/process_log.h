// The log of a role, or of the parent of workers, as its settings describe it. Thread-safety: that of io::Logger.
#pragma once

#include <memory>

#include "base/result.h"
#include "base/settings/settings.h"
#include "io/logger.h"

namespace chainring::server {

// It also gives the log's format to failed assertions. REQUIRES: the process has no other threads yet.
[[nodiscard]] Result<std::unique_ptr<io::Logger>> open_process_log(const Settings& settings);

// Writes the error with which the process ends to standard error, and to the log if that is a file. `log` is nullptr if
// it is not open yet.
void log_fatal_error(const Settings& settings, const Status& error, Log* log);

}  // namespace chainring::server
