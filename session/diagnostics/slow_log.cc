#include "session/diagnostics/slow_log.h"

#include "base/utf8.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

// The position from which on all arguments may be secret. A rule may stand where the user's name was forgotten, and a
// dry run may try a command that has a password.
size_t first_secret(const protocol::CommandSpec& command) {
  if (command.has(protocol::kNoAuth)) return 1;
  if (command.id == protocol::CommandId::acl_setuser || command.id == protocol::CommandId::acl_replace) return 2;
  return command.id == protocol::CommandId::acl_dryrun ? 4 : SIZE_MAX;
}

std::vector<std::string_view> without_secrets(std::span<const std::string_view> args) {
  std::vector<std::string_view> shown(args.begin(), args.end());
  const protocol::CommandSpec* const command = args.empty() ? nullptr : protocol::find_command(args);
  if (command == nullptr) return shown;
  for (size_t i = first_secret(*command); i < shown.size(); ++i) shown[i] = SlowLog::kRedacted;
  if (command->id != protocol::CommandId::config_set) return shown;
  // The value of a misspelled setting may be a password, too.
  for (size_t i = 2; i + 1 < shown.size(); i += 2) {
    const SettingSpec* const spec = find_setting(shown[i]);
    if (spec == nullptr || spec->type == SettingType::secret) shown[i + 1] = SlowLog::kRedacted;
  }
  return shown;
}

}  // namespace

[[gnu::noinline]] void SlowLog::note(Ticket ticket, std::span<const std::string_view> args, Micros duration,
                                     std::string_view server) {
  add_entry(ticket.client, shown(args), duration, server);
}

void SlowLog::add_entry(ClientId id, std::vector<std::string> args, Micros duration, std::string_view server) {
  Entry entry{next_id_++, env_.now.wall, duration, std::move(args), {}, {}};
  if (const Client* const client = connections_.find(id)) {
    entry.address = env_.transport.peer_name(client->conn);
    entry.name = client->options.name;
  }
  if (!server.empty()) append_text(entry.name, entry.name.empty() ? "" : " ", "at ", server);
  entries_.push_front(std::move(entry));
  while (std::ssize(entries_) > env_.settings.number(Setting::slowlog_max_len)) entries_.pop_back();
}

Micros SlowLog::wants_runs_from() const {
  const Micros slow_from = env_.settings.number(Setting::slowlog_log_slower_than);
  return slow_from < 0 ? protocol::kAlwaysReportedFrom : std::min(slow_from, protocol::kAlwaysReportedFrom);
}

void SlowLog::add_run(Ticket ticket, const protocol::RanLong& run, std::string_view server) {
  const auto [at, is_new] = runs_.try_emplace({ticket.client, ticket.position, run.command});
  if (is_new) oldest_runs_.push_back(at);
  for (; oldest_runs_.size() > kRunsMax; oldest_runs_.pop_front()) runs_.erase(oldest_runs_.front());
  const std::vector<std::string_view> args(run.args.begin(), run.args.end());
  const protocol::CommandSpec* const command = args.empty() ? nullptr : protocol::find_command(args);
  Run& sum = at->second;
  sum.duration += run.duration;
  sum.reported_at = env_.now.mono;
  sum.slot = run.slot;
  sum.command = command == nullptr ? "a command" : command->name;
  sum.server = server;

  const Micros slow_from = env_.settings.number(Setting::slowlog_log_slower_than);
  if (slow_from < 0 || sum.duration < slow_from) return;
  if (!sum.entry) {
    sum.entry = next_id_;
    add_entry(ticket.client, run.args, sum.duration, server);
  } else if (const uint64_t newer = next_id_ - 1 - *sum.entry; newer < entries_.size()) {
    entries_[newer].duration = sum.duration;
  }
  if (sum.duration < kLoggedFrom || env_.now.mono < log_at_) return;
  log_at_ = env_.now.mono + kLogInterval;
  env_.log.info(concat("slow command: ", client_text(ticket.client), " ran ", sum.text(), server.empty() ? "" : " at ",
                       server, "; SLOWLOG GET shows its arguments"));
}

std::string SlowLog::Run::text() const {
  return concat(command, " for ", duration / kMicrosPerMilli, " ms",
                slot < kSlotCount ? concat(" in slot ", slot) : std::string());
}

std::string SlowLog::heaviest_client(std::string_view server) const {
  constexpr Micros kRecent = 2 * kMicrosPerSecond;
  struct Use {
    Micros duration = 0;
    const Run* longest = nullptr;
  };
  std::map<ClientId, Use> uses;
  Micros total = 0;
  for (const auto& [key, run] : runs_) {
    if (run.server != server || run.reported_at < env_.now.mono - kRecent) continue;
    Use& use = uses[std::get<0>(key)];
    use.duration += run.duration;
    total += run.duration;
    if (use.longest == nullptr || run.duration > use.longest->duration) use.longest = &run;
  }
  if (total < kRecent / 10) return {};
  const auto& [client, use] = *std::ranges::max_element(uses, {}, [](const auto& one) { return one.second.duration; });
  return concat(client_text(client), " has taken ", use.duration / kMicrosPerMilli, " of the ", total / kMicrosPerMilli,
                " ms of recent long commands, such as ", use.longest->text());
}

// The name of a guarded connection has the owner of a lock, which is enough to release that lock.
std::string SlowLog::client_text(ClientId id) const {
  const Client* const client = connections_.find(id);
  if (client == nullptr) return "a client that has left";
  std::string text = concat("client ", env_.transport.peer_name(client->conn));
  if (!client->options.name.empty() && !client->options.guarded)
    append_text(text, " (", printable(shortened(client->options.name)), ")");
  return text;
}

std::vector<std::string> SlowLog::shown(std::span<const std::string_view> args) {
  return shortened(without_secrets(args));
}

std::vector<std::string> SlowLog::shortened(std::span<const std::string_view> args) {
  std::vector<std::string> kept;
  const size_t count = std::min(args.size(), kArgsMax);
  for (size_t i = 0; i < count; ++i) {
    if (i + 1 == kArgsMax && args.size() > kArgsMax) {
      kept.push_back(concat("... (", args.size() - kArgsMax + 1, " more arguments)"));
    } else {
      kept.push_back(shortened(args[i]));
    }
  }
  return kept;
}

std::string SlowLog::shortened(std::string_view arg) {
  if (arg.size() <= kArgBytesMax) return std::string(arg);
  return concat(arg.substr(0, kArgBytesMax), "... (", arg.size() - kArgBytesMax, " more bytes)");
}

}  // namespace chainring::session
