#include "supervisor/up/node_manager.h"

#include <algorithm>

#include "base/text.h"
#include "client/ring_change.h"
#include "client/up_report.h"
#include "io/whole_file.h"
#include "supervisor/up/probe.h"
#include "supervisor/up/stop_outcome.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kRemovalCheckInterval = kMicrosPerSecond / 2;

std::string bulk(std::string_view text) { return concat('$', text.size(), "\r\n", text, "\r\n"); }

// A message may have several lines, but an error reply must be one line.
std::string error(std::string_view message) {
  std::string text = concat("-ERR ", message);
  std::replace(text.begin(), text.end(), '\n', ' ');
  return text + "\r\n";
}

std::string error(const Status& status) { return error(status.message()); }

}  // namespace

std::string peer_secret_path(const std::string& directory) { return directory + "/peer-secret"; }

RemovalStep removal_step(const client::StatusReport& report, std::string_view node) {
  const client::RingChange removal{client::RingChange::Kind::remove, std::string(node), 0};
  if (client::is_under_way(removal, report.reshard)) return RemovalStep::wait;
  // A node that was added again has no slots at first, either.
  if (client::is_under_way({client::RingChange::Kind::add, std::string(node), 0}, report.reshard))
    return RemovalStep::stay;
  return client::is_in_effect(removal, report) ? RemovalStep::stop : RemovalStep::stay;
}

std::string NodeManager::answer(std::span<const std::string_view> words, UpPhase phase, Micros now) {
  const auto is = [&](size_t i, std::string_view word) { return equals_ignoring_case(words[i], word); };
  if (words.size() == 1 && is(0, "CLUSTER")) return bulk(describe());
  if (phase == UpPhase::stopping) return error("the cluster is shutting down");
  if (words.size() == 2 && is(0, "NODE") && is(1, "ADD")) {
    if (phase == UpPhase::starting) return error("the cluster is still starting; add the node when it is ready");
    const Result<std::string> name = add_node(now);
    return name ? bulk(*name) : error(name.status());
  }
  if (words.size() == 3 && is(0, "NODE") && (is(1, "RETIRE") || is(1, "KEEP"))) {
    const Status done = is(1, "KEEP") ? keep(std::string(words[2])) : retire(words[2]);
    return done.ok() ? "+OK\r\n" : error(done);
  }
  if (words.size() >= 4 && words.size() % 2 == 0 && is(0, "CONFIG") && is(1, "SET")) {
    const Status set = set_secrets(words.subspan(2));
    return set.ok() ? "+OK\r\n" : error(set);
  }
  return error("expected CLUSTER, NODE ADD, NODE RETIRE name, NODE KEEP name or CONFIG SET secret value");
}

Result<int> NodeManager::free_node_number() const {
  for (int number = 1; number <= kNodesMax; ++number) {
    if (std::find(shape_.nodes.begin(), shape_.nodes.end(), number) != shape_.nodes.end()) continue;
    const PlannedProcess node = planned_node(number, shape_, directory_, cluster_.plan().workers);
    const bool fits = std::ranges::max(ports_of(node)) <= 65535;
    if (fits && !cluster_.has(node.name) && cluster_.check_ports(node).ok()) return number;
  }
  return Status(ErrorCode::resource_exhausted,
                concat("there is no free name and port for another node; the limit is ", kNodesMax, " nodes"));
}

Result<std::string> NodeManager::add_node(Micros now) {
  const Result<int> added = free_node_number();
  if (!added) return added.status();
  ClusterShape shape = shape_;
  shape.nodes.insert(std::ranges::upper_bound(shape.nodes, *added), *added);
  const PlannedProcess node = planned_node(*added, shape_, directory_, cluster_.plan().workers);
  const ClusterShape before = shape_;
  if (Status saved = save_shape(std::move(shape)); !saved.ok()) return saved;
  if (Status started = cluster_.add_node(node, up_, now); !started.ok()) {
    static_cast<void>(save_shape(before));
    return started;
  }
  share_memory(cluster_.plan(), up_.settings);
  output_.announce(endpoint_line(cluster_.plan(), node));
  return node.name;
}

Status NodeManager::retire(std::string_view name) {
  const std::set<std::string> retired{std::string(name)};
  const ClusterShape rest = shape_without(retired);
  if (rest.nodes.size() == shape_.nodes.size()) {
    return Status(ErrorCode::not_found, concat("'", name, "' is not a node of this `chainring up`"));
  }
  if (rest.nodes.empty()) return Status(ErrorCode::invalid_argument, concat(name, " is the last node"));
  leaving_.insert(std::string(name));
  ask_at_ = 0;
  return {};
}

Status NodeManager::keep(const std::string& name) {
  if (stopping_.contains(name) || !cluster_.has(name)) {
    return Status(ErrorCode::unavailable,
                  concat(name, " has left the ring and is being stopped; `chainring reshard add` starts a new node"));
  }
  leaving_.erase(name);
  return {};
}

Status NodeManager::set_secrets(std::span<const std::string_view> pairs) {
  UpCommand changed = up_;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const SettingSpec* spec = find_setting(pairs[i]);
    if (spec == nullptr || spec->type != SettingType::secret) {
      return Status(ErrorCode::invalid_argument, concat("'", pairs[i], "' is not a password or secret setting"));
    }
    if (Status set = changed.settings.set(spec->id, pairs[i + 1]); !set.ok()) return set;
    changed.given.insert(spec->id);
  }
  const std::string file = peer_secret_path(directory_);
  const std::string_view secret = changed.settings.text(Setting::peer_secret);
  if (io::read_file(file).ok() && !secret.empty()) {
    if (Status written = io::write_file(file, concat(secret, '\n')); !written.ok()) return written;
  }
  up_ = std::move(changed);
  return {};
}

std::string NodeManager::describe() const {
  client::UpReport report;
  report.host = cluster_.plan().routers.host;
  for (const PlannedProcess& process : cluster_.plan().processes) {
    if (process.role == kRouterRole) report.routers.push_back(process.port);
    if (process.role == kCoordinatorRole) report.coordinators.push_back(process.port);
    if (process.role == kNodeRole) report.nodes.push_back(process.name);
  }
  return client::to_json(report);
}

Status NodeManager::save_shape(ClusterShape shape) {
  if (Status written = io::write_file(client::shape_path(directory_), to_toml(shape)); !written.ok()) return written;
  shape_ = std::move(shape);
  return {};
}

ClusterShape NodeManager::shape_without(const std::set<std::string>& names) const {
  ClusterShape shape = shape_;
  std::erase_if(shape.nodes, [&](int number) { return names.contains(planned_node(number, shape_, directory_).name); });
  return shape;
}

void NodeManager::check_leaving_nodes(Micros now) {
  std::erase_if(stopping_, [&](const std::string& name) {
    if (cluster_.has(name)) return false;
    output_.progress(concat("node ", name, " has left the ring and was stopped"));
    return true;
  });
  if (leaving_.empty() || now < ask_at_) return;
  ask_at_ = now + kRemovalCheckInterval;
  const Result<client::StatusReport> report = ring_status(cluster_.plan(), client::parent_login(up_.settings));
  if (!report) return;
  for (const std::string& name : std::set<std::string>(leaving_)) {
    const RemovalStep step = removal_step(*report, name);
    if (step == RemovalStep::wait) continue;
    leaving_.erase(name);
    if (step == RemovalStep::stay) continue;
    if (Status saved = save_shape(shape_without({name})); !saved.ok()) {
      output_.progress(concat("node ", name, " will be started again the next time: ", saved.message()));
    }
    cluster_.stop_child(name, now);
    stopping_.insert(name);
  }
}

void NodeManager::save_for_next_start() {
  const Result<client::StatusReport> report = ring_status(cluster_.plan(), client::parent_login(up_.settings));
  std::set<std::string> emptied = leaving_;  // the others may have the only file of a slot
  StopFacts stop{.save_on_stop = up_.settings.flag(Setting::save_on_stop),
                 .appendonly = up_.settings.flag(Setting::appendonly)};
  if (report) stop.before = *report;
  if (is_meant_to_keep(stop)) {
    std::erase_if(emptied,
                  [&](const auto& name) { return !report || removal_step(*report, name) != RemovalStep::stop; });
  }
  ClusterShape shape = shape_without(emptied);
  if (report && report->copies > 0) shape.copies = static_cast<int>(report->copies);
  if (shape == shape_) return;
  if (Status saved = save_shape(std::move(shape)); !saved.ok()) {
    output_.progress(concat("cannot save the changed nodes and copies for the next start: ", saved.message()));
  }
}

}  // namespace chainring::supervisor
