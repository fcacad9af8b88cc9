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
      has_pages_(engine::has_pages(request.command->id)) {
  open_.set();
  if (request.command->id == CommandId::keys) names_.emplace(services.table.era());
  if (request.command->id == CommandId::dbsize) counted_ = 0;
  if (request.command->id == CommandId::keys || counted_) pass_.emplace(services.table.era());
}

void Fanout::start(Micros now) {
  timeout_ = deadline_ - now;
  submit_leg(0, kLockPlace, Leg::read, bytes_, now);
  ask(now);
}

// Sends one call to each linked head, for its open slots that no call has asked for yet. A head finishes the
// slots that have begun before it gets others.
void Fanout::ask(Micros now) {
  if (names_ && !reserve_room(count_heads(), now)) return retry_.schedule(now);
  SlotsOfLanes slots_of;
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
      protocol::append_run(slots_of[lane], one);
    }
    asked_.set(slot);
  }
  const std::optional<uint64_t> first_page = has_pages_ ? std::optional<uint64_t>(0) : std::nullopt;
  for (auto& [lane, slots] : slots_of) send_call(*lane, 0, std::move(slots), bytes_, first_page);
  asked_ == open_ ? retry_.stop() : retry_.schedule(now);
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

void Fanout::put_back(const SlotsCall& call) {
  for_each_slot(call.slots, [this](Slot slot) { asked_.reset(slot); });
}

// Returns how many slots the call has settled.
uint32_t Fanout::settle(const SlotsCall& call, const protocol::SlotsReply& reply) {
  SlotSet answered;
  for_each_slot(reply.answered, [&](Slot slot) { answered.set(slot); });
  SlotSet called;
  for_each_slot(call.slots, [&](Slot slot) { called.set(slot); });
  answered &= called;  // a head answers only for the slots that it was asked for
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
  take(reply, 1);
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
  if (!fits || (open_.none() && !locks_open_)) return answer(*offer(merge_.take()));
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
