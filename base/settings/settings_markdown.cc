// The page docs/settings.md.

#include <string>

#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {
namespace {

constexpr std::string_view kIntroduction = R"(# Settings

You can give a setting as a command-line option (`--lease-ms 450`), or in a TOML file (`lease-ms = 450`) that you pass
with `--config FILE`. Options override the file. `CONFIG GET` shows the current value. `chainring up` passes its
settings on to the processes that it starts. Sizes accept the units b, k, kb, m, mb, g and gb, as in Redis.

Do not put `requirepass` or `peer-secret` on the command line, where every user of the host can see them with `ps`. Use
a file that only the process can read, or the environment variables `CHAINRING_REQUIREPASS` and `CHAINRING_PEER_SECRET`.
The environment overrides the file.

The column `CONFIG SET` says whether you can change a setting at run time:

- *live*: `CONFIG SET` changes it in the process that receives the command.
- *cluster*: `CONFIG SET` on a router changes it in all processes, including those that start later, and overrides their
  files. `CONFIG SET NAME default` on a router removes the override. `chainring status` lists the overrides.
- An empty cell means that the setting is read only when the process starts.

A *fixed* setting cannot be changed. It exists because Redis clients ask for it.

This page is generated from `base/settings/setting_rows.inc`.

| setting | default | allowed values | roles | `CONFIG SET` | description |
| --- | --- | --- | --- | --- | --- |
)";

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
  if (spec.id == Setting::port) return values;
  return values.empty() ? shown(spec.initial) : concat(shown(spec.initial), "; ", values);
}

}  // namespace

std::string settings_markdown() {
  std::string out(kIntroduction);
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
  append_text(out, "\nThe following Redis settings have no effect. ",
              "Clients may set them for the whole cluster and read them back:\n", idle, ".\n");
  return out;
}

}  // namespace chainring
