#include "supervisor/host/standby_child.h"

#include <csignal>
#include <utility>

#include "base/text.h"
#include "client/redis_client.h"
#include "io/real_clock.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kAskForSourceEvery = kMicrosPerSecond;
constexpr Millis kAskForSourceTimeout = 1000;

// The coordinator comes first, because a router would show the question among the requests of its clients.
bool cluster_names_source(const client::RedisEndpoint& router, int coordinator_port) {
  for (const client::RedisEndpoint& process : {router.at(router.host, coordinator_port), router}) {
    const auto told = client::ask_once(process, {"CONFIG", "GET", "standby-of"}, kAskForSourceTimeout);
    if (told) return told->elements.size() == 2 && told->elements[1].text.contains("://");
  }
  return false;
}

std::vector<std::string> follower_environment(const Settings& settings, const std::string& folder) {
  std::vector<std::string> variables = {concat("TMPDIR=", folder)};
  const auto add = [&](Setting id, std::string_view value) {
    if (!value.empty())
      variables.push_back(concat(environment_name(setting_table()[static_cast<size_t>(id)]), '=', value));
  };
  for (const Setting id : {Setting::requirepass, Setting::peer_secret, Setting::peer_secret_previous})
    add(id, settings.text(id));
  const std::string_view masterauth = settings.text(Setting::masterauth);
  add(Setting::masterauth, masterauth.empty() ? settings.text(Setting::requirepass) : masterauth);
  return variables;
}

}  // namespace

void StandbyChild::watch() {
  const std::optional<ChildExit> exit = child_.poll();
  const auto relay = [this](std::string_view line) {
    line.starts_with("stuck: ") ? log_.warning(concat("the standby is ", line)) : log_.info(concat("standby: ", line));
  };
  if (output_) exit ? output_->read_rest(relay) : output_->read_lines(relay);
  if (!exit || !child_.failure()) return;
  log_.warning(concat("the follower of this standby ", exit->text(), ", and is started again"));
  ask_at_ = io::read_mono() + child_.schedule_restart(io::read_mono());
}

void StandbyChild::check(const client::RedisEndpoint& router, const Settings& settings, int coordinator_port) {
  watch();
  std::vector<std::string> environment = follower_environment(settings, folder_);
  if (child_.runs()) {
    if (environment != environment_) child_.signal(SIGTERM);  // its successor gets the new secrets
    return;
  }
  const Micros now = io::read_mono();
  if (!names_source_.valid()) {
    // If the system has no thread to spare, the question is deferred to get().
    if (now >= ask_at_)
      names_source_ =
          std::async(std::launch::async | std::launch::deferred, cluster_names_source, router, coordinator_port);
    return;
  }
  if (names_source_.wait_for(std::chrono::seconds(0)) == std::future_status::timeout) return;
  ask_at_ = now + kAskForSourceEvery;
  if (!names_source_.get()) return;
  environment_ = std::move(environment);
  if (const Status started = start(router); !started.ok()) {
    log_.warning(concat("the follower of this standby cannot be started: ", started.message()));
    ask_at_ = now + child_.schedule_restart(now);
  }
}

Status StandbyChild::start(const client::RedisEndpoint& router) {
  if (!output_) {
    Result<OutputPipe> pipe = OutputPipe::open();
    if (!pipe) return pipe.status();
    output_ = *std::move(pipe);
  }
  return child_.start({.executable = "/proc/self/exe",
                       .arguments = {"chainring", "standby", "follow", folder_, "--exit-idle", "--host", router.host,
                                     "--port", concat(router.port)},
                       .environment = environment_,
                       .output_file = "",
                       .output = output_->writing_end()},
                      io::read_mono());
}

bool StandbyChild::stop() {
  watch();
  child_.signal(SIGTERM);
  return !child_.runs();
}

}  // namespace chainring::supervisor
