// A ring of nodes with `join yes`, and the Scaler of its leader.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "coordinator/ring/scaler.h"
#include "tests/coordinator/ring/ring_fixture.h"

namespace chainring::coordinator {

// The nodes p-0, p-1 and p-2 run and hold all slots, and the count is 3.
struct ScalingFixture : RingFixture {
  ScalingFixture() : RingFixture(0) {
    for (const char* name : {"p-0", "p-1", "p-2"}) start(name);
    place({1, 2, 3});
    set_count("3");
  }

  // Starts a process, which replaces an earlier one of that name.
  MemberId start(const std::string& name, uint32_t workers = 1, bool joins = true) {
    if (running.contains(name)) stop(name);
    const MemberId id = add(name);
    running[name] = {id, workers, joins};
    beat(name);
    return id;
  }
  void start_with_workers(const std::string& node, uint32_t workers) {
    for (uint32_t number = 1; number <= workers; ++number) start(concat(node, '-', number), workers);
  }
  void stop(const std::string& name) {
    set_state(running.at(name).id, protocol::MemberState::absent);
    running.erase(name);
  }
  void beat(const std::string& name) {
    const Running& process = running.at(name);
    scaler.on_report(*ring.member(process.id), process.joins, process.workers);
    grant({process.id});
  }
  void pass(Micros time) {
    now += time;
    for (const auto& entry : running) beat(entry.first);
  }
  void set_count(const Result<std::string>& contents) { scaler.on_count(parse_node_count("F", contents), now); }
  void set_count(const char* text) { set_count(Result<std::string>(std::string(text))); }
  void request(ReshardVerb verb, const std::string& name = "", uint32_t value = 0) {
    ring.apply(ReshardEntry{verb, name, value});
  }
  // Another coordinator leads, which has read this count and has heard no node yet.
  void change_leader(const char* count) {
    scaler = Scaler({.has_count_file = true});
    inherit_leases(0);
    set_count(count);
  }

  // Plans and applies. Returns the steps, such as "+p-3 -p-4".
  std::string scale() {
    const std::optional<ScaleEntry> entry = scaler.plan(ring, leases, now);
    if (!entry) return "";
    ring.apply(*entry);
    std::string text;
    for (const ScaleEntry::Step& step : entry->steps) {
      const bool adds = step.verb == ReshardVerb::add || step.verb == ReshardVerb::add_workers;
      append_text(text, text.empty() ? "" : " ", adds ? '+' : '-', step.name);
    }
    return text;
  }
  // The same, but it also waits for as long as nodes are gathered.
  std::string scale_patiently(Micros patience = Scaler::kGatherForMax) {
    if (std::string steps = scale(); !steps.empty()) return steps;
    pass(patience);
    return scale();
  }
  void grow_to_five() {
    set_count("5");
    start("p-3");
    start("p-4");
    scale();
    finish_change();
  }
  // The target is the table in force, so the change is over.
  void finish_change() { ring.apply(TargetEntry{ring.placement_revision(), {{0, kSlotCount - 1, {1, 2, 3}}}}); }
  [[nodiscard]] bool is_placed(const std::string& name) const { return ring.members().newest(name)->placed; }
  [[nodiscard]] bool will_add(const std::string& name) const {
    return scaler.will_add(ring, *ring.members().newest(name));
  }

  struct Running {
    MemberId id = kNoMember;
    uint32_t workers = 1;
    bool joins = true;
  };
  std::map<std::string, Running> running;
  Scaler scaler{{.has_count_file = true}};
};

}  // namespace chainring::coordinator
