#include "router/operation/fanout.h"

#include <set>
#include <utility>

#include "base/check.h"
#include "base/shared_bytes.h"
#include "base/text.h"
#include "protocol/wire/runs.h"
#include "router/operation/gathering_limit.h"

namespace chainring::router {
namespace {

using protocol::CommandId;

WideMerge::Kind merge_of(CommandId command) {
  switch (command) {
    case CommandId::dbsize:
      return WideMerge::Kind::sum;
    case CommandId::keys:
      return WideMerge::Kind::concat;
    case CommandId::script_kill:
    case CommandId::function_kill:
      return WideMerge::Kind::any;
    default:
      break;
  }
  ASSERT(command == CommandId::randomkey, "no other command reads all slots");
  return WideMerge::Kind::choice;
}

template <class Visit>
void for_each_slot(const std::vector<protocol::SlotRange>& ranges, Visit&& visit) {
  for (const protocol::SlotRange& range : ranges) {
    const uint32_t last = std::min<uint32_t>(range.last, kSlotCount - 1);
    for (uint32_t slot = range.first; slot <= last; ++slot) visit(static_cast<Slot>(slot));
  }
}

}  // namespace

Fanout::Fanout(Services& services, const session::ClientRequest& request, Micros deadline)
    : Operation(services, request, deadline),
      bytes_(request.bytes),
      merge_(merge_of(request.command->id), request.resp, gathered_bytes_max(services)),
      walks_keys_(merge_of(request.command->id) != WideMerge::Kind::any),
      has_pages_(engine::has_pages(request.command->id)) {
  open_.set();
  if (request.command->id == CommandId::keys) names_.emplace(services.table.era());
  if (request.command->id == CommandId::dbsize) counted_ = 0;
  // The lock keyspace has the chance of one slot, and asking it takes a round of all coordinators.
  if (request.command->id == CommandId::randomkey) spares_locks_ = services.random.below(kSlotCount) != 0;
  if (request.command->id == CommandId::keys || counted_) pass_.emplace(services.table.era());
}

void Fanout::start(Micros now) {
  timeout_ = deadline_ - now;
  if (!spares_locks_) submit_leg(0, kLockPlace, Leg::read, bytes_, now);
  ask(now);
}

// Sends one call to each linked head, for its open slots that no call has asked for yet. A head finishes the
// slots that have begun before it gets others.
void Fanout::ask(Micros now) {
  const bool only_home = walks_keys_ && open_.all() && asked_.none() && walks_only_home();
  if (names_ && !reserve_room(only_home ? 1 : count_heads(), now)) return retry_.schedule(now);
  if (only_home) return ask_home(now);
  SlotsOfLanes of_lanes;
  std::set<const Lane*> paging;
  for (const auto& [slot, page] : pages_) paging.insert(services_.links.lane(slot));
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (!open_[slot] || asked_[slot]) continue;
    Lane* const lane = services_.links.open_lane(static_cast<Place>(slot));
    if (lane == nullptr) continue;
    const protocol::SlotRange one{static_cast<Slot>(slot), static_cast<Slot>(slot)};
    if (const auto begun = pages_.find(one.first); begun != pages_.end()) {
      send_call(*lane, 0, {one}, bytes_, begun->second);
    } else if (paging.contains(lane)) {
      continue;
    } else {
      protocol::append_run(of_lanes[lane], one);
    }
    asked_.set(slot);
  }
  const std::optional<uint64_t> first_page = has_pages_ ? std::optional<uint64_t>(0) : std::nullopt;
  for (auto& [lane, slots] : of_lanes) send_call(*lane, 0, std::move(slots), bytes_, first_page);
  asked_ == open_ ? retry_.stop() : retry_.schedule(now);
}

void Fanout::ask_home(Micros now) {
  Lane* const lane = services_.links.open_lane(protocol::kHomeSlot);
  if (lane == nullptr) return retry_.schedule(now);
  const auto page = has_pages_ ? std::optional(pages_[protocol::kHomeSlot]) : std::nullopt;
  send_call(*lane, kHomeCall, {{protocol::kHomeSlot, protocol::kHomeSlot}}, bytes_, page);
  asked_.set();
  retry_.stop();
}

// Those that have open slots.
size_t Fanout::count_heads() const {
  std::set<const Lane*> heads;
  const Lane* before = nullptr;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    const Lane* const lane = open_[slot] ? services_.links.lane(static_cast<Place>(slot)) : before;
    if (std::exchange(before, lane) != lane) heads.insert(lane);
  }
  return heads.size();
}

// In a call of the home, that slot stands for all.
Fanout::SlotSet Fanout::slots_of(const SlotsCall& call, const std::vector<protocol::SlotRange>& ranges) {
  SlotSet slots;
  for_each_slot(ranges, [&](Slot slot) { slots.set(slot); });
  if (call.tag == kHomeCall && slots[protocol::kHomeSlot]) slots.set();
  return slots;
}

// Returns how many slots the call has settled.
uint32_t Fanout::settle(const SlotsCall& call, const protocol::SlotsReply& reply) {
  // A head answers only for the slots that it was asked for.
  const SlotSet answered = slots_of(call, reply.answered) & slots_of(call, call.slots);
  open_ &= ~answered;
  std::erase_if(pages_, [&](const auto& begun) { return answered[begun.first]; });
  return static_cast<uint32_t>(answered.count());
}

void Fanout::call_answered(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) {
  put_back(call);
  if (note_if_too_long(reply, body)) return retry_.retry_now(now);
  const bool may_be_page =
      has_pages_ && !reply.answered.empty() && protocol::contains(call.slots, reply.answered[0].first);
  const std::optional<uint64_t> page = may_be_page ? engine::take_next_page(body) : std::nullopt;
  if (page) {
    pages_[reply.answered[0].first] = *page;
    wait_until(now + timeout_);
  }
  const uint32_t settled = page ? 1 : settle(call, reply);
  if (settled > 0) {
    take_from_slots(body, settled);
    if (!answered() && open_.none() && std::exchange(spares_locks_, false))
      submit_leg(0, kLockPlace, Leg::read, bytes_, now);
    // A node answers for as many slots as it can in one turn [short-turns], so the rest is asked for at once.
    if (!answered() && asked_ != open_) return retry_.retry_now(now);
  }
  if (!answered() && asked_ != open_ && retry_.due() == kNever) retry_.schedule(now);
}

void Fanout::call_lost(SlotsCall& call, Micros now) {
  put_back(call);
  if (retry_.due() == kNever) retry_.schedule(now);
}

void Fanout::leg_ended(uint32_t, Ending ending, std::string_view reply, Micros) {
  if (ending != Ending::replied) return answer(reply);
  locks_open_ = false;
  if (names_) lock_names_ = reply;
  take(reply, INT32_MAX);  // RANDOMKEY has drawn the locks, or found no other key
}

// KEYS returns the keys of all passes, and DBSIZE counts those of the last one [walks-after-setback].
void Fanout::take_from_slots(std::string_view reply, uint32_t slots) {
  const bool repeats = open_.none() && pass_ && pass_->repeats(services_.table.era());
  if (repeats) open_.set();
  if (names_ && names_->begins_again(services_.table.era())) {
    merge_.clear();
    if (!locks_open_) static_cast<void>(merge_.add(lock_names_, 1, services_.random));  // it has fitted before
  }
  if (names_) reply = names_->filter(reply);
  std::string_view rest = reply;
  const auto count = counted_ ? protocol::take_number(':', rest) : std::nullopt;
  if (!count || *count < 0) return take(reply, slots);
  counted_ = repeats ? 0 : *counted_ + static_cast<uint64_t>(*count);
  if (open_.none()) take(concat(':', *counted_, "\r\n"), slots);
}

void Fanout::take(std::string_view reply, uint32_t weight) {
  const bool fits = merge_.add(reply, weight, services_.random);
  const bool needs_locks = locks_open_ && !(spares_locks_ && merge_.has_choice());
  if (!fits || (open_.none() && !needs_locks)) return answer(*offer(merge_.take()));
  count_parts(merge_.kept_bytes());
}

void Fanout::abandon_moved_calls() {
  for (SlotsCall& call : calls()) {
    if (call.lane == nullptr) continue;
    bool moved = false;
    for_each_slot(call.slots, [&](Slot slot) { moved = moved || services_.links.lane(slot) != call.lane; });
    if (!moved) continue;
    call.lane->forget(call, true);
    put_back(call);
  }
}

void Fanout::try_again(Micros now) {
  abandon_moved_calls();
  retry_.stop();
  ask(now);
}

void Fanout::time_passed(Micros now) {
  if (now >= deadline_) return answer_error(protocol::errors::kClusterDown);
  ask(now);
}

}  // namespace chainring::router
