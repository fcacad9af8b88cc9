// What all processes share, as far as it concerns clients: settings, and CLIENT PAUSE [shared-settings].

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "engine/script/first_line.h"
#include "session/session.h"
#include "session/shared/pause.h"

namespace chainring::session {

using protocol::CommandId;
using protocol::CommandSpec;

void Session::follow(const protocol::Shared& said) {
  if (overrides_.follow(said.settings, settings_, log_)) settings_changed();
  if (std::exchange(resets_, said.resets) != said.resets) reset_statistics();
  readers_ = said.readers;
  const Micros until = said.pause_ms == 0 ? 0 : now_.mono + said.pause_ms * kMicrosPerMilli;
  const bool was_paused = std::exchange(shared_pause_, {until, said.pauses_all}).until != 0;
  if (was_paused) resume_postponed();
}

void Session::settings_changed() {
  apply_limits();
  backend_.settings_changed();
  if (facts_.settings_changed) facts_.settings_changed(settings_);
}

void Session::pause(Micros until, bool all) {
  const bool paused = now_.mono < pause_.until;
  pause_.until = paused ? std::max(pause_.until, until) : until;
  pause_.all = all || (paused && pause_.all);
}

void Session::unpause() {
  pause_ = {};
  resume_postponed();
}

// Those that still have to wait are postponed again.
void Session::resume_postponed() {
  for (const auto& [id, client] : by_id_) release(*client, HoldReason::pause);
}

void Session::end_pauses() {
  bool ended = false;
  for (Pause* const pause : {&pause_, &shared_pause_}) {
    if (pause->until == 0 || now_.mono < pause->until) continue;
    *pause = {};
    ended = true;
  }
  if (ended) resume_postponed();
}

Micros Session::pause_ends() const {
  const auto end = [](const Pause& pause) { return pause.until == 0 ? kNever : pause.until; };
  return std::min(end(pause_), end(shared_pause_));
}

bool Session::is_paused(const Client& client, const CommandSpec& command,
                        std::span<const std::string_view> args) const {
  const bool own = now_.mono < pause_.until;
  const bool shared = now_.mono < shared_pause_.until;
  if (!own && !shared) return false;
  if ((own && pause_.all) || (shared && shared_pause_.all)) return true;
  return command.id == CommandId::exec ? client.transaction.waits_for_pause() : pause_holds(command, args);
}

bool Session::pause_holds(const CommandSpec& command, std::span<const std::string_view> args) const {
  return waits_for_pause(command) && !only_reads(command, args);
}

// Whether it is a script or a function that has declared so.
bool Session::only_reads(const CommandSpec& command, std::span<const std::string_view> args) const {
  if (!protocol::runs_script(command)) return false;
  if (command.id == CommandId::eval) return engine::only_reads(args[1]);
  const std::string name = concat(protocol::is_function(command) ? 'f' : 's', to_lower(args[1]));
  if (std::binary_search(readers_.begin(), readers_.end(), name)) return true;
  const std::string* const text = protocol::is_function(command) ? nullptr : backend_.script_text(args[1]);
  return text != nullptr && engine::only_reads(*text);
}

}  // namespace chainring::session
