// The part of Clients that follows the settings and the users, and writes the metrics.
#include "base/release.h"
#include "protocol/wire/frame.h"
#include "session/client/blocked_clients.h"
#include "session/clients.h"
#include "session/commands/commands.h"
#include "session/settings/pause.h"
#include "session/settings/setting_overrides.h"
#include "session/users/revocations.h"

namespace chainring::session {

void Clients::follow(const protocol::Shared& shared) {
  pauses_->apply(shared);
  pauses_->follow_standby();
  if (overrides_->apply(shared.settings, env_.settings, env_.log)) settings_changed();
  if (statistics_->follow_resets(shared.resets)) reset_statistics();
}

bool Clients::follow(protocol::UserList list) {
  if (list.revision <= users_.list().revision) return false;
  follow(std::make_shared<const protocol::Users>(std::move(list), *users_.users()));
  return true;
}

void Clients::follow(std::shared_ptr<const protocol::Users> users) {
  const bool needed_password = env_.password_needed();
  users_.set(std::move(users));
  revocations_->follow(needed_password);
}

void Clients::set_own_settings(RoleFacts::SettingPairs pairs) {
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const SettingSpec* const spec = find_setting(pairs[i]);
    ASSERT(spec != nullptr, "another worker has accepted the name");
    if (const Status set = env_.settings.set(spec->id, pairs[i + 1]); !set.ok()) env_.log.warning(set.message());
  }
  overrides_->note_own(pairs, env_.settings);
  settings_changed();
}

void Clients::settings_changed() {
  is_unusual_ = true;
  for (const auto& [id, client] : connections_->by_id()) {
    logins_->set_user(*client, client->login.user);
    logins_->set_authenticated(*client, client->login.authenticated);
  }
  pauses_->follow_standby();
  if (pauses_->any()) blocked_->fail_writers([this](ClientId client) { return pauses_->write_refusal(client); });
  revocations_->follow_settings();
  env_.backend.settings_changed();
  if (facts_.settings_changed) facts_.settings_changed(env_.settings);
}

void Clients::reset_statistics() {
  statistics_->reset();
  env_.backend.reset_stats();
}

void Clients::metrics(Now now, MetricsWriter& out) const {
  out.value(Metric::build_info, 1, {kChainringVersion, env_.role.name, env_.settings.text(Setting::name)});
  out.value(Metric::wire_version, kWireVersion);
  out.seconds(Metric::uptime, now.mono - facts_.started_at);
  out.seconds(Metric::longest_turn, connections_->counters().longest_turn);
  if (facts_.figures != nullptr && facts_.local_node == nullptr) {  // [inside-counts-once]
    out.seconds(Metric::process_cpu, facts_.figures->cpu_user, {"user"});
    out.seconds(Metric::process_cpu, facts_.figures->cpu_system, {"system"});
    out.value(Metric::process_memory, static_cast<uint64_t>(facts_.figures->rss_bytes));
    out.value(Metric::open_files, facts_.figures->open_files);
    out.value(Metric::open_files_max, facts_.figures->open_files_max);
  }
  out.value(Metric::clients, count());
  out.value(Metric::clients_max, static_cast<uint64_t>(env_.settings.number(Setting::maxclients)));
  out.value(Metric::client_memory, connections_->client_memory());
  connections_->counters().write_metrics(out);
}

}  // namespace chainring::session
