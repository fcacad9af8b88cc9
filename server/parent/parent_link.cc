#include "server/parent/parent_link.h"

#include <sys/prctl.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "base/text.h"

namespace chainring::server {
namespace {

SettingList secrets_in(const Settings& settings) {
  SettingValues secrets;
  for (const SettingSpec& spec : setting_table()) {
    if (spec.type == SettingType::secret) secrets.emplace(spec.name, settings.text(spec.id));
  }
  return to_list(secrets);
}

}  // namespace

ParentLink::ParentLink(WorkerChannel channel, const Settings& settings)
    : channel_(std::move(channel)), secrets_(secrets_in(settings)) {
  any_not_ready_.clear();  // each child of a host is ready by itself
}

bool is_worker_process() { return std::getenv(kWorkerVariable) != nullptr; }

Result<std::unique_ptr<ParentLink>> ParentLink::inherit(Settings& settings) {
  const char* const variable = std::getenv(kWorkerVariable);
  ASSERT(variable != nullptr, "this process is a worker");
  ::prctl(PR_SET_NAME, "chainring");  // it was started as /proc/self/exe, and `top` would show "exe"
  std::istringstream descriptors(variable);
  int fd = -1;
  WorkerChannel channel(io::Fd(descriptors >> fd && fd > STDERR_FILENO ? fd : -1));
  const std::optional<MessageToWorker> first = channel.receive<MessageToWorker>();
  if (!first) {
    return Status(ErrorCode::invalid_argument,
                  concat(kWorkerVariable, " is set, but this process has no parent with workers; unset the variable"));
  }
  for (size_t i = 0; i + 1 < first->settings.size(); i += 2) {
    const SettingSpec* const spec = find_setting(first->settings[i]);
    ASSERT(spec != nullptr, "the parent is the same program");
    if (Status set = settings.set(spec->id, first->settings[i + 1]); !set.ok()) return set;
  }
  std::unique_ptr<SharedBoard> board;
  if (first->board.places > 0 && descriptors >> fd) {
    Result<std::unique_ptr<SharedBoard>> mapped = SharedBoard::map(io::Fd(fd), first->board);
    if (!mapped) return mapped.status();
    board = *std::move(mapped);
  }
  std::vector<io::Listener> listeners;
  while (descriptors >> fd) {
    Result<io::Listener> listener = io::inherit_listener(io::Fd(fd));
    if (!listener) return listener.status();
    listeners.push_back(*std::move(listener));
  }
  return std::make_unique<ParentLink>(std::move(channel), std::move(listeners), std::move(board));
}

Result<io::Listener> ParentLink::take_listener(const Address& address) {
  const auto found = std::ranges::find(listeners_, address.port, &io::Listener::port);
  if (found == listeners_.end()) {
    return Status(ErrorCode::not_found, concat("the parent of this worker does not listen on port ", address.port));
  }
  io::Listener listener = std::move(*found);
  listeners_.erase(found);
  return listener;
}

void ParentLink::report(const Status& health, const Status& readiness, uint64_t stop_progress) {
  is_due_ =
      is_due_ || health.message() != trouble_ || readiness.message() != not_ready_ || stop_progress != stop_progress_;
  trouble_ = health.message();
  not_ready_ = readiness.message();
  stop_progress_ = stop_progress;
  flush();
}

void ParentLink::report_restart() {
  restarts_ = is_due_ = true;
  flush();
}

void ParentLink::report_secrets(const Settings& settings) {
  const SettingList secrets = secrets_in(settings);
  if (secrets == secrets_) return;
  unsent_secrets_ = secrets_ = secrets;
  is_due_ = true;
  flush();
}

void ParentLink::on_config_set(const Settings& settings, std::span<const std::string_view> pairs) {
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const SettingSpec* const spec = find_setting(pairs[i]);
    // What a router sets for the whole cluster reaches the other workers through the coordinators [shared-settings].
    if (spec == nullptr || !spec->live || (spec->shared && settings.role() == kRouterRole)) continue;
    unsent_[std::string(spec->name)] = settings.text(spec->id);
  }
  flush();
}

bool ParentLink::receive(const Setter& set) {
  while (const std::optional<MessageToWorker> message = channel_.receive<MessageToWorker>()) {
    any_not_ready_ = message->not_ready;
    if (message->acknowledges) unacknowledged_.clear();
    std::vector<std::string_view> pairs;
    for (size_t i = 0; i + 1 < message->settings.size(); i += 2) {
      const std::string& name = message->settings[i];
      // This worker's own value comes later in the parent's order.
      if (unsent_.contains(name) || unacknowledged_.contains(name)) continue;
      pairs.insert(pairs.end(), {name, message->settings[i + 1]});
    }
    if (!pairs.empty()) set(pairs);
  }
  flush();
  return channel_.is_open();
}

void ParentLink::flush() {
  const bool has_settings = !unsent_.empty() && unacknowledged_.empty();
  if (!is_due_ && !has_settings) return;
  is_due_ = !channel_.send(MessageToParent{trouble_, stop_progress_, has_settings ? to_list(unsent_) : SettingList(),
                                           restarts_, not_ready_, unsent_secrets_});
  if (!is_due_) unsent_secrets_.clear();
  if (!is_due_ && has_settings) unacknowledged_.swap(unsent_);
}

}  // namespace chainring::server
