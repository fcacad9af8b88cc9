#include "coordinator/requests/cluster_founder.h"

#include "base/check.h"
#include "base/release.h"
#include "base/settings/log_choice.h"
#include "base/text.h"
#include "peer/statement_proof.h"
#include "protocol/founding_lists.h"
#include "protocol/lock_keys.h"
#include "protocol/placement_rules.h"

namespace chainring::coordinator {

constexpr uint64_t kGeneration = 1;  // of a newly founded cluster
constexpr size_t kHeardClustersMax = 16;

void HeardStatements::hear(const protocol::TableStatement& statement) {
  const uint64_t cluster_id = statement.table.cluster_id;
  if (heard_.size() < kHeardClustersMax || heard_.contains(cluster_id)) keep_newest(statement, heard_[cluster_id]);
}

void HeardStatements::add_to(Recovery& recovery) const {
  if (const auto heard = heard_.find(recovery.table.cluster_id); heard != heard_.end())
    add_statement(heard->second, recovery);
}

// The version is still open if an older program took part in the bootstrap [founders-choose]. The cluster then begins
// with the highest one that all its coordinators are known to speak [cluster-version].
void ClusterFounder::choose_version() {
  ClusterVersion& version = env_.version();
  if (version.is_known() || waits_for_recovery()) return;
  const WireVersion newest = version.release().newest;
  const auto speaks_newest = [&](const ListedCoordinator& listed) {
    const peer::PeerIdentity* const other = peers_.coordinator_named(listed.name);
    return listed.name == group_.self().id || (other != nullptr && other->versions.speaks(newest));
  };
  version.learn(std::ranges::all_of(group_.identity().roster.coordinators, speaks_newest) ? newest
                                                                                          : oldest_spoken(newest));
}

SettingsEntry ClusterFounder::own_settings() const {
  return {static_cast<uint64_t>(env_.settings.number(Setting::lock_count_max))};
}

// The first leader founds the cluster with its own settings. Later leaders propose the settings that an operator may
// change, when theirs differ.
void ClusterFounder::tick(Millis lock_time) {
  if (group_.is_pending(settings_index_)) return;
  if (recovery_ || waits_for_recovery()) return check_recovery(lock_time);
  heard_.forget(ring_.cluster_id());
  std::optional<raft::Index> index;
  if (!ring_.founded()) {
    if (Status clear = protocol::check_founding_lists(env_.settings); !clear.ok()) return group_.end(std::move(clear));
    index = group_.propose(FoundWithRulesEntry{founding_entry(), founding_rules(), founds_with_log()});
  } else if (SettingsEntry own = own_settings(); own != ring_.settings()) {
    index = group_.propose(own);
  }
  if (index) settings_index_ = *index;
}

FoundEntry ClusterFounder::founding_entry() const {
  FoundEntry entry;
  entry.cluster_id = group_.identity().cluster_id;
  entry.generation = kGeneration;
  entry.hash_seed = env_.random.next();  // clients must not be able to guess it, and the cluster id is no secret
  entry.copies = static_cast<uint32_t>(env_.settings.number(Setting::copies));
  entry.lock_prefixes = protocol::parse_lock_prefixes(env_.settings.text(Setting::lock_prefixes));
  entry.settings = own_settings();
  entry.coordinators = group_.identity().roster;
  return entry;
}

// Only a new cluster gets them. A recovered one has the rules of its cluster map [founding-rules].
std::vector<std::string> ClusterFounder::founding_rules() const {
  auto rules = protocol::parse_placement_rules(env_.settings.text(Setting::placement_rules));
  ASSERT(rules.ok(), "tick() has checked the setting");
  const bool is_listed = std::erase(*rules, protocol::kHomeRule) > 0;
  if (is_listed || !env_.settings.flag(Setting::sharding)) rules->emplace_back(protocol::kHomeRule);
  return *rules;
}

// [log-by-default]
bool ClusterFounder::founds_with_log() const {
  if (!chooses_log(env_.settings)) return false;
  if (env_.version().current() >= kGrowthVersion) return true;
  if (!env_.settings.flag(Setting::appendonly))  // [new-behaviour-waits]
    env_.log.warning("the new cluster keeps no append-only log, because a coordinator runs an earlier release");
  return false;
}

bool ClusterFounder::waits_for_recovery() const {
  return !ring_.founded() && env_.settings.text(Setting::founding) == "recover";
}

void ClusterFounder::ask_for_statement(ConnId conn, Peer& peer) {
  if (waits_for_recovery() && !std::exchange(peer.is_asked_for_statement, true))
    env_.send(conn, FrameType::statement_wanted, protocol::Ping{});
}

void ClusterFounder::on_statement(const protocol::Frame& frame) {
  const auto statement = frame.read<protocol::TableStatement>();
  if (!statement || !waits_for_recovery()) return;
  heard_.hear(*statement);
}

// Returns an empty text if the cluster of these statements may take the place of the present one.
std::string ClusterFounder::why_not_replaced(std::span<const std::string_view> statements) const {
  if (!ring_.founded()) return "these coordinators have a cluster already";
  for (const std::string_view bytes : statements) {
    const auto statement = protocol::decode_statement(bytes);
    if (statement && statement->table.cluster_id == ring_.cluster_id())
      return concat("these coordinators have a cluster already, and node ", statement->name, " has its map");
  }
  for (const StrangeNode& node : peers_.strangers().nodes()) {
    // It would exit when it learns of the cluster version [misfit-refuses].
    if (node.address.host.empty())
      return concat("node ", node.name, " does not speak the wire version that these coordinators have chosen");
  }
  return {};
}

// All numbers go on rising for the coordinators themselves, and for clients that have seen both clusters.
void ClusterFounder::plan_replacement(Recovery& recovery) const {
  recovery.replaces = ring_.cluster_id();
  recovery.generation = std::max(recovery.generation, ring_.generation() + 1);
  for (const auto& [conn, peer] : peers_.all()) recovery.replaced_keys += peer.load.keys;
}

void ClusterFounder::recover(const LeaderRequest& request, bool is_built_in) {
  const auto refuse = [&](std::string_view why) { replies_.error(request.origin, concat("ERR ", why)); };
  if (recovery_) return refuse("a recovery is already in progress");
  const std::span<const std::string_view> args = request.command().args.subspan(2);  // behind RING RECOVER
  if (const std::string why = waits_for_recovery() ? "" : why_not_replaced(args.subspan(1)); !why.empty()) {
    return refuse(
        concat(why, ". This recovery needs new coordinators, started with empty directories and --founding recover"));
  }
  if (const Status allowed = check_sender(args.subspan(1), is_built_in, env_.settings, env_.now.wall); !allowed.ok()) {
    return replies_.error(request.origin, allowed.message());
  }
  Result<Recovery> recovery = evaluate_statements(args.subspan(1));
  if (!recovery.ok()) return refuse(recovery.status().message());
  if (const Status fits = env_.version().check(recovery->wire_version); !fits.ok()) return refuse(fits.message());
  heard_.add_to(*recovery);
  if (ring_.founded()) plan_replacement(*recovery);
  if (recovery->generation > kGenerationMax) return refuse("these coordinators have reached the last generation");
  if (recovery->users && !is_built_in) return replies_.error(request.origin, peer::kOnlyBuiltInRecovers);
  const bool anyway = equals_ignoring_case(args[0], "found-anyway");
  if (equals_ignoring_case(args[0], "plan")) {
    std::string body;
    protocol::ReplyWriter(body, request.resp).bulk(recovery_json(*recovery));
    return replies_.done(request.origin, body);
  }
  if (!anyway && !equals_ignoring_case(args[0], "found")) {
    return replies_.error(request.origin, protocol::errors::kSyntax);
  }
  if (const uint32_t uncovered = slot_count(recovery->uncovered); uncovered > 0 && !anyway) {
    return refuse(concat("none of these nodes holds ", uncovered,
                         " of the slots: ask their nodes too, or use FOUND-ANYWAY, which leaves these slots "
                         "unavailable until one of their nodes returns"));
  }
  const Micros wait =
      std::max(recovery->lease_us, env_.micros(Setting::lease_ms)) + env_.micros(Setting::drift_margin_ms);
  recovery_ = PendingRecovery{request.origin, *recovery, env_.now.mono + wait};
  env_.log.warning(concat("an operator bootstraps generation ", recovery->generation,
                          " of the cluster from cluster map ", recovery->table.version, "; all earlier locks are lost",
                          recovery->has_lost_users ? ", and so are all users" : ""));
}

// By then every node that holds a lease of the lost coordinators has ceased to serve, including nodes that were not
// asked for their table [next-generation].
void ClusterFounder::check_recovery(Millis lock_time) {
  if (!recovery_ || env_.now.mono < recovery_->due) return;
  PendingRecovery& pending = *recovery_;
  heard_.add_to(pending.recovery);  // a process may have connected during the wait
  env_.version().learn(pending.recovery.wire_version);
  for (const uint64_t joined : pending.recovery.joined_clusters) peers_.strangers().note_replaced(joined);
  const RecoverWithSharedEntry entry = first_entry(pending.recovery, founding_entry(), lock_time);
  if (!ring_.founded()) {
    settings_index_ = requests_.propose(pending.origin, entry).value_or(0);
  } else if (const auto index = group_.propose(entry)) {
    replacement_ = Replacement{*index, pending.origin};
  } else {
    replies_.answer(pending.origin, ReplyStatus::bounced, {});
  }
  recovery_.reset();
}

void ClusterFounder::abort_requests() {
  if (recovery_) replies_.answer(recovery_->origin, ReplyStatus::not_leader, {});
}

}  // namespace chainring::coordinator
