#include "coordinator/report/status_text.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/ids.h"
#include "base/quantity.h"
#include "base/settings/worker_name.h"
#include "base/text_table.h"
#include "coordinator/report/findings.h"
#include "coordinator/report/log_text.h"
#include "coordinator/report/progress.h"
#include "coordinator/report/sharding.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kIncarnationDigits = 8;  // enough to distinguish two incarnations by eye
constexpr size_t kMovesShownMax = 20;

std::string address(const std::string& host, int64_t port) { return concat(host, ':', port); }

std::string ago(int64_t ms) { return ms < 0 ? "never" : concat(ms, " ms ago"); }

std::string chain_text(const std::vector<std::string>& chain) {
  const std::string text = join_with(" > ", chain);
  return text.empty() ? "nobody" : text;
}

std::string coordinators_text(const StatusReport& report) {
  TextTable table({"COORDINATOR", "ADDRESS", "STATE", "APPLIED", "HEARD"});
  for (const auto& one : report.coordinators) {
    table.add({one.name, address(one.host, one.port), std::string(state_name(one.state)), concat(one.applied),
               one.state == CoordinatorState::leader ? "-" : ago(one.last_heard_ms)});
  }
  return table.text();
}

// "41.2 MB of 1.0 GB"
std::string memory_text(const Figures& load) {
  const std::string used = bytes_text(static_cast<int64_t>(load.memory_bytes));
  return load.memory_max == 0 ? used : concat(used, " of ", bytes_text(static_cast<int64_t>(load.memory_max)));
}

// "41.2 MB (4 %)", where the share is that of maxmemory.
std::string kept_bytes_text(const Figures& load) {
  const double share = static_cast<double>(load.kept_bytes) / std::max(1.0, static_cast<double>(load.memory_max));
  return concat(bytes_text(static_cast<int64_t>(load.kept_bytes)),
                load.memory_max == 0 ? "" : concat(" (", percent_text(share), ')'));
}

// A restarted node heads no slot until it has loaded its keys. A 0 would look like a loss of data in that time.
std::string member_keys_text(const StatusReport::Member& member, const StatusReport& report) {
  const bool may_be_loading = member.head_slots == 0 && report.slots.served < report.slots.assigned;
  return member.load && !may_be_loading ? concat(std::max(member.load->held_keys, member.load->keys)) : "-";
}

std::string cache_text(const Figures& load) {
  std::string out;
  if (load.kept_bytes > 0)
    append_text(out, "kept: ", kept_bytes_text(load),
                " in all copies of the keys that evict-only does not name, before compression\n");
  if (load.compression_saved_bytes > 0) {
    append_text(out, "compression: saves ", bytes_text(static_cast<int64_t>(load.compression_saved_bytes)),
                "; without it, the nodes would need ",
                bytes_text(static_cast<int64_t>(load.memory_bytes + load.compression_saved_bytes)), '\n');
  }
  return out;
}

// The workers of a node are adjacent, and n1-2 comes before n1-10.
std::vector<const StatusReport::Member*> members_by_name(const StatusReport& report) {
  std::vector<const StatusReport::Member*> members;
  members.reserve(report.members.size());
  for (const auto& member : report.members) members.push_back(&member);
  std::ranges::stable_sort(members, {}, [](const StatusReport::Member* member) {
    const WorkerName name = parse_worker_name(member->name).value_or(WorkerName{member->name, 0});
    return std::pair(name.parent, name.number);
  });
  return members;
}

std::string members_text(const StatusReport& report) {
  std::vector<std::string> heads = {"NODE",  "ADDRESS", "STATE",  "INCARNATION", "LEASE", "HEAD OF",
                                    "SLOTS", "WEIGHT",  "DOMAIN", "KEYS",        "MEMORY"};
  if (report.load.kept_bytes > 0) heads.emplace_back("KEPT");
  if (has_logs(report)) heads.emplace_back("LOG");
  TextTable table(std::move(heads));
  for (const StatusReport::Member* const member : members_by_name(report)) {
    const StatusReport::Member& one = *member;
    std::vector<std::string> row = {one.name,
                                    address(one.host, one.port),
                                    std::string(state_name(one.state)),
                                    one.incarnation.substr(0, kIncarnationDigits),
                                    one.lease_ms > 0 ? concat(one.lease_ms, " ms") : "lapsed",
                                    concat(one.head_slots),
                                    concat(one.slots),
                                    concat(one.weight),
                                    one.zone.empty() ? one.failure_host : concat(one.zone, '/', one.failure_host),
                                    member_keys_text(one, report),
                                    one.load ? memory_text(*one.load) : "-"};
    if (report.load.kept_bytes > 0) row.push_back(one.load ? kept_bytes_text(*one.load) : "-");
    if (has_logs(report))
      row.emplace_back(one.state == NodeState::gone ? "-" : state_name(one.log.value_or(NodeLogState::off)));
    table.add(std::move(row));
  }
  return table.text();
}

// Explains the state of a member that is not "up".
std::string explain_state(const StatusReport::Member& member, bool lacks_room, bool is_starting) {
  if (member.loading) return concat("is loading its files: ", loading_text(*member.loading));
  if (member.state == NodeState::joining) {
    if (member.outside) return printable(*member.outside);
    if (member.slots == 0 && member.placed) return "has a place in the ring, and waits for its slots";
    if (member.slots == 0 && is_starting) return "has registered, and waits until the slots are loaded from disk";
    return member.slots == 0 ? "has registered and is not in the ring; `chainring reshard add` gives it slots"
                             : "is receiving slots";
  }
  if (member.state == NodeState::leaving && member.slots > 0 && lacks_room)
    return "keeps its slots until other nodes have free memory for them; do not stop it yet";
  if (member.state == NodeState::leaving) return "is handing over its slots, and then leaves the ring";
  if (member.state == NodeState::gone)
    return "will not come back as this process; the chains that contain it are waiting to be changed";
  if (member.state != NodeState::absent) return "";
  if (member.slots == 0 && !member.placed) return "has lost its lease; it is not in the ring, and will be forgotten";
  return member.slots == 0
             ? "has lost its lease; its chains continue without it, and it is removed unless it comes back"
             : "has lost its lease; its chains continue without it, but slots whose only copy it has are unavailable";
}

std::string explanations_text(const StatusReport& report) {
  std::string out;
  const bool is_starting = report.stop.state == StopState::loading || report.stop.state == StopState::waiting;
  const bool lacks_room = report.reshard.idle() && std::ranges::any_of(report.problems, [](const auto& problem) {
                            return is_kind(problem, protocol::Problem::copies_without_room);
                          });
  for (const auto& member : report.members) {
    const std::string explanation = explain_state(member, lacks_room && !member.placed, is_starting);
    if (!explanation.empty()) append_text(out, "  ", member.name, ' ', explanation, '\n');
  }
  return out;
}

// One line for each node with workers, with the totals of its rows in the table.
std::string workers_text(const StatusReport& report) {
  struct Totals {
    int64_t workers = 0, slots = 0;
    std::set<std::string_view> running;
    uint64_t keys = 0;
    Figures load;
  };
  std::map<std::string_view, Totals> nodes;
  for (const auto& member : report.members) {
    if (!member.worker_of) continue;
    Totals& node = nodes[*member.worker_of];
    node.workers = member.workers.value_or(0);
    node.slots += member.slots;
    if (member.lease_ms > 0) node.running.insert(member.name);
    if (!member.load) continue;
    node.keys += std::max(member.load->held_keys, member.load->keys);
    node.load.memory_bytes += member.load->memory_bytes;
    node.load.memory_max += member.load->memory_max;
  }
  std::string out;
  for (const auto& [name, node] : nodes) {
    append_text(out, "  ", name, " has ", node.workers, " workers (", node.running.size(), " running) with ",
                quantity_text(node.slots, "slot"), ", ", quantity_text(node.keys, "key"), " and ",
                memory_text(node.load), '\n');
  }
  return out;
}

std::string routers_text(const StatusReport& report) {
  const bool has_pairs = std::ranges::any_of(report.routers, [](const auto& one) { return one.inside.has_value(); });
  std::vector<std::string> row = {"ROUTER", "ADDRESS", "MAP", "HEARD"};
  if (has_pairs) row.emplace_back("INSIDE");
  TextTable table(row);
  for (const auto& one : report.routers) {
    row = {one.name, address(one.host, one.port), concat(one.version), ago(one.last_heard_ms)};
    if (has_pairs) row.push_back(one.inside.value_or("-"));
    table.add(row);
  }
  return table.text();
}

std::string lag_text(int64_t ms) { return concat(ms / 1000, '.', ms % 1000 / 100, " s"); }

std::string followers_text(const std::vector<StatusReport::Follower>& followers) {
  TextTable table({"FOLLOWER", "KIND", "ROUTER", "STATE", "LAG"});
  for (const auto& one : followers) {
    table.add({printable(one.address), printable(one.kind), printable(one.router),
               one.cut == 0 ? "copying" : "following", lag_text(one.lag_ms)});
  }
  return table.text();
}

std::string standby_text(const StatusReport& report) {
  if (!report.standby) return "";
  const auto& [of, state, lag_ms, note] = *report.standby;
  return concat(printable(concat("standby of ", of, ": ", state, lag_ms < 0 ? "" : concat(", lag ", lag_text(lag_ms)),
                                 note.empty() ? "" : "; ", note)),
                '\n');
}

std::string backup_text(const StatusReport& report) {
  if (!report.last_backup) return report.backup_running ? "backup: the first one is running\n" : "";
  return concat("backup: the last good one was stored ", duration_text(report.last_backup->age_ms * kMicrosPerMilli),
                " ago, through the router ", printable(report.last_backup->router),
                report.backup_running ? "; another one is running" : "", '\n');
}

std::string epochs_text(const StatusReport& report) {
  const auto by_epoch = [](const auto& a, const auto& b) { return a.epoch < b.epoch; };
  const auto [least, greatest] = std::minmax_element(report.ranges.begin(), report.ranges.end(), by_epoch);
  return least->epoch == greatest->epoch ? concat("epoch ", least->epoch)
                                         : concat("epochs ", least->epoch, " to ", greatest->epoch);
}

std::string slots_text(const StatusReport& report) {
  std::string out = concat("slots: ", report.slots.served, " of ", kSlotCount, " served, ", report.slots.changing,
                           " changing, ", report.slots.short_of, " with fewer copies than ", report.copies);
  if (!report.ranges.empty())
    append_text(out, "; ", quantity_text(report.ranges.size(), "range"), ", ", epochs_text(report));
  append_text(out, '\n');
  if (!report.sharding) {
    const bool has_head = !report.ranges.empty() && !report.ranges.front().chain.empty();
    append_text(
        out, "sharding: no; all keys are in one slot",
        has_head ? concat(", and ", printable(report.ranges.front().chain.front()), " executes the writes") : "", '\n');
  }
  if (report.home) append_text(out, home_text(*report.home));
  if (const int64_t standing = report.slots.standing - (report.log_wait ? report.log_wait->slots : 0); standing > 0) {
    append_text(out, "STANDING: no node is available for ", quantity_text(standing, "slot"),
                ". Service resumes when one of their nodes returns with its data.\n");
  }
  return out;
}

std::string problems_text(const StatusReport& report) {
  std::string out;
  for (const auto& problem : report.problems) {
    append_text(out, is_kind(problem, Problem::slots_lost) ? "LOST: " : "PROBLEM: ", problem.what,
                ". Next: ", problem.next, ".\n");
  }
  for (const auto& warning : report.warnings) {
    append_text(out, "WARNING: ", warning.what, ". Next: ", warning.next, ".\n");
  }
  for (const auto& suggestion : report.suggestions) {
    append_text(out, "SUGGESTION: ", suggestion.what, ". Next: ", suggestion.next, ".\n");
  }
  return out;
}

bool is_told_as_problem(const StatusReport& report, const std::string& text) {
  return std::ranges::count(report.problems, text, &StatusReport::Problem::what) != 0;
}

std::string logs_text(const StatusReport& report) {
  std::string out;
  const auto slowest = std::ranges::max_element(report.members, {}, &StatusReport::Member::sync_us);
  if (slowest != report.members.end() && slowest->sync_us) {
    append_text(out, "appendfsync always: writes wait for the disks, and the slowest is that of ",
                printable(slowest->name), ", with ", *slowest->sync_us / 1000, '.', *slowest->sync_us % 1000 / 100,
                " ms for a sync\n");
  }
  if (report.log_wait && !report.log_wait->logs.empty()) append_text(out, '\n', to_text(*report.log_wait), '\n');
  if (report.went_back && !report.log_wait && !is_told_as_problem(report, report.went_back->text))
    append_text(out, printable(report.went_back->text), '\n');
  return out;
}

std::string locks_text(const StatusReport& report) {
  std::string out = concat("locks: ", report.locks.count, " held, last token ", report.locks.token, '\n');
  if (report.locks.without_ttl > 0) append_text(out, "locks without a TTL: ", report.locks.without_ttl, '\n');
  if (report.locks.protected_keys > 0) append_text(out, "protected keys: ", report.locks.protected_keys, '\n');
  return out;
}

std::string settings_text(const StatusReport& report) {
  std::string out;
  for (const auto& one : report.settings) {
    if (one.name == "standby-of") continue;  // a standby has a line of its own
    append_text(out, "setting of all processes: ", one.name, " = \"", printable(one.value),
                "\", by CONFIG SET at a router. It overrides their files; CONFIG SET ", one.name,
                " default removes it\n");
  }
  if (!report.stop.text.empty() && report.stop.missing == 0 && !is_told_as_problem(report, report.stop.text))
    append_text(out, printable(report.stop.text), "\n");
  if (report.pause_ms > 0) {
    append_text(out, "clients are paused for ", report.pause_ms / 1000,
                " s more; CLIENT UNPAUSE at a router resumes them\n");
  }
  if (report.expiry_held) append_text(out, "no key expires, because an import holds expiry until its process ends\n");
  return out;
}

std::string wanted_nodes_text(const StatusReport& report) {
  if (!report.scaling) return "";
  const StatusReport::Scaling& scaling = *report.scaling;
  if (!scaling.wanted && scaling.count_trouble.empty()) return "";
  std::set<std::string> leaving;
  for (const auto& member : report.members) {
    if (member.state == NodeState::leaving && member.slots > 0) leaving.insert(member.worker_of.value_or(member.name));
  }
  const std::string_view still =
      leaving.size() == 1 ? " more is leaving and still holds slots" : " more are leaving and still hold slots";
  return concat("nodes: ", scaling.nodes, " in the ring, ",
                scaling.wanted ? concat(*scaling.wanted, " wanted") : concat("and ", printable(scaling.count_trouble)),
                leaving.empty() ? "" : concat("; ", leaving.size(), still), '\n');
}

std::string moves_text(const StatusReport& report) {
  std::string out;
  size_t moves = 0;
  for (const auto& range : report.ranges) {
    if (range.next_epoch == 0 || ++moves > kMovesShownMax) continue;
    append_text(out, "  slots ", range.first, '-', range.last, ": ", chain_text(range.chain), " (epoch ", range.epoch,
                ") becomes ", chain_text(range.next_chain), " (epoch ", range.next_epoch, ")\n");
  }
  if (moves > kMovesShownMax) append_text(out, "  and ", quantity_text(moves - kMovesShownMax, "more range"), '\n');
  return out.empty() ? "" : concat("changing:\n", out);
}

}  // namespace

std::string some_names(std::span<const std::string> names, size_t shown_max) {
  if (names.size() <= shown_max) return join_with(", ", names);
  return concat(join_with(", ", names.first(shown_max)), " and ", names.size() - shown_max, " more");
}

std::string releases_text(const UpgradeReport& upgrade, bool with_names) {
  std::string out;
  for (const UpgradeReport::Release& one : upgrade.releases) {
    const std::string names = with_names ? concat(" at ", join_with(", ", one.processes)) : "";
    append_text(out, printable(concat("release: ", one.release, names)), '\n');
  }
  return out;
}

std::string to_text(const StatusReport& report) {
  std::string out = concat("cluster ", report.cluster_id, "  generation ", report.generation, "  map ", report.version,
                           "  copies ", report.copies, "  leader ", report.leader.empty() ? "NONE" : report.leader,
                           " (term ", report.term, ")", report.shut_down ? "  SHUT DOWN" : "", "\n\n");
  append_text(out, coordinators_text(report), '\n', members_text(report), workers_text(report),
              explanations_text(report), '\n');
  if (!report.routers.empty()) append_text(out, routers_text(report), '\n');
  if (report.followers) append_text(out, followers_text(*report.followers), '\n');
  append_text(
      out, slots_text(report), standby_text(report), problems_text(report), logs_text(report),
      wanted_nodes_text(report), "reshard: ", reshard_text(report.reshard), '\n', moves_text(report),
      report.keys_moving ? "rules: keys are moving to their new slots; RING RULES STATUS shows the progress\n" : "",
      cache_text(report.load), locks_text(report), report.users > 1 ? concat("users: ", report.users, '\n') : "",
      backup_text(report), settings_text(report));
  if (report.upgrade) out += releases_text(*report.upgrade, report.upgrade->releases.size() > 1);
  if (report.wire_version >= 0) append_text(out, "wire version: ", report.wire_version, '\n');
  return out;
}

}  // namespace chainring::coordinator
