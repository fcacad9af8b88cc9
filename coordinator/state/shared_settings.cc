#include "coordinator/state/shared_settings.h"

#include <utility>

#include "base/settings/log_choice.h"
#include "base/settings/settings.h"
#include "base/text.h"
#include "session/settings/pause.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;

// The router has resolved the names and looked at the values. But it may be a newer program than this.
Status add_settings(std::span<const std::string_view> pairs, SharedEntry& entry) {
  Settings checked(kNodeRole);
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const SettingSpec* const spec = find_setting(pairs[i]);
    if (spec == nullptr || !spec->shared) {
      return {ErrorCode::invalid_argument, concat("ERR the coordinators do not know the setting '", pairs[i], "'")};
    }
    std::string value(pairs[i + 1]);
    if (value == kOwnValue && spec->id == Setting::standby_of) {  // [standby-shared]
      return {ErrorCode::invalid_argument,
              "ERR standby-of has no default, because the files may no longer say which site takes writes; use "
              "`chainring promote` or `chainring demote`"};
    }
    if (value != kOwnValue) {
      if (Status set = checked.set(spec->id, value); !set.ok()) {
        return {ErrorCode::invalid_argument, concat("ERR ", set.message())};
      }
      value = checked.text(spec->id);
    }
    entry.settings.push_back({std::string(spec->name), std::move(value)});
  }
  return {};
}

}  // namespace

Result<SharedEntry> plan_settings(const LockCommand& command, Millis time) {
  SharedEntry entry;
  entry.time = time;
  switch (command.spec->id) {
    case CommandId::config_set:
      entry.verb = SharedVerb::set;
      if (Status added = add_settings(command.args.subspan(2), entry); !added.ok()) return added;
      break;
    case CommandId::client_pause: {
      const Result<session::PauseRequest> asked = session::parse_pause(command.args);
      if (!asked.ok()) return asked.status();
      entry.verb = SharedVerb::pause;
      entry.pause_until = time + asked->length;
      entry.pauses_all = asked->all;
      break;
    }
    case CommandId::client_unpause:
      entry.verb = SharedVerb::unpause;
      break;
    default:
      entry.verb = SharedVerb::reset_statistics;
      break;
  }
  return entry;
}

void SharedSettings::set(const protocol::SharedSetting& setting) {
  auto at =
      std::lower_bound(settings_.begin(), settings_.end(), setting.name,
                       [](const protocol::SharedSetting& one, const std::string& name) { return one.name < name; });
  const bool known = at != settings_.end() && at->name == setting.name;
  if (setting.value == kOwnValue) {
    if (known) settings_.erase(at);
    return;
  }
  if (!known) at = settings_.insert(at, {setting.name, {}});
  at->value = setting.value;
}

void SharedSettings::recover(const protocol::KeptSettings& kept) {
  for (const protocol::SharedSetting& setting : kept.values) set(setting);
  resets_ = kept.resets;
}

void SharedSettings::choose_log() {
  ++revision_;
  set({std::string(kLogOfBootstrap), "yes"});
}

std::string SharedSettings::apply(const SharedEntry& entry) {
  ++revision_;
  switch (entry.verb) {
    case SharedVerb::set:
      for (const protocol::SharedSetting& setting : entry.settings) set(setting);
      break;
    case SharedVerb::pause: {  // as in Redis, a second one makes the first no shorter and no weaker
      const bool paused = pause_left(entry.time) > 0;
      pauses_all_ = entry.pauses_all || (paused && pauses_all_);
      pause_until_ = paused ? std::max(pause_until_, entry.pause_until) : entry.pause_until;
      break;
    }
    case SharedVerb::unpause:
      pause_until_ = 0;
      break;
    case SharedVerb::reset_statistics:
      ++resets_;
      break;
  }
  return "+OK\r\n";
}

}  // namespace chainring::coordinator
