#include "coordinator/status/status.h"

#include <algorithm>
#include <unordered_map>

#include "base/check.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/status/load.h"
#include "coordinator/status/status_problems.h"
#include "protocol/wire/frame.h"
#include "ring/table.h"
#include "session/shared/request_digest.h"

namespace chainring::coordinator {
namespace {

using protocol::MemberState;

std::string_view state_name(MemberState state) {
  switch (state) {
    case MemberState::joining:
      return "joining";
    case MemberState::up:
      return "up";
    case MemberState::absent:
      return "absent";
    case MemberState::leaving:
      return "leaving";
    case MemberState::gone:
      return "gone";
  }
  return "unknown";
}

// How many slots a member heads, and how many it holds.
struct SlotShare {
  uint32_t heads = 0;
  uint32_t holds = 0;
};
std::unordered_map<MemberId, SlotShare> shares_of(const RingState& ring) {
  std::unordered_map<MemberId, SlotShare> shares;
  for (const protocol::TableRange& range : ring.ranges()) {
    for (const MemberId id : range.chain) shares[id].holds += slot_count(range);
    if (!range.chain.empty()) shares[range.chain.front()].heads += slot_count(range);
  }
  return shares;
}

std::string name_of(const RingState& ring, MemberId id) {
  const Member* member = ring.member(id);
  return member == nullptr ? concat("#", id) : member->listed.name;
}

std::string joined(const RingState& ring, const std::vector<MemberId>& chain) {
  std::string names;
  for (const MemberId id : chain) append_text(names, names.empty() ? "" : " > ", name_of(ring, id));
  return names;
}

void write_times(JsonWriter& json, std::string_view key, const protocol::AnswerTimes& times) {
  json.key(key).begin_object().key("count").number(static_cast<int64_t>(times.count));
  json.key("mean_us").number(static_cast<int64_t>(times.sum_us / std::max<uint64_t>(times.count, 1)));
  json.key("p99_us").number(static_cast<int64_t>(times.p99_us)).end_object();
}

// All members of a chain answer reads, so the times of a slot are added up.
void write_hot_slots(JsonWriter& json, const RingState& ring, const StatusFacts& facts) {
  constexpr size_t kShownMax = 10;
  std::map<Slot, int64_t> busy;
  for (const auto& [member, load] : facts.loads) {
    for (const protocol::HotSlot& hot : load.hot_slots) busy[hot.slot] += hot.busy_us;
  }
  std::vector<std::pair<Slot, int64_t>> hottest(busy.begin(), busy.end());
  std::stable_sort(hottest.begin(), hottest.end(), [](const auto& a, const auto& b) { return a.second > b.second; });
  hottest.resize(std::min(hottest.size(), kShownMax));
  json.key("hot_slots").begin_array();
  for (const auto& [slot, busy_us] : hottest) {
    const auto range = std::find_if(ring.ranges().begin(), ring.ranges().end(),
                                    [wanted = slot](const auto& one) { return one.last >= wanted; });
    const bool headed = range != ring.ranges().end() && !range->chain.empty();
    json.begin_object().key("slot").number(slot).key("busy_us_per_s").number(busy_us);
    json.key("head").text(headed ? name_of(ring, range->chain.front()) : "").end_object();
  }
  json.end_array();
}

void write_members(JsonWriter& json, const RingState& ring, const StatusFacts& facts) {
  json.key("members").begin_array();
  auto shares = shares_of(ring);
  for (size_t i = 0; i < ring.members().size(); ++i) {
    const protocol::TableMember& member = ring.members()[i].listed;
    if (ring.members()[i].gone() && !ring.in_any_chain(member.id)) continue;
    const SlotShare share = shares[member.id];
    const bool has_place = ring.members()[i].placed && !ring.members()[i].dropped_from_target;
    json.begin_object();
    json.key("id").number(member.id).key("name").text(member.name);
    json.key("incarnation").text(hex(member.incarnation));
    json.key("host").text(member.host).key("port").number(member.port);
    json.key("state").text(state_name(member.state));
    json.key("lease_ms").number(facts.lease_ms[i]).key("renewed").boolean(facts.renewed[i]);
    json.key("head_slots").number(share.heads).key("slots").number(share.holds);
    json.key("weight").number(member.weight).key("placed").boolean(has_place);
    json.key("failure_host").text(member.failure_host).key("zone").text(member.failure_zone);
    if (const auto known = facts.loads.find(member.id); known != facts.loads.end()) {
      const protocol::NodeLoad& figures = known->second;
      json.key("keys").number(static_cast<int64_t>(figures.keys));
      write_figures(json, figures_of(member.id, facts));
      json.key("protected_keys").number(static_cast<int64_t>(figures.protected_keys));
      json.key("protected_bytes").number(static_cast<int64_t>(figures.protected_bytes));
      json.key("refuses_writes").boolean(figures.refuses_writes);
      json.key("busy_us_per_s").number(static_cast<int64_t>(figures.busy_us));
    }
    if (const auto known = facts.times.find(member.id); known != facts.times.end()) {
      write_times(json, "reads", known->second.reads);
      write_times(json, "writes", known->second.writes);
    }
    json.end_object();
  }
  json.end_array();
}

// Nodes count the copies that they hold, so this is exact while every slot has all its copies.
uint64_t protected_keys(const RingState& ring, const StatusFacts& facts) {
  uint64_t copies = 0, keys = 0;
  for (const protocol::TableRange& range : ring.ranges()) copies += range.chain.size() * slot_count(range);
  for (const auto& [member, load] : facts.loads) keys += load.protected_keys;
  return copies == 0 ? 0 : (keys * kSlotCount + copies / 2) / copies;
}

void write_chain(JsonWriter& json, std::string_view key, const RingState& ring, const std::vector<MemberId>& chain) {
  json.key(key).begin_array();
  for (const MemberId id : chain) json.text(name_of(ring, id));
  json.end_array();
}

void write_ranges(JsonWriter& json, const RingState& ring) {
  json.key("ranges").begin_array();
  for (const protocol::TableRange& range : ring.ranges()) {
    json.begin_object();
    json.key("first").number(range.first).key("last").number(range.last);
    json.key("epoch").number(static_cast<int64_t>(range.epoch));
    write_chain(json, "chain", ring, range.chain);
    json.key("next_epoch").number(static_cast<int64_t>(range.next_epoch));
    write_chain(json, "next_chain", ring, range.next_chain);
    write_chain(json, "goal", ring, range.goal);
    json.end_object();
  }
  json.end_array();
}

// A ring may have a range for each slot. With long names "ranges" has megabytes then.
void write_runs(JsonWriter& json, const RingState& ring) {
  const std::vector<MemberId> none;
  json.key("runs").begin_array();
  for (const protocol::TableRange& range : ring.ranges()) {
    const std::vector<MemberId>& intended = range.goal.empty() ? range.next_chain : range.goal;
    const std::vector<MemberId>& next = intended == range.chain ? none : intended;
    json.number(slot_count(range));
    for (const std::vector<MemberId>* chain : {&range.chain, &next}) {
      json.number(static_cast<int64_t>(chain->size()));
      for (const MemberId id : *chain) json.number(id);
    }
  }
  json.end_array();
}

std::string_view reshard_state(const RingState& ring, const StatusFacts& facts) {
  const bool settled =
      ring.ranges().empty() || (ring.target_revision() == ring.placement_revision() && ring.slots_left() == 0);
  if (settled) return "idle";
  if (ring.reshard().paused()) return "paused";
  return facts.moves.trouble.empty() ? "moving" : "waiting";
}

void write_reshard(JsonWriter& json, const RingState& ring, const StatusFacts& facts) {
  const uint32_t left = ring.slots_left();
  const uint32_t total = std::max(left, ring.slots_total());
  json.begin_object();
  json.key("state").text(reshard_state(ring, facts)).key("change").text(ring.reshard().change().text);
  json.key("slots_total").number(total).key("slots_left").number(left);
  json.key("copying").number(facts.moves.learning);
  json.key("keys_copied").number(static_cast<int64_t>(facts.copied.keys));
  json.key("bytes_copied").number(static_cast<int64_t>(facts.copied.bytes));
  json.key("running_ms").number(facts.change_ms).key("left_ms").number(time_left_ms(total, left, facts.moving_ms));
  json.key("trouble").text(facts.moves.trouble);
  if (const auto& last = facts.last_change) {
    json.key("last").begin_object().key("change").text(last->change).key("slots").number(last->slots);
    if (last->bytes) json.key("bytes_copied").number(static_cast<int64_t>(*last->bytes));
    json.key("took_ms").number(last->took / kMicrosPerMilli).end_object();
  }
  json.end_object();
}

void write_quarantine(JsonWriter& json, const StatusFacts& facts) {
  json.key("quarantine").begin_array();
  for (const protocol::CrashReport& report : facts.quarantined) {
    json.begin_object().key("command").text(report.command).key("digest").text(session::digest_text(report.digest));
    json.key("process").text(report.process).key("left_ms").number(report.left_ms).end_object();
  }
  json.end_array();
}

std::string ago(int64_t ms) { return ms < 0 ? "never heard" : concat("heard ", ms, " ms ago"); }

}  // namespace

void NodeAnswers::add(const protocol::NodeTimes& told) {
  const auto join = [](protocol::AnswerTimes& sum, const protocol::AnswerTimes& more) {
    sum.count += more.count;
    sum.sum_us += more.sum_us;
    sum.p99_us = std::max(sum.p99_us, more.p99_us);
  };
  join(reads, told.reads);
  join(writes, told.writes);
  for (size_t i = 0; i < std::min(told.buckets.size(), LatencyHistogram::kBuckets); ++i) {
    all.add((Micros{1} << i) - 1, told.buckets[i]);
  }
}

SlotCounts count_slots(const RingState& ring, const std::vector<int64_t>& lease_ms) {
  const auto has_lease = [&](MemberId id) {
    const auto at = std::lower_bound(ring.members().begin(), ring.members().end(), id,
                                     [](const Member& member, MemberId wanted) { return member.listed.id < wanted; });
    return at != ring.members().end() && at->listed.id == id &&
           lease_ms[static_cast<size_t>(at - ring.members().begin())] > 0;
  };
  const size_t full_chain = ring.copies();
  SlotCounts counts;
  for (const protocol::TableRange& range : ring.ranges()) {
    const uint32_t slots = slot_count(range);
    counts.assigned += slots;
    if (ring.lost(range)) {
      counts.lost += slots;
      continue;
    }
    if (std::none_of(basis(range).begin(), basis(range).end(), has_lease)) counts.standing += slots;
    if (range.next_epoch != 0) {
      counts.changing += slots;
    } else if (std::all_of(range.chain.begin(), range.chain.end(), has_lease)) {
      counts.served += slots;
    }
    if (range.chain.size() < full_chain) counts.short_of += slots;
  }
  return counts;
}

int64_t time_left_ms(uint32_t slots_total, uint32_t slots_left, int64_t moving_ms) {
  ASSERT(slots_left <= slots_total, "what is left is a part of all");
  if (slots_left == 0) return 0;
  const uint32_t done = slots_total - slots_left;
  return done == 0 ? -1 : moving_ms * slots_left / done;
}

std::string status_text(const RingState& ring, const StatusFacts& facts) {
  std::string out;
  const SlotCounts slots = count_slots(ring, facts.lease_ms);
  append_text(out, "cluster ", hex(ring.cluster_id()), " generation ", ring.generation(), ", table version ",
              ring.version(), ", copies ", ring.copies(), ring.stopped() ? ", stopped in order" : "", "\n");
  append_text(out, "slots: ", slots.assigned, " assigned, ", slots.served, " served, ", slots.changing, " changing, ",
              slots.short_of, " short of copies, ", slots.standing, " standing still, ", slots.lost, " lost\n");
  append_text(out, "locks: ", facts.lock_count, " held, last token ", facts.lock_token, "\n");
  append_text(out, "coordinators (leader ", facts.leader, ", term ", facts.term, "):\n");
  for (const CoordinatorStatus& coordinator : facts.coordinators) {
    append_text(out, "  ", coordinator.name, " ", coordinator.host, ":", coordinator.port, " ", coordinator.state,
                ", log ", coordinator.applied, ", ", ago(coordinator.last_heard_ms), "\n");
  }
  out.append("members:\n");
  auto shares = shares_of(ring);
  for (size_t i = 0; i < ring.members().size(); ++i) {
    const protocol::TableMember& member = ring.members()[i].listed;
    if (ring.members()[i].gone() && !ring.in_any_chain(member.id)) continue;
    const SlotShare share = shares[member.id];
    append_text(out, "  ", member.id, " ", member.name, " ", member.host, ":", member.port, " ",
                state_name(member.state), ", lease ", facts.lease_ms[i], " ms, heads ", share.heads, " of ",
                share.holds, " slots, weight ", member.weight, "\n");
  }
  out.append("routers:\n");
  for (const RouterStatus& router : facts.routers) {
    append_text(out, "  ", router.name, " ", router.host, ":", router.port, " table ", router.version, ", ",
                ago(router.last_heard_ms), "\n");
  }
  if (const std::string_view state = reshard_state(ring, facts); state != "idle") {
    append_text(out, "resharding: ", state, ring.reshard().change().text.empty() ? "" : ", ",
                ring.reshard().change().text, ", ", ring.slots_left(), " of ",
                std::max(ring.slots_left(), ring.slots_total()), " slots left, ", facts.moves.learning, " being copied",
                facts.moves.trouble.empty() ? "" : ", ", facts.moves.trouble, "\n");
  }
  append_text(out, "wire version: ", protocol::kWireVersion, "\n");
  for (const protocol::SharedSetting& setting : facts.settings) {
    append_text(out, "setting of all processes: ", setting.name, " ", printable(setting.value), "\n");
  }
  if (!facts.stop.text.empty()) append_text(out, facts.stop.text, "\n");
  if (facts.pause_ms > 0) append_text(out, "clients are paused for ", facts.pause_ms, " ms\n");
  out.append("changes under way:\n");
  for (const protocol::TableRange& range : ring.ranges()) {
    if (range.next_epoch == 0) continue;
    append_text(out, "  slots ", range.first, "-", range.last, ": ", joined(ring, range.chain), " (epoch ", range.epoch,
                ") to ", joined(ring, range.next_chain), " (epoch ", range.next_epoch, ")\n");
  }
  for (const StatusProblem& problem : find_problems(ring, facts)) {
    append_text(out, "problem: ", problem.what, ". ", problem.next, "\n");
  }
  return out;
}

std::string reshard_json(const RingState& ring, const StatusFacts& facts) {
  JsonWriter json;
  write_reshard(json, ring, facts);
  return std::move(json).take();
}

std::string status_json(const RingState& ring, const StatusFacts& facts, bool compact) {
  const SlotCounts slots = count_slots(ring, facts.lease_ms);
  JsonWriter json;
  json.begin_object();
  json.key("cluster_id").text(hex(ring.cluster_id())).key("generation").number(static_cast<int64_t>(ring.generation()));
  json.key("version").number(static_cast<int64_t>(ring.version())).key("leader").text(facts.leader);
  json.key("term").number(static_cast<int64_t>(facts.term)).key("copies").number(ring.copies());
  json.key("wire_version").number(protocol::kWireVersion);
  json.key("coordinators").begin_array();
  for (const CoordinatorStatus& coordinator : facts.coordinators) {
    json.begin_object();
    json.key("name").text(coordinator.name).key("host").text(coordinator.host).key("port").number(coordinator.port);
    json.key("state").text(coordinator.state).key("applied").number(static_cast<int64_t>(coordinator.applied));
    json.key("last_heard_ms").number(coordinator.last_heard_ms).key("voter").boolean(coordinator.voter);
    if (coordinator.clock_ahead_ms) json.key("clock_ahead_ms").number(*coordinator.clock_ahead_ms);
    json.end_object();
  }
  json.end_array();
  write_members(json, ring, facts);
  json.key("routers").begin_array();
  for (const RouterStatus& router : facts.routers) {
    json.begin_object();
    json.key("name").text(router.name).key("host").text(router.host).key("port").number(router.port);
    json.key("version").number(static_cast<int64_t>(router.version)).key("last_heard_ms").number(router.last_heard_ms);
    json.end_object();
  }
  json.end_array();
  json.key("slots").begin_object();
  json.key("assigned").number(slots.assigned).key("served").number(slots.served).key("changing").number(slots.changing);
  json.key("lost").number(slots.lost).key("standing").number(slots.standing).key("short").number(slots.short_of);
  json.end_object();
  write_figures(json.key("load").begin_object(), cluster_figures(ring, facts));
  json.end_object();
  write_hot_slots(json, ring, facts);
  compact ? write_runs(json, ring) : write_ranges(json, ring);
  json.key("reshard");
  write_reshard(json, ring, facts);
  json.key("locks").begin_object();
  json.key("count").number(static_cast<int64_t>(facts.lock_count));
  json.key("token").number(static_cast<int64_t>(facts.lock_token));
  json.key("waiters").number(static_cast<int64_t>(facts.lock_waiters));
  json.key("without_ttl").number(static_cast<int64_t>(facts.locks_without_ttl));
  json.key("protected_keys").number(static_cast<int64_t>(protected_keys(ring, facts)));
  json.end_object();
  json.key("settings").begin_array();
  for (const protocol::SharedSetting& setting : facts.settings) {
    json.begin_object().key("name").text(setting.name).key("value").text(setting.value).end_object();
  }
  json.end_array();
  const StopStatus& stop = facts.stop;
  json.key("stop").begin_object().key("state").text(stop.state).key("sealed").number(stop.sealed);
  json.key("saved").number(stop.saved).key("on_one_disk").number(stop.on_one_disk).key("missing").number(stop.missing);
  json.key("keys").number(static_cast<int64_t>(stop.keys)).key("bytes").number(static_cast<int64_t>(stop.bytes));
  json.key("text").text(stop.text).end_object();
  if (const LastLoss& loss = ring.last_loss(); loss.version != 0) {
    json.key("last_loss").begin_object().key("version").number(static_cast<int64_t>(loss.version));
    json.key("slots").number(loss.slots).key("last_member").number(loss.last_member).end_object();
  }
  json.key("pause_ms").number(facts.pause_ms);
  write_quarantine(json, facts);
  json.key("problems").begin_array();
  for (const StatusProblem& problem : find_problems(ring, facts)) {
    json.begin_object().key("kind").text(problem.kind).key("what").text(problem.what);
    json.key("next").text(problem.next).end_object();
  }
  json.end_array();
  json.end_object();
  return std::move(json).take();
}

}  // namespace chainring::coordinator
