// The page docs/settings.md.

#include <string>

#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {
namespace {

using S = Setting;

std::string role_names(uint8_t roles) {
  std::string names;
  const auto add = [&](uint8_t role, std::string_view name) {
    if ((roles & role) != 0) append_text(names, names.empty() ? "" : ", ", name);
  };
  add(kNodeRole, "node");
  add(kRouterRole, "router");
  add(kCoordinatorRole, "coordinator");
  add(kUpCommand, "up");
  return names;
}

std::string default_values(const SettingSpec& spec) {
  const auto shown = [](std::string_view value) {
    return value.empty() ? std::string("(empty)") : concat('`', value, '`');
  };
  std::string values;
  for (const Role role : {kNodeRole, kRouterRole, kCoordinatorRole, kUpCommand}) {
    const std::string_view value = default_value(spec, role);
    if (value != spec.initial)
      append_text(values, values.empty() ? "" : ", ", shown(value), " (", role_names(role), ")");
  }
  if (spec.id == S::port) return values;
  return values.empty() ? shown(spec.initial) : concat(shown(spec.initial), "; ", values);
}

}  // namespace

std::string settings_markdown() {
  std::string out =
      "# Settings\n\n"
      "Every setting is declared once, in base/settings/settings.cc, and a test keeps this page equal to it. A setting "
      "is an\n"
      "option (`--lease-ms 450`), a key of the configuration file (`lease-ms = 450`, TOML, `--config FILE`) and a "
      "name\n"
      "for `CONFIG GET`. Options override the file. `up` hands what it is given to its children. Sizes take the units\n"
      "b, k, kb, m, mb, g and gb as in Redis. *live*: `CONFIG SET` changes it while the process runs. *cluster*: at a\n"
      "router it does so for all processes, those that start later included, and overrides their files. `CONFIG SET "
      "NAME\n"
      "default` at a router takes that back; `chainring status` lists what is set so. *fixed*: only told, because "
      "clients\n"
      "ask for it.\n\n"
      "Secrets (requirepass, peer-secret) do not belong into a command line, which every user of the machine sees in "
      "`ps`:\n"
      "give them in a configuration file that only the process can read, or in the environment, as\n"
      "`CHAINRING_REQUIREPASS` and `CHAINRING_PEER_SECRET`. The environment overrides the file.\n\n"
      "| setting | default | allowed | of | live | what it is |\n| --- | --- | --- | --- | --- | --- |\n";
  std::string idle;
  for (const SettingSpec& spec : setting_table()) {
    if (spec.idle) append_text(idle, idle.empty() ? "" : ", ", '`', spec.name, '`');
    if (spec.idle) continue;
    append_text(out, "| `", spec.name, "` | ", default_values(spec), " | ", allowed_values(spec), " | ",
                role_names(spec.roles), " | ",
                spec.shared ? "cluster"
                : spec.live ? "live"
                            : "",
                " | ", spec.doc, " |\n");
  }
  append_text(
      out,
      "\nClients may set these settings of Redis for the whole cluster, and are told what they have set. They change\n",
      "nothing here: ", idle, ".\n");
  return out;
}

}  // namespace chainring
