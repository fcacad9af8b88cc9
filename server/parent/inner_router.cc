#include "server/parent/inner_router.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "server/config/environment.h"
#include "server/config/machine.h"
#include "server/parent/parent_link.h"

namespace chainring::server {
namespace {

constexpr std::string_view kOneIsTlsOnly = "only one of the node and the router accepts plain TCP";

void set_valid(Settings& settings, Setting id, std::string_view value) {
  const Status set = settings.set(id, value);
  ASSERT(set.ok(), "both roles take the same values");
}

// The node's time begins when the router has drained.
void divide_stop_time(Settings& node, Settings& router) {
  const int64_t whole = node.number(Setting::stop_within), given = router.number(Setting::stop_within);
  if (whole == 0 || (given != 0 && given < whole)) return;
  const int64_t drain = std::max<int64_t>(whole / 5, 1);
  set_valid(router, Setting::stop_within, concat(drain));
  set_valid(node, Setting::stop_within, concat(std::max<int64_t>(whole - drain, 1)));
}

}  // namespace

Result<std::optional<RoleCommand>> read_inner_router(const Settings& own) {
  const std::string path = read_variable(kInnerRouterVariable).value_or("");
  if (own.role() != kNodeRole || path.empty()) return std::optional<RoleCommand>();
  Result<RoleCommand> router = resolve_settings(kRouterRole, {path, {}}, false);
  if (!router) return router.status();
  if (is_worker_process() || worker_count(router->settings) > 1)
    return Status(ErrorCode::invalid_argument, "router-inside: the node and the router must have one worker each");
  if (own.is_tls_only() != router->settings.is_tls_only())
    return Status(ErrorCode::invalid_argument, concat("router-inside: ", kOneIsTlsOnly));
  return std::optional(*std::move(router));
}

bool is_setting_of_process(const SettingSpec& spec) {
  return spec.subject == SettingSubject::tls && spec.live && !spec.shared;
}

void copy_settings_of_process(const Settings& from, Settings& to) {
  for (const SettingSpec& spec : setting_table()) {
    if (is_setting_of_process(spec) && from.text(spec.id) != to.text(spec.id))
      set_valid(to, spec.id, from.text(spec.id));
  }
}

// Both roles read one environment, which has the secrets. The router has no command line for values that TOML refuses.
std::string why_roles_stay_apart(const Settings& node, const Settings& router) {
  if (worker_count(node) > 1 || worker_count(router) > 1) return "there are several workers";
  if (node.is_tls_only() != router.is_tls_only()) return std::string(kOneIsTlsOnly);
  for (const SettingSpec& spec : setting_table()) {
    const bool is_secret = spec.type == SettingType::secret;
    if ((is_secret || is_setting_of_process(spec)) && node.text(spec.id) != router.text(spec.id))
      return concat("the node and the router differ in ", spec.name);
    if (!is_secret && !is_utf8(router.text(spec.id))) return concat(spec.name, " is not UTF-8");
  }
  return {};
}

void fit_pair(Settings& node, Settings& router, const SystemMemory& memory) {
  SystemMemory divided = memory;
  divided.inner_router_share =
      inner_router_share(memory.bytes, node.number(Setting::memory_share), router.number(Setting::memory_share));
  node.set_system_memory(divided);
  router.set_system_memory(divided);
  divide_stop_time(node, router);
  copy_settings_of_process(router, node);
}

}  // namespace chainring::server
