#include "server/host/process_log.h"

#include "base/utf8.h"
#include "io/fatal_log.h"

namespace chainring::server {

Result<std::unique_ptr<io::Logger>> open_process_log(const Settings& settings) {
  const io::LogFormat format = io::log_format(settings.text(Setting::log_format));
  io::log_bugs_as(settings.text(Setting::name), format);
  return io::open_logger({std::string(settings.text(Setting::name)), std::string(settings.text(Setting::logfile)),
                          io::log_level(settings.text(Setting::loglevel)), format});
}

void log_fatal_error(const Settings& settings, const Status& error, Log* log) {
  if (log != nullptr && !settings.text(Setting::logfile).empty()) log->error(error.message());
  io::print_fatal_error(settings.text(Setting::name), io::log_format(settings.text(Setting::log_format)),
                        printable(error.message()));
}

}  // namespace chainring::server
