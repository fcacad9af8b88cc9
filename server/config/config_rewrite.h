// CONFIG REWRITE: writes the settings that CONFIG SET has changed into the configuration file.
// Thread-safety: none; one owner.
#pragma once

#include <future>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/settings/settings.h"
#include "base/time.h"

namespace chainring::server {

// The file of a host also has the settings of the other roles.
enum class FileOf : uint8_t { role, host };

// The text of the file with each live setting that differs between `before` and `now`. Other lines, comments and the
// layout stay. Options and the environment are not written: they override the file again at the next start.
// An error says why TOML cannot hold a value, or what is wrong with the file by now. Pure.
[[nodiscard]] Result<std::string> rewritten_config(std::string_view text, const std::string& file,
                                                   const Settings& before, const Settings& now,
                                                   FileOf owner = FileOf::role);

class ConfigRewriter {
 public:
  // Less than a lease: the caller's event loop waits for the disk.
  static constexpr Micros kPatience = 100 * kMicrosPerMilli;

  // Settings that are `from_environment` are not written: the environment overrides the file at the next start, and a
  // secret that was kept out of files stays out.
  ConfigRewriter(std::string file, const Settings& at_start, std::set<Setting> from_environment = {},
                 Micros patience = kPatience, FileOf owner = FileOf::role)
      : file_(std::move(file)),
        from_environment_(std::move(from_environment)),
        written_(at_start),
        asked_(at_start),
        patience_(patience),
        owner_(owner) {}

  // Replaces the file atomically, with its owner and permissions as far as the system allows; but a file with a secret
  // is for its owner and group alone. A slow disk is waited for
  // on a thread of its own: after `patience` the error is outcome_unknown, and the next call tells the outcome.
  [[nodiscard]] Status rewrite(const Settings& now);

 private:
  const std::string file_;
  const std::set<Setting> from_environment_;
  Settings written_;  // as of the start or the last rewrite
  Settings asked_;    // what the thread writes
  const Micros patience_;
  const FileOf owner_;
  std::future<Status> writing_;  // valid while there is a thread
};

}  // namespace chainring::server
