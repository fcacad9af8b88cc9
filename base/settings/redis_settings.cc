#include "base/settings/redis_settings.h"

#include <algorithm>

#include "base/text.h"

namespace chainring {
namespace {

using RedisValues = RedisSetting::Values;

bool is_snapshot_schedule(std::string_view value) {
  return value.find_first_not_of("0123456789 ") == std::string_view::npos &&
         value.find_first_of("123456789") != std::string_view::npos;
}

bool is_fewer_databases(std::string_view value) {
  const int64_t count = parse_int(value).value_or(0);
  return count >= 1 && count < 16;
}

constexpr RedisValues kAnyValue{"any", [](std::string_view) { return true; }};
constexpr RedisValues kOtherValue{"any other but the fixed one", kAnyValue.contain};
constexpr RedisValues kNotFixedValue{"not the fixed one", kAnyValue.contain};
constexpr RedisValues kEmptyValue{"empty", [](std::string_view value) { return value.empty(); }};
constexpr RedisValues kUnlessEmpty{"not empty", [](std::string_view value) { return !value.empty(); }};
constexpr RedisValues kUnlessNo{"not `no`", [](std::string_view value) { return value != "no" && value != "false"; }};
constexpr RedisValues kUnlessYes{"not `yes`", [](std::string_view value) { return value != "yes" && value != "true"; }};
constexpr RedisValues kUnlessZero{"not `0`", [](std::string_view value) { return value != "0"; }};
constexpr RedisValues kUnlessOne{"not `1`", [](std::string_view value) { return value != "1"; }};
constexpr RedisValues kUnlessOff{"not `off`", [](std::string_view value) { return value != "off"; }};
constexpr RedisValues kUnlessDefault{"not `default`", [](std::string_view value) { return value != "default"; }};
constexpr RedisValues kAnyMaster{"an address",
                                 [](std::string_view value) { return !value.empty() && value != "no one"; }};

constexpr auto kIsNoted = RedisSetting::Treatment::noted;
constexpr auto kIsRefused = RedisSetting::Treatment::refused;
constexpr auto kIsReplaced = RedisSetting::Treatment::replaced;

constexpr RedisSetting kRedisSettings[] = {
    // These protect data.
    {"save", kEmptyValue, kIsNoted, "nodes still save their data in a graceful shutdown, unless save-on-stop is no"},
    {"save",
     {"a schedule", is_snapshot_schedule},
     kIsReplaced,
     "Chainring takes no periodic snapshots",
     Setting::appendonly},
    {"save", kOtherValue, kIsRefused, "expected a schedule such as 60 1, or an empty value"},
    {"shutdown-on-sigint shutdown-on-sigterm", kUnlessDefault, kIsRefused, "use save-on-stop and stop-within instead"},
    {"replicaof slaveof", kAnyMaster, kIsRefused,
     "the cluster replicates by itself, as copies says; to follow a Redis server, use `chainring import --from`"},
    {"min-replicas-to-write min-slaves-to-write", kUnlessZero, kIsRefused,
     "a write waits for all current copies of its slot, but there is no minimum number of them; use copies instead"},
    {"import-mode", kUnlessNo, kIsRefused, "use `chainring import --from` instead, which holds expiry by itself"},

    // These protect access.
    {"aclfile user", kUnlessEmpty, kIsRefused,
     "the cluster stores its users itself; start it with requirepass and without this line, and then run "
     "`chainring users load FILE` once"},
    {"rename-command", kAnyValue, kIsRefused,
     "commands cannot be renamed; deny them instead, as in `ACL SETUSER default -flushall`"},
    {"enable-debug-command", kUnlessYes, kIsRefused, "deny the command instead, as in `ACL SETUSER default -debug`"},
    {"tls-replication", kUnlessNo, kIsReplaced, "replication uses the links of the cluster", Setting::tls_cluster},
    {"tls-auth-clients-user", kUnlessOff, kIsRefused,
     "a certificate does not choose the user; let clients send AUTH instead"},
    {"unixsocketgroup", kUnlessEmpty, kIsRefused,
     "put the socket into a directory of that group with the setgid bit instead"},
    {"bind-source-addr", kUnlessEmpty, kIsRefused, "choose the source address with a route of the system instead"},
    {"socket-mark-id", kUnlessZero, kIsRefused, "let the firewall match the user or the cgroup of the process instead"},
    {"include", kAnyValue, kIsRefused, "only one file is read; copy the lines of the other file into it"},

    // Clients or scripts would fail without these.
    {"databases", {"1 to 15", is_fewer_databases}, kIsNoted, "there are always 16 databases"},
    {"databases", kOtherValue, kIsRefused, "there are always 16 databases; use key prefixes if you need more"},
    {"cluster-enabled", kNotFixedValue, kIsRefused,
     "nodes always speak the Redis Cluster protocol, and routers never do; leave the setting out, and connect cluster "
     "clients to the nodes"},
    {"cluster-announce-ip cluster-announce-hostname replica-announce-ip slave-announce-ip cluster-announce-client-ipv4 "
     "cluster-announce-client-ipv6",
     kUnlessEmpty, kIsRefused, "use announce-host instead"},
    {"cluster-announce-port cluster-announce-tls-port replica-announce-port slave-announce-port "
     "cluster-announce-client-port cluster-announce-client-tls-port",
     kUnlessZero, kIsRefused, "use announce-port instead"},
    {"daemonize", kUnlessNo, kIsRefused,
     "Chainring stays in the foreground; set daemonize to no, and use a service manager or the shell's &"},
    {"loadmodule", kAnyValue, kIsRefused,
     "there are no modules; leave the setting out if your clients need only the commands in docs/commands.md"},
    {"rdma-port", kUnlessZero, kIsRefused, "there is no RDMA; let clients use TCP instead"},
    {"sentinel", kAnyValue, kIsRefused, "routers answer Sentinel clients themselves; use sentinel-port instead"},

    // These have no meaning here.
    {"io-threads", kUnlessOne, kIsNoted, "it has no effect; to use more cores, set workers"},
    {"availability-zone", kUnlessEmpty, kIsNoted, "it has no effect; to spread copies over zones, set failure-zone"},
    {"hide-user-data-from-log", kUnlessNo, kIsNoted, "it has no effect, so a line of the log may still name a key"},
    {"pidfile", kUnlessEmpty, kIsNoted, "this file is not written, because the process stays in the foreground"},
    {"supervised", kUnlessNo, kIsNoted, "it has no effect; systemd is always notified if it sets NOTIFY_SOCKET"},
    {"syslog-enabled", kUnlessNo, kIsNoted,
     "nothing is sent to syslog; collect the log from standard error or its file"},
    {"shutdown-timeout", kAnyValue, kIsNoted, "it has no effect; drain-timeout-ms and stop-within limit a shutdown"},
    {"replica-read-only slave-read-only", kUnlessYes, kIsNoted,
     "it has no effect, because only the head of a chain accepts writes"},
    {"sanitize-dump-payload", kAnyValue, kIsNoted, "RESTORE always checks its payload"},
    {"enable-protected-configs", kUnlessNo, kIsNoted, "clients can never change dir or dbfilename"},
    {"enable-module-command", kUnlessNo, kIsNoted, "there are no modules"},
    {.name_list = "primaryauth primaryuser tls-client-cert-file tls-client-key-file "
                  "tls-client-key-file-pass",
     .values = kUnlessEmpty,
     .treatment = kIsNoted,
     .advice = "it has no effect, because the processes of a cluster authenticate each other with peer-secret",
     .secret = true},
    {"active-defrag-cycle-us always-show-logo aof-disable-auto-gc aof-load-corrupt-tail-max-size aof-rewrite-cpulist "
     "aof-timestamp-enabled aof_rewrite_cpulist appenddirname appendfilename array-slice-size array-sparse-kmax "
     "array-sparse-kmin bgsave-cpulist bgsave_cpulist bio-cpulist bio_cpulist cluster-allow-pubsubshard-when-down "
     "cluster-allow-reads-when-down cluster-allow-replica-migration cluster-announce-bus-port "
     "cluster-announce-human-nodename cluster-blacklist-ttl cluster-compatibility-sample-ratio cluster-config-file "
     "cluster-config-save-behavior cluster-databases cluster-link-sendbuf-limit cluster-manual-failover-timeout "
     "cluster-migration-barrier cluster-port cluster-preferred-endpoint-type cluster-replica-no-failover "
     "cluster-replica-validity-factor cluster-slave-no-failover cluster-slave-validity-factor "
     "cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-log-max-len "
     "cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled commandlog-execution-slower-than "
     "commandlog-large-reply-max-len commandlog-large-request-max-len commandlog-reply-larger-than "
     "commandlog-request-larger-than commandlog-slow-execution-max-len crash-log-enabled crash-memcheck-enabled "
     "disable-thp dual-channel-replication-enabled extended-redis-compatibility hash-seed ignore-warnings "
     "io-threads-do-reads jemalloc-bg-thread key-memory-histograms "
     "locale-collate log-timestamp-format lookahead max-new-connections-per-cycle max-new-tls-connections-per-cycle "
     "min-replicas-max-lag min-slaves-max-lag mptcp oom-score-adj oom-score-adj-values prefetch-batch-max-size "
     "proc-title-template propagation-error-behavior rdb-del-sync-files rdb-version-check rdma-bind "
     "rdma-completion-vector rdma-rx-size repl-diskless-load repl-diskless-sync-max-replicas repl-mptcp "
     "replica-announced replica-full-sync-buffer-limit replica-ignore-disk-write-errors replica-ignore-maxmemory "
     "server-cpulist server_cpulist set-proc-title slave-ignore-maxmemory slot-migration-max-failover-repl-bytes "
     "slowlog-entry-max-argc slowlog-entry-max-string-len stream-idmp-duration stream-idmp-maxsize syslog-facility "
     "syslog-ident tcp-backlog tls-auto-reload-interval tls-dh-params-file vset-force-single-threaded-execution",
     kAnyValue, kIsNoted},
};

constexpr std::string_view kSettingsWithSeveralWords[] = {"bind",
                                                          "client-output-buffer-limit",
                                                          "ignore-warnings",
                                                          "latency-tracking-info-percentiles",
                                                          "loadmodule",
                                                          "oom-score-adj-values",
                                                          "rename-command",
                                                          "replicaof",
                                                          "save",
                                                          "sentinel",
                                                          "shutdown-on-sigint",
                                                          "shutdown-on-sigterm",
                                                          "slaveof",
                                                          "user"};

// Those that concerns_security() knows neither by their rows nor by their prefixes.
constexpr std::string_view kOtherSecuritySettings[] = {
    "aclfile",        "bind",          "bind-source-addr", "hide-user-data-from-log",
    "include",        "loadmodule",    "rename-command",   "sanitize-dump-payload",
    "sentinel",       "sentinel-auth", "socket-mark-id",   "unixsocketgroup",
    "unixsocketperm", "user"};

bool lists_redis_name(const RedisSetting& row, std::string_view name) {
  return std::ranges::any_of(row.names(), [&](std::string_view one) { return equals_ignoring_case(one, name); });
}

}  // namespace

std::vector<std::string_view> RedisSetting::names() const {
  std::vector<std::string_view> all;
  for (size_t at = 0; at < name_list.size(); at += all.back().size() + 1) {
    all.push_back(name_list.substr(at, name_list.find(' ', at) - at));
  }
  return all;
}

std::span<const RedisSetting> redis_setting_table() { return kRedisSettings; }

const RedisSetting* find_redis_setting(std::string_view name) {
  for (const RedisSetting& row : kRedisSettings) {
    if (lists_redis_name(row, name)) return &row;
  }
  return nullptr;
}

const RedisSetting* find_redis_setting(std::string_view name, std::string_view value) {
  for (const RedisSetting& row : kRedisSettings) {
    if (lists_redis_name(row, name) && row.values.contain(to_lower(value))) return &row;
  }
  return nullptr;
}

bool takes_several_words(std::string_view name) {
  return std::ranges::count(kSettingsWithSeveralWords, to_lower(name)) > 0;
}

bool concerns_security(std::string_view name) {
  const SettingSpec* const own = find_setting(name);
  const RedisSetting* const of_redis = find_redis_setting(name);
  const std::string lower = to_lower(name);
  return (own != nullptr && own->subject == SettingSubject::access) || (of_redis != nullptr && of_redis->secret) ||
         lower.starts_with("tls-") || lower.starts_with("enable-") ||
         std::ranges::count(kOtherSecuritySettings, lower) > 0;
}

bool is_setting_name(std::string_view name) {
  return find_setting(name) != nullptr || find_redis_setting(name) != nullptr;
}

}  // namespace chainring
