// What clients have set at routers for all processes [shared-settings]: settings by CONFIG SET, and CLIENT PAUSE; and
// how often CONFIG RESETSTAT was called. A part of the replicated state.
//
// Pure and deterministic. Thread-safety: none; one owner. Memory: one value for each setting.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"
#include "base/time.h"
#include "coordinator/locks/lock_commands.h"
#include "coordinator/state/entries/shared_entries.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// The entry for a command at this lock time. An error is the text for the client. The leader alone calls it. REQUIRES:
// protocol::kSetsForAll.
[[nodiscard]] Result<SharedEntry> plan_settings(const LockCommand& command, Millis time);

class SharedSettings {
 public:
  // Returns the reply.
  std::string apply(const SharedEntry& entry);
  void recover(const protocol::KeptSettings& kept);  // [shared-recovered]
  void choose_log();                                 // [log-by-default]
  // Scripts that only read may run during a pause. So processes have to hear of those that are loaded meanwhile.
  void note_changed_scripts(Millis time) {
    if (pause_left(time) > 0) ++revision_;
  }
  void note_raised_tokens() { ++revision_; }

  // Grows with every change.
  [[nodiscard]] uint64_t revision() const { return revision_; }
  [[nodiscard]] const std::vector<protocol::SharedSetting>& settings() const { return settings_; }  // by name
  [[nodiscard]] uint64_t resets() const { return resets_; }
  // The value in force at a coordinator with these settings, which follow this state only at the end of a turn.
  [[nodiscard]] std::string_view standby_of(const Settings& own) const {
    const auto set = std::ranges::find(settings_, std::string_view("standby-of"), &protocol::SharedSetting::name);
    return set == settings_.end() ? own.text(Setting::standby_of) : std::string_view(set->value);
  }
  // What is left of CLIENT PAUSE at this lock time; 0: there is none.
  [[nodiscard]] Millis pause_left(Millis time) const { return std::max<Millis>(pause_until_ - time, 0); }
  [[nodiscard]] bool pauses_all() const { return pauses_all_; }

  void fields(auto& a) { a(revision_, settings_, resets_, pause_until_, pauses_all_); }

 private:
  void set(const protocol::SharedSetting& setting);

  uint64_t revision_ = 0;
  std::vector<protocol::SharedSetting> settings_;
  uint64_t resets_ = 0;
  Millis pause_until_ = 0;  // by the lock time, which goes on under the next leader [lock-time]
  bool pauses_all_ = false;
};

}  // namespace chainring::coordinator
