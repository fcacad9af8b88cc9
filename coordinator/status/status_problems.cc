#include "coordinator/status/status_problems.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "base/quantity.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "coordinator/group/cluster_clock.h"
#include "coordinator/ring/kept_book.h"
#include "coordinator/status/security_status.h"
#include "engine/eviction/eviction.h"
#include "raft/quorum.h"
#include "ring/table.h"
#include "session/quarantine/quarantine.h"

namespace chainring::coordinator {
namespace {

// Long enough for an operator to see it.
constexpr int64_t kLossToldForMs = int64_t{24} * 3600 * 1000;

// The members whose return the slots wait for that nobody serves: they hold them, and no later process has their names.
std::vector<std::string> find_awaited(const RingState& ring, const StatusFacts& facts) {
  std::set<MemberId> there;
  for (size_t i = 0; i < ring.members().size(); ++i) {
    if (facts.lease_ms[i] > 0) there.insert(ring.members()[i].listed.id);
  }
  std::set<MemberId> holders;
  for (const protocol::TableRange& range : ring.ranges()) {
    const std::vector<MemberId>& chain = basis(range);
    const bool stands = std::none_of(chain.begin(), chain.end(), [&](MemberId id) { return there.contains(id); });
    if (stands) holders.insert(chain.begin(), chain.end());
  }
  std::vector<std::string> names;
  for (const MemberId id : holders) {
    const Member* const member = ring.member(id);
    if (member != nullptr && !member->gone() && !ring.members().superseded(*member))
      names.push_back(member->listed.name);
  }
  return names;
}

void find_unserved_slots(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  const SlotCounts slots = count_slots(ring, facts.lease_ms);
  if (facts.kept_slots > 0) {
    problems.push_back(
        {"older_copies_kept",
         concat("running nodes have kept older copies of ", quantity_text(facts.kept_slots, "unavailable slot")),
         "do not restart the running nodes; if the current copies do not come back, run chainring serve-older instead "
         "of serve-empty"});
  }
  if (slots.lost > 0) {
    const std::string keepers = join_with(", ", absent_keepers(ring));
    problems.push_back(
        {"slots_lost", concat("every copy of ", quantity_text(slots.lost, "slot"), " is gone, so they are not served"),
         concat(keepers.empty() ? "" : concat("wait for ", keepers, ", which may have kept older copies; otherwise "),
                "chainring serve-empty lists them, and can serve them again without their keys")});
  }
  if (facts.stop.missing > 0) {
    problems.push_back({"files_missing", facts.stop.text,
                        concat("start these nodes with their directories, or run ",
                               facts.stop.missing_have_logs
                                   ? "chainring serve-older to load the slots from the logs of the other nodes"
                                   : "chainring serve-empty to serve the slots without their keys")});
  }
  if (const std::optional<LogWait>& wait = facts.stop.logs; wait && !wait->next.empty())
    problems.push_back({wait->state == "stuck" ? "no_log_counts" : "slots_standing", wait->text, wait->next});
  if (const int64_t standing = slots.standing - facts.stop.sealed - facts.stop.unsealed_in_logs; standing > 0) {
    const std::vector<std::string> awaited = find_awaited(ring, facts);
    std::string names, words = gone_options(awaited, absent_parents(ring.members()));
    for (const std::string& name : awaited) append_listed(names, name);
    if (facts.stop.unsealed > 0) {
      append_text(words, "; ", facts.stop.unsealed, " of these slots are saved, and keep their keys either way");
    }
    problems.push_back(
        {"slots_standing",
         concat("no node that holds ", quantity_text(standing, "slot"), " has a lease",
                names.empty() ? "" : ": they wait for ", names),
         concat("restart their nodes; if these will never run again, run chainring serve-empty", words)});
  }
  if (facts.began_empty_ms && *facts.began_empty_ms < kLossToldForMs) {
    const std::string why =
        facts.began_empty_slots == kSlotCount
            ? "all data nodes had restarted, so the cluster"
            : concat("every copy of ", quantity_text(facts.began_empty_slots, "slot"), " was lost, so they");
    problems.push_back({"began_empty", concat(why, " started empty ", *facts.began_empty_ms / 1000, " s ago"),
                        "refill the cache if necessary; this line disappears after a day"});
  }
}

// A head refuses writes when any member of the slot's chain is near its limit [memory-backpressure].
void find_refused_writes(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  const auto refuses = [&](MemberId id) {
    const auto load = facts.loads.find(id);
    return load != facts.loads.end() && load->second.refuses_writes;
  };
  uint32_t slots = 0;
  for (const protocol::TableRange& range : ring.ranges()) {
    if (std::any_of(range.chain.begin(), range.chain.end(), refuses)) slots += slot_count(range);
  }
  if (slots == 0) return;
  std::string names;
  for (const Member& member : ring.members()) {
    if (refuses(member.listed.id)) append_listed(names, member.listed.name);
  }
  problems.push_back(
      {"writes_refused",
       concat("maxmemory is reached at ", names, ": writes that need memory are refused in ", slots, " of ", kSlotCount,
              " slots"),
       "raise maxmemory there (CONFIG SET maxmemory), delete keys, or add a node (chainring reshard add)"});
}

void find_unfitting_limits(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  std::string names;
  uint64_t fitting = UINT64_MAX;
  for (const Member& member : ring.members()) {
    const auto load = facts.loads.find(member.listed.id);
    if (load == facts.loads.end() || load->second.fitting_max == 0) continue;
    append_listed(names, member.listed.name);
    fitting = std::min(fitting, load->second.fitting_max);
  }
  if (names.empty()) return;
  problems.push_back({"maxmemory_beyond_cgroup",
                      concat("maxmemory does not fit the memory limit of the cgroup at ", names,
                             ", so the system may kill all copies of a key at once"),
                      concat("set maxmemory to auto (CONFIG SET maxmemory auto), or to at most ", fitting, " bytes")});
}

// [protected-keys]
void find_lock_problems(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  std::string names;
  for (const Member& member : ring.members()) {
    const auto load = facts.loads.find(member.listed.id);
    if (load == facts.loads.end() || load->second.memory_max == 0 || !load->second.evicts) continue;
    if (load->second.protected_bytes <= load->second.memory_max / engine::kProtectedParts) continue;
    append_listed(names, member.listed.name);
  }
  if (!names.empty()) {
    problems.push_back({"protection_exceeded",
                        concat("protected keys (made by SET NX, or by a script that found them absent) take more than ",
                               "a sixteenth of maxmemory at ", names, ", so locks among them can be evicted"),
                        "let the coordinators keep your locks (chainring lock pattern add), or raise maxmemory"});
  }
  if (const auto& pins = facts.pins; pins.count > 0) {  // the status shows no names of locks [page-is-public]
    problems.push_back(
        {"locks_pinned",
         concat("unfinished guarded writes or transactions have pinned ", quantity_text(pins.count, "lock"),
                " for up to ", pins.oldest_ms / kMillisPerSecond, " s",
                pins.oldest_token == 0 ? "" : concat(", such as the one with the token ", pins.oldest_token),
                "; a pinned lock does not expire, and nobody can renew or release it"),
         "chainring lock list names the locks; the pins end when the nodes serve all slots again"});
  }
  if (!facts.sees_redlock) return;
  problems.push_back({"redlock_on_one_cluster",
                      "SET NX often fails with the same value that the key already holds: a Redlock client may be "
                      "treating several routers of this cluster as independent servers, and never gets its majority",
                      "give that client one address, or another key prefix at each address"});
}

void find_missing_room(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  const bool has_count = facts.scaling && facts.scaling->report.wanted.has_value();
  for (const auto& [id, slots] : facts.moves.without_room) {
    const Member* const member = ring.member(id);
    if (member == nullptr) continue;
    const auto load = facts.loads.find(id);
    const std::string used = load == facts.loads.end() ? std::string()
                                                       : concat(": it uses ", load->second.memory, " of ",
                                                                load->second.memory_max, " bytes of its maxmemory");
    problems.push_back({"copies_without_room",
                        concat("node ", member->listed.name, " has no free memory for its copies of ",
                               quantity_text(slots, "slot"), used),
                        concat("raise maxmemory at ", member->listed.name, " (CONFIG SET maxmemory), delete keys, or ",
                               has_count ? "raise the count in node-count-file (again, after a scale-down)"
                                         : "add a node (chainring reshard add)")});
  }
  if (!facts.stop.without_room_for_log.empty()) {
    problems.push_back({"disk_without_room",
                        concat("the disk may be too full for the append-only log at ", facts.stop.without_room_for_log,
                               ": a log needs room for four times the data, and for six seconds of writes"),
                        "free some space in dir there, lower maxmemory, or add a node (chainring reshard add)"});
  }
  if (facts.stop.without_room.empty()) return;
  problems.push_back({"disk_without_room",
                      concat("the disk may be too full to save the data at shutdown, at ", facts.stop.without_room),
                      "free some space in dir there, or turn saving off: CONFIG SET save-on-stop no"});
}

// [log-behind, log-brakes]
void find_logs_behind(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  if (const uint32_t slots = slots_with_all_logs_behind(ring); slots > 0) {
    problems.push_back({"all_logs_behind",
                        concat("all append-only logs of ", quantity_text(slots, "slot"),
                               " are behind, so their writes wait, and then fail with MISCONF"),
                        "repair the disk of one of their nodes, or go on without logs: CONFIG SET appendonly no"});
  }
  for (const Member& member : ring.members()) {
    const MemberId id = member.listed.id;
    if (!member.is_there() || ring.stop().append_logs.state_of(id) != protocol::LogState::behind) continue;
    const auto trouble = facts.log_troubles.find(id);
    problems.push_back(
        {"log_behind",
         concat("the append-only log of ", member.listed.name, " is behind, so it does not count after a crash",
                trouble == facts.log_troubles.end() ? "" : concat(": ", trouble->second)),
         "check the speed and the free space of its disk; the log then catches up by itself"});
  }
}

// A node reports its log before it joins a chain, so nodes without slots are left out.
void find_mixed_logs(const RingState& ring, std::vector<StatusProblem>& problems) {
  if (ring.stop().append_logs.all().empty()) return;
  std::string without;
  bool some_have_logs = false;
  for (const Member& member : ring.members()) {
    if (!member.is_there()) continue;
    if (ring.stop().append_logs.state_of(member.listed.id) != protocol::LogState::off) {
      some_have_logs = true;
    } else if (std::ranges::any_of(ring.ranges(),
                                   [&](const auto& one) { return ring::contains(one.chain, member.listed.id); })) {
      append_listed(without, member.listed.name);
    }
  }
  if (!some_have_logs || without.empty()) return;
  problems.push_back({"appendonly_differs",
                      concat("some nodes write an append-only log, but appendonly is off at ", without,
                             ", so a slot may have fewer logs than copies, or none"),
                      "send CONFIG SET appendonly yes to a router, which sets it at all nodes"});
}

void find_bad_start(const RingState& ring, const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  if (!facts.went_back_ms || *facts.went_back_ms >= kLossToldForMs) return;
  const std::optional<StatusReport::WentBack> back = went_back(ring);
  if (!back || !(back->older || back->doubtful)) return;
  problems.push_back({back->older ? "started_older" : "started_doubtful", back->text,
                      concat(back->older ? "" : "check that the disks keep what they have synced, and ",
                             "repeat later writes if necessary; this problem disappears after a day")});
}

void find_quarantined_requests(const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  for (const protocol::CrashReport& report : facts.quarantined) {
    problems.push_back(
        {"request_quarantined",
         concat("a request crashed ", report.process, " (", session::describe_request(report),
                "), and identical requests are refused for another ", (report.left_ms + 999) / 1000, " s"),
         concat("stop the client that sends it, and report the bug; RING LIFT ", session::digest_text(report.digest),
                " accepts the request again")});
  }
}

void find_missing_coordinators(const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  const auto is_missing = [](const CoordinatorStatus& one) { return one.voter && one.state == "unreachable"; };
  const auto voters = std::count_if(facts.coordinators.begin(), facts.coordinators.end(),
                                    [](const CoordinatorStatus& one) { return one.voter; });
  const auto missing = std::count_if(facts.coordinators.begin(), facts.coordinators.end(), is_missing);
  for (const CoordinatorStatus& one : facts.coordinators) {
    if (!is_missing(one)) continue;
    const std::string left = concat(voters - missing, " of ", voters, " are available, and ",
                                    raft::majority_of(static_cast<size_t>(voters)), " are needed");
    if (one.empty_at.host.empty()) {
      problems.push_back({"coordinator_missing",
                          concat("coordinator ", one.name, " at ", one.host, ":", one.port, " does not answer: ", left),
                          "restart it; if its disk is lost, start it with an empty directory"});
    } else {
      const std::string where = concat(one.empty_at.host, ":", one.empty_at.port);
      problems.push_back({"coordinator_empty",
                          concat("coordinator ", one.name, " runs at ", where,
                                 " with an empty directory, so it is not a member: ", left),
                          concat(one.readmission, one.readmission.empty() ? "" : "; ", "RING COORDINATOR ADD ",
                                 one.name, " ", where, " makes it a member again")});
    }
  }
}

// [newer-map-refused]
void find_newer_maps(const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  if (facts.with_newer_map.empty()) return;
  const std::string names = join_with(", ", facts.with_newer_map);
  problems.push_back({"coordinators_outdated",
                      concat("the directories of the coordinators have been put back to an earlier state, so they "
                             "refuse the nodes that have a newer cluster map on their disks: ",
                             names),
                      "replace the coordinators with chainring recover, and then run chainring serve-older"});
}

void find_odd_clocks(const StatusFacts& facts, std::vector<StatusProblem>& problems) {
  for (const CoordinatorStatus& one : facts.coordinators) {
    if (!one.clock_ahead_ms || std::abs(*one.clock_ahead_ms) < ClusterClock::kOddFrom) continue;
    problems.push_back({"clock_odd",
                        concat("the clock of coordinator ", one.name, " at ", one.host, ":", one.port, " is ",
                               clock_text(*one.clock_ahead_ms), " the time of keys"),
                        "correct the clock of its host, and keep it synchronized (NTP)"});
  }
}

}  // namespace

std::vector<StatusProblem> find_problems(const RingState& ring, const StatusFacts& facts) {
  std::vector<StatusProblem> problems;
  find_newer_maps(facts, problems);
  find_unserved_slots(ring, facts, problems);
  find_quarantined_requests(facts, problems);
  find_refused_writes(ring, facts, problems);
  find_logs_behind(ring, facts, problems);
  find_mixed_logs(ring, problems);
  find_bad_start(ring, facts, problems);
  find_missing_room(ring, facts, problems);
  if (facts.scaling) problems.insert(problems.end(), facts.scaling->problems.begin(), facts.scaling->problems.end());
  find_unfitting_limits(ring, facts, problems);
  find_lock_problems(ring, facts, problems);
  find_missing_coordinators(facts, problems);
  find_odd_clocks(facts, problems);
  find_security_problems(facts, problems);
  return problems;
}

}  // namespace chainring::coordinator
