#include "server/running_role.h"

#include <algorithm>
#include <utility>

#include "base/release.h"
#include "base/text.h"
#include "io/entropy.h"
#include "io/loop.h"
#include "server/config/config_rewrite.h"
#include "server/config/environment.h"
#include "server/config/mistyped_variables.h"
#include "server/host/client_socket.h"
#include "server/host/node_files.h"
#include "server/host/redis_leftovers.h"
#include "server/parent/inner_router.h"
#include "server/parent/under_host.h"
#include "server/role_command.h"

namespace chainring::server {
namespace {

constexpr std::string_view kPrivateName =
    "' resolves to a loopback address in /etc/hosts, so other hosts cannot reach this process; correct that line, or "
    "bind to an IP address";

// The first line of a log file: what runs here.
std::string introduction(const Settings& settings) {
  const uint16_t port = settings.announced_port(static_cast<uint16_t>(settings.number(Setting::port)));
  return concat("chainring ", kChainringVersion, ": ", role_name(settings.role()), ' ', settings.text(Setting::name),
                " at ", settings.announced_host(),
                port == 0 ? ", at a port that the system chooses" : concat(':', port));
}

// For INFO. A secret in a file of its own is listed twice: "requirepass,requirepass-file".
std::string names_from_environment(const RoleCommand& command) {
  std::string names;
  for (const Setting id : command.from_environment) {
    const std::string_view name = setting_table()[static_cast<size_t>(id)].name;
    append_text(names, names.empty() ? "" : ",", name);
    if (command.from_secret_files.contains(id)) append_text(names, ',', name, "-file");
  }
  return names;
}

// Under a host, CONFIG REWRITE writes the operator's file first. The file that the host has made for this process
// follows, because the process restarts from that after a crash.
void describe_configuration(const RoleCommand& own, const Settings& at_start, session::RoleFacts& facts) {
  const std::optional<RoleCommand> host = with_origins_of_host(own);
  facts.config_file = (host ? *host : own).config_file;
  facts.from_environment = names_from_environment(host ? *host : own);
  if (facts.config_file.empty()) return;
  const auto rewriter = [&](const RoleCommand& of, FileOf owner) {
    return std::make_shared<ConfigRewriter>(of.config_file, at_start, of.from_environment, ConfigRewriter::kPatience,
                                            owner);
  };
  facts.rewrite_config = [first = host ? rewriter(*host, FileOf::host) : nullptr,
                          second = rewriter(own, FileOf::role)](const Settings& now) {
    const Status written = first ? first->rewrite(now) : Status();
    return written.ok() ? second->rewrite(now) : written;
  };
}

// Whoever sets CHAINRING_PORT for a role may expect it to listen there.
void explain_port_variable(const RoleCommand& command, Log& log) {
  const std::string value = read_variable(kCommandPortVariable).value_or("");
  if (value.empty() || command.given.contains(Setting::port) || value == command.settings.text(Setting::port)) return;
  log.info(concat(kCommandPortVariable, " is the port that commands connect to; to listen on it, use --port ", value));
}

}  // namespace

RunningRole::RunningRole(const RoleCommand& command, Settings settings, std::unique_ptr<io::Logger> log)
    : command_(command),
      settings_(std::move(settings)),
      log_(std::move(log)),
      random_(io::read_entropy()),
      pages_(std::string(role_name(settings_.role())), std::string(settings_.text(Setting::name))),
      in_file_(settings_) {}

void RunningRole::introduce(bool is_worker) {
  log_->info(introduction(settings_));
  for (const std::string& warning : command_.warnings) log_->warning(warning);
  if (!is_worker) {
    for (const std::string& warning : mistyped_variable_warnings()) log_->warning(warning);
    for (const std::string& warning : redis_leftover_warnings(settings_)) log_->warning(warning);
    keep_own_log_on(settings_, command_.given, *log_);
  }
  explain_port_variable(command_, *log_);
  const std::string bind(settings_.text(Setting::bind));
  if (io::is_private_name(bind)) log_->warning(concat("bind: '", bind, kPrivateName));
}

void RunningRole::reopen_log() { log_->reopen(concat(introduction(settings_), "; log file reopened")); }

void RunningRole::describe(session::RoleFacts& facts, bool is_worker) {
  // What a restarted worker has inherited from CONFIG SET is not in the file yet.
  in_file_ = is_worker ? command_.settings : settings_;
  describe_configuration(command_, in_file_, facts);
  facts.on_status = [this](std::string_view payload, Micros now) { pages_.on_status(payload, now); };
}

void RunningRole::share_settings_with(RunningRole& other, session::RoleFacts& facts) {
  facts.take_config_setter = [this](ParentLink::Setter set) { set_settings_ = std::move(set); };
  facts.on_config_set = [&other](const Settings& now, session::RoleFacts::SettingPairs /*given*/) {
    std::vector<std::string_view> pairs;
    for (const SettingSpec& spec : setting_table()) {
      if (is_setting_of_process(spec) && now.text(spec.id) != other.settings_.text(spec.id))
        pairs.insert(pairs.end(), {spec.name, now.text(spec.id)});
    }
    if (!pairs.empty()) other.set_settings_(pairs);
  };
  rewrite_config_ = facts.rewrite_config;
  if (!rewrite_config_) return;
  facts.rewrite_config = [this, &other](const Settings& now) {
    in_file_ = now;
    Status written = rewrite_config_(now);
    if (!written.ok() || !other.rewrite_config_) return written;
    copy_settings_of_process(now, other.in_file_);
    return other.rewrite_config_(other.in_file_);
  };
}

bool RunningRole::follow(const Settings& now) {
  const bool has_new_secret = std::ranges::any_of(setting_table(), [&](const SettingSpec& spec) {
    return spec.type == SettingType::secret && now.text(spec.id) != settings_.text(spec.id);
  });
  settings_ = now;
  log_->set_min_level(io::log_level(now.text(Setting::loglevel)));
  return has_new_secret;
}

void RunningRole::attach(Process& role, std::unique_ptr<PageSource> shown) {
  role_ = &role;
  shown_ = std::move(shown);
}

Status RunningRole::open_ports(io::Loop& loop, ParentLink* parent) {
  Status listens = open_tls_port(loop);
  if (listens.ok()) listens = open_unix_socket(loop, parent);
  return listens.ok() ? open_http_port(loop) : listens;
}

Status RunningRole::open_tls_port(io::Loop& loop) {
  const auto wanted = static_cast<uint16_t>(settings_.number(Setting::tls_port));
  if (wanted == 0 || settings_.is_tls_only()) return {};  // in the second case, the role listens there already
  const Result<uint16_t> port = loop.transport().listen_for_tls({std::string(settings_.text(Setting::bind)), wanted});
  if (!port) return Status(port.status().code(), concat(port.status().message(), " with --tls-port"));
  tls_port_ = *port;
  log_->info(concat("TLS only at port ", *port));
  return {};
}

// A worker gets the socket from its parent, which owns the file.
Status RunningRole::open_unix_socket(io::Loop& loop, ParentLink* parent) {
  const std::string path(settings_.text(Setting::unixsocket));
  if (path.empty()) return {};
  if (parent == nullptr) {
    Result<io::SocketFile> opened = open_client_socket(path, settings_);
    if (!opened) return opened.status();
    socket_file_.emplace(*std::move(opened));
  }
  Result<io::Listener> listener =
      parent != nullptr ? parent->take_listener({path, 0}) : io::Listener{std::move(socket_file_->listener())};
  if (!listener) return listener.status();
  loop.transport().listen_at_file(*std::move(listener), static_cast<uint16_t>(settings_.number(Setting::port)), path);
  log_->info(concat("Unix socket at ", path));
  return {};
}

Status RunningRole::open_http_port(io::Loop& loop) {
  const std::optional<uint16_t> wanted = settings_.http_port();
  if (!wanted) return {};
  const Result<uint16_t> port =
      loop.serve_http({std::string(settings_.text(Setting::bind)), *wanted},
                      [this](std::string_view target, Now now) { return pages_.get(target, *shown_, now); });
  if (!port) return Status(port.status().code(), concat(port.status().message(), " with --http-port"));
  http_port_ = *port;
  log_->info(concat("HTTP (/metrics, /healthz) at port ", *port));
  return {};
}

void RunningRole::tick(Now now) {
  log_->begin_turn(now.mono);  // the Loop knows only the log of the first role
  pages_.ask_leader(*shown_, now.mono);
  if (closing_loop_ != nullptr && role_->finished()) {
    socket_file_.reset();
    std::exchange(closing_loop_, nullptr)->close_http_port(http_port_);
  }
  if (serves_ || !role_->health(now).ok()) return;
  serves_ = true;
  log_->info("serving");
}

}  // namespace chainring::server
