#include "router/route/route.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/slot.h"

namespace chainring::router {
namespace {

using protocol::CommandSpec;
using protocol::Routing;
using Args = std::span<const std::string_view>;

// A command without keys that still runs at a node: any slot would do, so it is always the same one.
constexpr Place kKeylessPlace = 0;

void send_to(Place place, Plan& plan) {
  plan.kind = Plan::Kind::one_place;
  plan.place = place;
}

void refuse(std::string why, Plan& plan) {
  plan.kind = Plan::Kind::refused;
  plan.refusal = std::move(why);
}

// Fills plan.keys in the request's order. Returns whether all keys are in one place.
bool place_keys(const CommandSpec& command, Args args, const Placing& placing, Plan& plan) {
  plan.positions.clear();
  plan.keys.clear();
  protocol::key_positions(command, args, plan.positions);
  plan.keys.reserve(plan.positions.size());
  bool together = true;
  for (const size_t position : plan.positions) {
    const Place place = placing.place_of(args[position]);
    together = together && (plan.keys.empty() || plan.keys.front().place == place);
    plan.keys.push_back({place, static_cast<uint32_t>(plan.keys.size()), static_cast<uint32_t>(position)});
  }
  return together;
}

// The leader would refuse them as well, but then other legs of the command may already have been executed.
bool too_many_locks(const Plan& plan) {
  if (plan.keys.size() <= protocol::kLockKeysMax) return false;
  const auto locks =
      std::count_if(plan.keys.begin(), plan.keys.end(), [](const Plan::Key& key) { return key.place == kLockPlace; });
  return static_cast<size_t>(locks) > protocol::kLockKeysMax;
}

// Whether the pattern of a SORT may lead to keys of other slots: not when its tag stands before the star, where the
// elements' text comes.
bool leads_elsewhere(std::string_view pattern, const Placing& placing, Place place) {
  const size_t open = pattern.find('{');
  const size_t close = open == std::string_view::npos ? open : pattern.find('}', open);
  const bool tagged = close != std::string_view::npos && close > open + 1 && close < pattern.find('*');
  return !tagged || placing.place_of(pattern) != place;
}

// Comparing a million keys would take a large part of a lease [short-turns].
void sort_by_place(std::vector<Plan::Key>& keys) {
  if (keys.size() < kPlaceCount / 16) {
    std::ranges::sort(keys, {}, [](const Plan::Key& key) { return uint64_t{key.place} << 32 | key.order; });
    return;
  }
  std::vector<uint32_t> next(kPlaceCount + 1);
  for (const Plan::Key& key : keys) ++next[key.place + 1];
  std::partial_sum(next.begin(), next.end(), next.begin());
  for (const Plan::Key& key : std::vector(keys)) keys[next[key.place]++] = key;
}

void route_by_keys(const CommandSpec& command, Args args, const Placing& placing, Plan& plan) {
  const bool together = place_keys(command, args, placing, plan);
  if (too_many_locks(plan)) return refuse(protocol::too_many_lock_keys(), plan);
  const auto is_lock = [](const Plan::Key& key) { return key.place == kLockPlace; };
  if (!together && protocol::runs_script(command) && std::any_of(plan.keys.begin(), plan.keys.end(), is_lock)) {
    return send_to(kLockPlace, plan);
  }
  if (together) {
    send_to(plan.keys.empty() ? kKeylessPlace : plan.keys.front().place, plan);
    const std::vector<std::string_view> patterns = protocol::key_patterns(command, args);
    const bool spans = is_slot(plan.place) && std::any_of(patterns.begin(), patterns.end(), [&](auto pattern) {
                         return leads_elsewhere(pattern, placing, plan.place);
                       });
    if (spans) plan.kind = Plan::Kind::spans;
    return;
  }
  if (command.routing == Routing::slot && command.id != protocol::CommandId::watch) {
    plan.kind = Plan::Kind::spans;
    plan.place = std::find_if_not(plan.keys.begin(), plan.keys.end(), is_lock)->place;
    return;
  }
  const size_t rest = args.size() - static_cast<size_t>(command.first_key);
  if (rest % static_cast<size_t>(command.step) != 0) {  // MSET with a key that has no value
    return refuse(protocol::errors::wrong_arity(command.name), plan);
  }
  sort_by_place(plan.keys);
  plan.kind = Plan::Kind::split;
}

// A message goes to the head of the slot that its channel's name has, so that those of one channel keep their order.
// With a home, it keeps its order with the keys there too [messages-in-line].
void route_to_channel(const CommandSpec& command, Args args, const Placing& placing, Plan& plan) {
  plan.keys.clear();
  if (!protocol::publishes(command)) return send_to(kKeylessPlace, plan);
  const Place place = placing.placement.has_home() ? protocol::kHomeSlot : protocol::slot_of(args[1]);
  plan.keys.push_back({place, 0, 1});
  send_to(place, plan);
}

// RING EXPORT names its slot, and so does a protocol::Question that is routed again under new placement rules.
void route_to_slot(std::string_view number, Plan& plan) {
  const std::optional<uint64_t> slot = parse_uint(number);
  if (!slot || *slot >= kSlotCount) return refuse("ERR Invalid or out of range slot", plan);
  send_to(static_cast<Place>(*slot), plan);
  plan.keys.assign(1, {plan.place, 0, 2});
}

}  // namespace

std::vector<Place> Plan::places() const {
  if (kind == Kind::one_place) return {place};
  std::vector<Place> all;
  if (kind == Kind::split || kind == Kind::spans)
    for_each_place(*this, [&](std::span<const Key> run) { all.push_back(run.front().place); });
  return all;
}

void route(const CommandSpec& command, Args args, const Placing& placing, Plan& plan) {
  if (command.id == protocol::CommandId::ring_export) return route_to_slot(args[2], plan);
  switch (command.routing) {
    case Routing::slot:
    case Routing::split_sum:
    case Routing::split_values:
    case Routing::split_ok:
      return route_by_keys(command, args, placing, plan);
    case Routing::all_slots:
      plan.kind = Plan::Kind::all_slots;
      return;
    case Routing::scan:
      plan.kind = Plan::Kind::scan;
      return;
    case Routing::channel:
      return route_to_channel(command, args, placing, plan);
    case Routing::coordinator:
      return send_to(command.has(protocol::kLockCommand) ? kLockPlace : kRingPlace, plan);
    case Routing::session:
      break;
  }
  if (command.has(protocol::kAllNodes)) {
    plan.kind = Plan::Kind::info;
    return;
  }
  refuse(protocol::errors::unknown_command(args[0], args.data() + 1, args.size() - 1), plan);
}

}  // namespace chainring::router
