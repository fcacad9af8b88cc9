// The page docs/settings.md.

#include <string>

#include "base/settings/redis_settings.h"
#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {
namespace {

constexpr std::string_view kIntroduction = R"(# Settings

You can give a setting in three ways. An option overrides the environment, and the environment overrides the file.

| where | example |
| --- | --- |
| a command-line option | `--lease-ms 450` |
| an environment variable | `CHAINRING_LEASE_MS=450` |
| a TOML file that you pass with `--config FILE` | `lease-ms = 450` |

The file may also be [a redis.conf](#settings-of-redis-server). `chainring up --help` lists the everyday options, and
`--help-all` lists all of them by subject. If you repeat an option, its last value counts.

`CONFIG GET` shows the current value. Sizes accept the units b, k, kb, m, mb, g and gb, as in Redis, and Ki, Mi and Gi,
as in Kubernetes. `chainring up` takes the settings of all roles, and passes them on to the processes that it starts.
It [assigns a few](#settings-that-up-assigns) itself.

[`chainring host`](operations/install.md) takes the settings of `up`, except `container` and `announce-port`. It also
takes `hosts` and `logfile`. Its defaults differ in `dir` (`/var/lib/chainring`), `maxmemory` (`auto`), `outage-reply`
(`loading`), `join` and `readmit-coordinator` (`yes`), `router-inside` (`yes` with one worker), and `initial-appendonly`
(`auto`). So a new cluster of hosts [keeps a log](operations/persistence.md#the-default). A certificate
[changes the defaults](operations/security.md#tls) of `tls-cluster` and `tls-auth-clients`.

## The environment

The name of a variable is `CHAINRING_` and the name of the setting in upper case, with `_` in place of `-`.

- A process ignores the variables for settings of other roles, so all roles can share one environment.
- `port` has no variable. `CHAINRING_PORT` is the port that commands such as `chainring status`
  [connect to](operations/connecting.md).
- An empty variable makes a text or a list empty. For any other setting it counts as not set.
- Kubernetes sets variables such as `CHAINRING_HTTP_PORT=tcp://10.0.0.1:80` for the Services of a namespace. Chainring
  ignores them.
- A process ignores a variable that names no setting. It logs a warning if the name is close to that of a setting, such
  as `CHAINRING_MAXMEMROY`.
- `CONFIG REWRITE` does not write a setting that came from the environment, because the variable would override the file
  at the next start. `INFO server` lists these settings as `chainring_from_environment`.

## Lists

All lists are read in the same way, including `coordinators`. These lines mean the same:

```text
lock-prefixes = "lock:,mutex:"
lock-prefixes = "lock:*, mutex:*,"
lock-prefixes = ["lock:", "mutex:"]
```

- Commas or line ends separate the items. The Helm chart also takes a YAML list.
- Spaces and quotation marks around an item or around the whole list are ignored.
- Keywords such as `db=` and the names of commands may be in any case. Key prefixes are case-sensitive.
- A key prefix may end with `*`, but it has no other wildcards. In a prefix, `\xHH` stands for any byte. Write a space
  as `\x20`, a star as `\x2a`, a semicolon as `\x3b`, and a quotation mark as `\x22`.
- A prefix has no alternatives. `lock:|mutex:` and `{lock:,mutex:}` are accepted and taken literally, and
  `chainring status` warns of them. If you mean these characters, write a bar as `\x7c` and an opening brace as `\x7b`.
- An ambiguous value, such as `lock: mutex:`, is refused with the right spelling. If it is in `lock-prefixes` or
  `placement-rules`, no cluster is bootstrapped with it, and the processes of an existing cluster only log a warning.

Releases up to 0.5.0 took such characters literally. A cluster keeps the meaning of the values that they have stored, so
an upgrade moves no key. `chainring status` names such a value in the warning `list_odd`, and says how to correct it.
An `evict-only` in a node's own configuration is read at every start, so there `prefix="cache:"` means `prefix=cache:`.
If it is ambiguous but those releases accepted it, the node warns and takes it literally.

## Secrets

The secrets are `requirepass`, `requirepass-previous`, `peer-secret`, `peer-secret-previous`, `masterauth` and
`tls-key-file-pass`. Do not put them on the command line, where every user of the host can see them with `ps`. Use a
variable, or a configuration file that only the process can read.

A secret can also be in a file of its own, as Docker and Kubernetes provide it. Add `_FILE` to the name of its variable:
`CHAINRING_REQUIREPASS_FILE=/run/secrets/password`. The file is read when the process starts. A line break at its end is
not part of the secret. It is an error to set both variables of one secret.

## The announced address

A process tells its peers and clients where they can reach it. By default that is `bind` and `port`. If `bind` is
`0.0.0.0` or `::`, the process takes the first of these that exists, and logs its choice:

1. For a coordinator, the IP address that `coordinators` lists for it.
2. The only address of the machine. Loopback and link-local addresses do not count, and with `0.0.0.0` neither do IPv6
   addresses.
3. The address from which the machine reaches a coordinator.
4. The address of the machine that its host name stands for.
5. The loopback address, if the machine has no other and all coordinators run on it.

If none exists, the process exits and asks for `announce-host`. It first tries for a minute if a coordinator's name does
not resolve yet, or if there is no route to it.

Behind a port mapping such as `docker run -p 17401:7401`, set `announce-host` and `announce-port` to the outer address.
All processes of the cluster and all clients must be able to reach that address. Map the ports of a node's further
workers, and those of `replica-port-offset`, at the same distance from the first port. `sentinel-port` is announced as
it is, so map it to the same number. List the coordinators in `coordinators` with their outer addresses.

## All settings

The column `CONFIG SET` says whether you can change a setting at run time:

- *live*: `CONFIG SET` changes it in the process that receives the command.
- *cluster*: `CONFIG SET` on a router changes it in all processes, including those that start later, and overrides their
  files. `CONFIG SET NAME default` on a router removes the override. `chainring status` lists the overrides.
- An empty cell means that the setting is read only when the process starts.

A *fixed* setting cannot be changed. It exists because Redis clients ask for it.

This page is generated from `base/settings/setting_rows.inc` and `base/settings/redis_settings.cc`.

| setting | default | allowed values | roles | `CONFIG SET` | description |
| --- | --- | --- | --- | --- | --- |
)";

constexpr std::string_view kAssignedIntroduction = R"(
## Settings that `up` assigns

`chainring up` refuses these settings in options and in TOML. It only warns of their variables, which may be meant for
other processes. It also only warns of `logfile`, which many command lines of redis-server have.

| setting | what `up` does |
| --- | --- |
)";

constexpr std::string_view kRedisIntroduction = R"(
## Settings of redis-server

`up` and the three roles take the command line of redis-server, as in `chainring up redis.conf --save 60 1`.

- A first argument that ends in `.conf` is the same as `--config FILE`. The contents show whether it is TOML.
- A role warns of the lines in a redis.conf that belong to other roles. `CONFIG REWRITE` does not write a redis.conf.
- `bind` uses only the first of several addresses, and warns of the others. `*` means 0.0.0.0, and `::*` means `::`.
- Relative paths begin at the working directory of the process. In Redis, they begin at `dir`.
- `port 0` does not turn TCP off, so it is refused together with `unixsocket`.
- The line `user default on nopass ~* &* +@all`, which Redis' `CONFIG REWRITE` writes, is accepted and has no effect.

The table below holds for options, variables, TOML and redis.conf alike. Only `user` has no variable, because
`CHAINRING_USER` names the user that commands log in as. A value that the table does not list asks for what Chainring
does anyway, and is accepted silently. A setting that turns another one on is refused if you have set that one to `no`.

| setting | value | result | explanation |
| --- | --- | --- | --- |
)";

std::string redis_setting_row(const RedisSetting& row) {
  std::string names;
  for (const std::string_view name : row.names()) append_text(names, names.empty() ? "`" : ", `", name, '`');
  std::string result = row.treatment == RedisSetting::Treatment::noted ? "a warning" : "refused";
  if (row.treatment == RedisSetting::Treatment::replaced) {
    result = concat("turns on `", setting_table()[static_cast<size_t>(row.replacement)].name, '`');
  }
  return concat("| ", names, " | ", row.values.doc, " | ", result, " | ",
                row.advice.empty() ? "they have no effect" : row.advice, " |\n");
}

std::string role_names(uint8_t roles) {
  std::string names;
  const auto add = [&](uint8_t role, std::string_view name) {
    if ((roles & role) != 0) append_listed(names, name);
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
    if (value != spec.initial) append_listed(values, shown(value), " (", role_names(role), ")");
  }
  if (spec.id == Setting::port) return values;
  return values.empty() ? shown(spec.initial) : concat(shown(spec.initial), "; ", values);
}

}  // namespace

std::string settings_markdown() {
  std::string out(kIntroduction);
  std::string idle;
  for (const SettingSpec& spec : setting_table()) {
    if (spec.idle) append_listed(idle, '`', spec.name, '`');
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
  out += kAssignedIntroduction;
  for (const SettingSpec& spec : setting_table()) {
    if (!spec.under_up.empty()) append_text(out, "| `", spec.name, "` | ", spec.under_up, " |\n");
  }
  out += kRedisIntroduction;
  for (const RedisSetting& row : redis_setting_table()) out += redis_setting_row(row);
  return out;
}

}  // namespace chainring
