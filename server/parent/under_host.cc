#include "server/parent/under_host.h"

#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "base/text.h"
#include "server/config/environment.h"

namespace chainring::server {
namespace {

constexpr char kUnderHostVariable[] = "CHAINRING_UNDER_HOST";
constexpr char kFromVariable = 'v', kFromSecretFile = 'f', kFromElsewhere = '-';

struct UnderHost {
  int channel = -1;
  std::string origins;  // a character for each setting
  std::string config_file;
};

std::optional<UnderHost> read_under_host() {
  std::istringstream text(read_variable(kUnderHostVariable).value_or(""));
  UnderHost host;
  text >> host.channel >> host.origins;
  if (host.channel <= STDERR_FILENO || host.origins.size() != kSettingCount) return std::nullopt;
  std::getline(text.ignore(), host.config_file, '\0');
  return host;
}

// The unit of a host lowers the OOM score for the parent and the coordinator. A process needs no privilege to raise its
// own score again.
void give_up_oom_protection() {
  constexpr char kPath[] = "/proc/self/oom_score_adj";
  constexpr int kProtection = 500;
  int score = 0;
  if (std::ifstream(kPath) >> score && score < 0) std::ofstream(kPath) << std::min(score + kProtection, 0);
}

}  // namespace

std::string under_host_variable(const RoleCommand& host, int channel) {
  std::string origins(kSettingCount, kFromElsewhere);
  for (const Setting id : host.from_environment)
    origins[static_cast<size_t>(id)] = host.from_secret_files.contains(id) ? kFromSecretFile : kFromVariable;
  return concat(kUnderHostVariable, '=', channel, ' ', origins, ' ', host.config_file);
}

std::optional<RoleCommand> with_origins_of_host(RoleCommand own) {
  const std::optional<UnderHost> host = read_under_host();
  if (!host) return std::nullopt;
  own.config_file = host->config_file;
  own.from_environment.clear();
  for (const SettingSpec& spec : setting_table()) {
    const char origin = host->origins[static_cast<size_t>(spec.id)];
    if (origin != kFromElsewhere) own.from_environment.insert(spec.id);
    if (origin == kFromSecretFile) own.from_secret_files.insert(spec.id);
  }
  return own;
}

std::unique_ptr<ParentLink> inherit_host_link(const Settings& settings) {
  const std::optional<UnderHost> host = read_under_host();
  if (!host || is_worker_process()) return nullptr;
  ::prctl(PR_SET_NAME, "chainring");  // it was started as /proc/self/exe
  if (settings.role() != kCoordinatorRole) give_up_oom_protection();
  return std::make_unique<ParentLink>(WorkerChannel(io::Fd(host->channel)), settings);
}

}  // namespace chainring::server
