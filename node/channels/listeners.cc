#include "node/channels/listeners.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/world/divided_transport.h"
#include "node/channels/listener_shares.h"
#include "protocol/channels/listened.h"
#include "protocol/channels/pattern_index.h"

namespace chainring::node {

void Listeners::set(Incarnation id, List& list, const protocol::Listeners::Name& name) {
  protocol::Listened* const listened = names(name.kind).find(name.name);
  const protocol::Holder* const before = listened == nullptr ? nullptr : listened->holder(id);
  size_t& count = list.counts[static_cast<size_t>(name.kind)];
  if (before != nullptr && before->value >> 32 == list.generation) --count;
  if (name.clients != 0) {
    table_.set(name.kind, name.name, {id, uint64_t{list.generation} << 32 | name.clients});
    ++count;
  } else if (before != nullptr) {
    table_.remove(*listened, id);
  }
}

void Listeners::set_events(Incarnation id, uint32_t events) {
  if (events == 0) {
    events_.erase(id);
  } else {
    events_[id] = events;
  }
  all_events_ = 0;
  for (const auto& [process, wanted] : events_) all_events_ |= wanted;
}

void Listeners::set_sender_bytes(List& list, uint64_t bytes) {
  if (list.is_in_this_process) bytes_in_this_process_ += bytes - list.sender_bytes;
  list.sender_bytes = bytes;
}

bool Listeners::update(Incarnation id, ConnId link, const protocol::Listeners& told, Micros now) {
  Process& from = process(id, now);
  List& list = from.list;
  const bool is_of_list = told.whole || list.parts_link == link;
  if (told.version < list.version || (told.goes_on && !is_of_list)) return false;
  if (told.whole || list.generation == 0) {
    list.generation = ++last_generation_;
    list.valid_from = std::min(list.valid_from, list.generation);
    list.counts = {};
    set_sender_bytes(list, 0);
    list.is_in_this_process = link == kNoConn || link >= DividedTransport::kFirstMemoryLink;
  }
  list.version = told.version;
  list.parts_link = told.goes_on ? std::optional(link) : std::nullopt;
  set_sender_bytes(list, told.sender_bytes);
  for (const protocol::Listeners::Name& name : told.names) {
    if (static_cast<size_t>(name.kind) < protocol::kChannelKinds) set(id, list, name);
  }
  if (told.goes_on) return true;
  if (std::exchange(list.valid_from, list.generation) != list.generation) sweep_again();
  if (!from.is_linked() || from.link != link) from = {.link = link, .list = list};
  from.version = std::max<uint64_t>(told.version, 1);
  from.known_at = now;
  set_events(id, told.events);
  return true;
}

void Listeners::link_closed(ConnId link, Micros now) {
  for (auto& [id, one] : processes_) {
    if (one.is_linked() && one.link == link) one.unlinked_at = now;
    if (one.list.parts_link == link) one.list.parts_link.reset();
  }
}

// The parts that have come of a new list stay.
void Listeners::forget_unlinked(Micros by) {
  size_t forgotten = 0;
  for (auto& [id, one] : processes_) {
    if (one.unlinked_at > by) continue;
    const uint32_t valid_from = one.list.valid_from;
    one.list.valid_from = one.list.generation;
    if (!one.list.parts_link) {
      set_sender_bytes(one.list, 0);
      one.list = {};
      ++forgotten;
    }
    if (one.list.valid_from != valid_from) sweep_again();
    if (std::exchange(one.version, 0) == 0) continue;
    one.known_at = one.unlinked_at;
    set_events(id, 0);
  }
  const auto since = [](const auto& one) { return one.second.list.parts_link ? kNever : one.second.unlinked_at; };
  for (; forgotten > kForgottenProcessesMax; --forgotten)
    processes_.erase(std::ranges::min_element(processes_, {}, since));
}

void Listeners::sweep_again() {
  sweeps_again_ = is_sweeping();
  if (!sweeps_again_) swept_ = {};
}

void Listeners::sweep() {
  std::vector<std::pair<protocol::Listened*, Incarnation>> outdated;
  table_.walk(swept_, kSweptBytesPerTurn, [&](protocol::Listened& listened) {
    for (const protocol::Holder& holder : listened.holders()) {
      if (process_of(holder) == nullptr) outdated.emplace_back(&listened, holder.id);
    }
  });
  for (const auto& [listened, id] : outdated) table_.remove(*listened, id);
  if (!is_sweeping() && std::exchange(sweeps_again_, false)) swept_ = {};
}

const Listeners::Process* Listeners::process_of(const protocol::Holder& holder) const {
  const auto at = processes_.find(holder.id);
  return at != processes_.end() && holder.value >> 32 >= at->second.list.valid_from ? &at->second : nullptr;
}

// One part of the room is left for a process that has no subscriptions yet.
protocol::ListenerRoom Listeners::room(const ListenerShares& shares) const {
  std::vector<uint64_t> sizes;
  for (const auto& [id, one] : processes_) {
    if (one.list.sender_bytes != 0) sizes.push_back(one.list.sender_bytes);
  }
  const auto part_of = [&](uint64_t share) { return (share - std::min(share, bytes())) / (sizes.size() + 1); };
  protocol::ListenerRoom room{part_of(shares.any), part_of(shares.small)};
  if (is_overfull(shares)) room.kept_max = fair_limit(std::move(sizes), shares.most / 2);
  return room;
}

std::vector<ConnId> Listeners::links() const {
  std::vector<ConnId> links;
  for (const auto& [id, one] : processes_) {
    if (one.is_linked() && one.link != kNoConn) links.push_back(one.link);
  }
  return links;
}

bool Listeners::any_unlinked() const {
  return std::ranges::any_of(processes_,
                             [](const auto& one) { return !one.second.is_linked() && one.second.version != 0; });
}

int64_t Listeners::linked_clients(const protocol::Listened& listened) const {
  int64_t clients = 0;
  for (const protocol::Holder& holder : listened.holders()) {
    const Process* const one = process_of(holder);
    if (one != nullptr && one->is_linked()) clients += static_cast<uint32_t>(holder.value);
  }
  return clients;
}

// A process without a version has sent only parts of its list. It hears of the gap after the last one.
void Listeners::add_holders(const protocol::Listened& listened, Audience& audience) const {
  for (const protocol::Holder& holder : listened.holders()) {
    const Process* const one = process_of(holder);
    if (one == nullptr || one->version == 0) continue;
    if (one->is_linked()) audience.clients += static_cast<uint32_t>(holder.value);
    audience.processes.insert(holder.id);
  }
}

void Listeners::add_patterns(std::string_view channel, Audience& audience) {
  constexpr uint64_t kTurnStepsMax = 2 * protocol::kMatchStepsMax;
  const uint64_t steps_max = std::min(protocol::kMatchStepsMax, kTurnStepsMax - std::min(kTurnStepsMax, steps_));
  const protocol::PatternMatches patterns = table_.match(channel, {steps_max});
  audience.steps = patterns.steps;
  steps_ += patterns.steps;
  for (const protocol::Listened* const pattern : patterns.matching) add_holders(*pattern, audience);
  if (!patterns.has_undecided) return;
  for (const auto& [id, one] : processes_) {
    if (one.version != 0 && one.list.may_have(Kind::pattern)) audience.processes.insert(id);
  }
}

Listeners::Audience Listeners::audience(Kind kind, std::string_view channel, Micros now) {
  if (std::exchange(published_at_, now) != now) steps_ = 0;
  Audience audience;
  if (const protocol::Listened* const named = names(kind).find(channel)) add_holders(*named, audience);
  if (kind == Kind::channel && !names(Kind::pattern).empty()) add_patterns(channel, audience);
  return audience;
}

std::set<ConnId> Listeners::by_prefix(std::optional<std::string_view> key) const {
  std::set<ConnId> links;
  if (!key) {
    for (const auto& [id, one] : processes_) {
      if (one.is_linked() && one.list.may_have(Kind::prefix)) links.insert(one.link);
    }
    return links;
  }
  names(Kind::prefix).for_each_prefix_of(*key, [&](const protocol::Listened& prefix) {
    for (const protocol::Holder& holder : prefix.holders()) {
      if (const Process* const one = process_of(holder); one != nullptr && one->is_linked()) links.insert(one->link);
    }
  });
  return links;
}

}  // namespace chainring::node
