#include "router/operation/scan.h"

#include <bitset>
#include <utility>

#include "base/text.h"
#include "engine/generic/cursor.h"
#include "protocol/resp.h"

namespace chainring::router {
namespace {

using engine::Cursor;

constexpr std::string_view kMalformedScanReply = "ERR invalid reply to SCAN from a node";

uint64_t begin_of(uint32_t slot) { return Cursor{static_cast<Slot>(slot), 0}.pack(); }

// The first slot that was asked for and not answered for; nullopt when there is none.
std::optional<Slot> first_unanswered(const std::vector<protocol::SlotRange>& asked,
                                     const std::vector<protocol::SlotRange>& answered) {
  std::bitset<kSlotCount> seen;
  for (const protocol::SlotRange& range : answered) {
    for (uint32_t slot = range.first; slot <= std::min<uint32_t>(range.last, kSlotCount - 1); ++slot) seen.set(slot);
  }
  for (const protocol::SlotRange& range : asked) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (!seen[slot]) return static_cast<Slot>(slot);
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<ScanRequest> parse_scan(std::span<const std::string_view> args) {
  const std::optional<uint64_t> cursor = parse_uint(args[1]);
  if (!cursor) return std::nullopt;
  ScanRequest scan;
  scan.cursor = *cursor;
  for (size_t i = 2; i < args.size(); i += 2) {
    const bool is_count = equals_ignoring_case(args[i], "count");
    const bool known = is_count || equals_ignoring_case(args[i], "match") || equals_ignoring_case(args[i], "type");
    if (!known || i + 1 == args.size()) scan.well_formed = false;
    if (!is_count || !scan.well_formed) continue;
    const std::optional<int64_t> count = parse_int(args[i + 1]);
    if (!count || *count < 1) {
      scan.well_formed = false;
    } else {
      scan.count = static_cast<uint64_t>(*count);
      scan.count_at = i + 1;
    }
  }
  return scan;
}

Scan::Scan(Services& services, const session::ClientRequest& request, Micros deadline)
    : Operation(services, request, deadline),
      args_(request.args.begin(), request.args.end()),
      scan_(parse_scan(request.args)) {}

void Scan::start(Micros now) {
  if (!scan_) return answer_error("ERR invalid cursor");
  cursor_ = pass_.resume(scan_->cursor);
  continue_walk(now);
}

void Scan::continue_walk(Micros now) {
  if (cursor_ >= engine::kLockCursorsBegin) return submit_leg(0, kLockPlace, Leg::read, command(), now);
  cursor_ = pass_.advance(cursor_, services_.table.era());
  ask_heads(now);
}

// Calls the members that serve the slots from the cursor on, up to the first slot that is not served: only the head of
// the first run, or all heads.
void Scan::ask_heads(Micros now) {
  SlotsOfLanes slots_of;
  const uint32_t first = Cursor::unpack(cursor_).slot;
  const bool only_home = first == protocol::kHomeSlot && walks_only_home();
  uint32_t slot = first;
  Lane* before = nullptr;
  for (; slot < (only_home ? first + 1 : kSlotCount); ++slot) {
    Lane* const lane = services_.links.open_lane(static_cast<Place>(slot));
    if (lane == nullptr || (!wide_ && slot > first && lane != before)) break;
    std::vector<protocol::SlotRange>& slots = slots_of[lane];
    if (lane == before) {
      slots.back().last = static_cast<Slot>(slot);
    } else {
      slots.push_back({static_cast<Slot>(slot), static_cast<Slot>(slot)});
    }
    before = lane;
  }
  if (slots_of.empty() || !reserve_room(slots_of.size(), now)) return wait_for_head(now);
  retry_.stop();
  limit_ = begin_of(only_home ? kSlotCount : slot);
  count_reached_ = lacked_room_ = false;
  round_.clear();
  missing_ = slots_of.size();
  for (auto& [lane, slots] : slots_of) send_call(*lane, only_home ? kHomeCall : 0, std::move(slots), command());
}

// The slot at the cursor has no head at the moment. The client gets the elements found so far; without any progress it
// waits for a head.
void Scan::wait_for_head(Micros now) {
  if (moved_) return answer_with_found();
  retry_.schedule(now);
}

// The client's own command with the present cursor, and with what is left of its COUNT.
std::string Scan::command() const {
  std::vector<std::string_view> args(args_.begin(), args_.end());
  const std::string cursor = concat(cursor_);
  const std::string left = concat(scan_->count - std::min(count_, scan_->count - 1));
  args[1] = cursor;
  if (scan_->well_formed) {
    if (scan_->count_at == 0) {
      args.push_back("COUNT");
      args.push_back(left);
    } else {
      args[scan_->count_at] = left;
    }
  }
  return protocol::request_bytes(args);
}

std::optional<Scan::Found> Scan::parse_found(std::string_view reply) {
  // "*2\r\n$<n>\r\n<cursor>\r\n*<count>\r\n<elements>"
  const auto line = [&reply](char type) -> std::optional<std::string_view> {
    const size_t end = reply.find("\r\n");
    if (end == std::string_view::npos || reply.front() != type) return std::nullopt;
    const std::string_view text = reply.substr(1, end - 1);
    reply.remove_prefix(end + 2);
    return text;
  };
  if (line('*') != "2" || !line('$')) return std::nullopt;
  const size_t end = std::min(reply.find("\r\n"), reply.size());
  const std::optional<uint64_t> cursor = parse_uint(reply.substr(0, end));
  reply.remove_prefix(std::min(end + 2, reply.size()));
  const std::optional<std::string_view> count = line('*');
  const std::optional<uint64_t> elements = count ? parse_uint(*count) : std::nullopt;
  if (!cursor || !elements) return std::nullopt;
  return Found{*cursor, *elements, reply};
}

void Scan::call_answered(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) {
  if (!reply.answered.empty() && !take(call, reply, body)) return;
  lacked_room_ |= note_if_too_long(reply, body);
  if (reply.answered.empty()) limit_ = std::min(limit_, begin_of(call.slots.front().first));
  end_call(now);
}

// Returns false when the reply was an error, which has been passed on.
bool Scan::take(const SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body) {
  const std::optional<Found> found = parse_found(body);
  if (body.starts_with('-')) {
    answer(body);
    return false;
  }
  if (!found || (found->cursor != 0 && found->cursor <= cursor_)) {  // the walk must make progress
    answer_error(kMalformedScanReply);
    return false;
  }
  // The head skips a slot that it does not serve, so that slot has not been walked.
  if (const std::optional<Slot> gap = first_unanswered(call.slots, reply.answered)) {
    limit_ = std::min(limit_, begin_of(*gap));
  }
  if (found->cursor != 0 && found->cursor < begin_of(uint32_t{call.slots.back().last} + 1)) {
    count_reached_ = true;
    limit_ = std::min(limit_, found->cursor);
  }
  round_.append(found->elements);
  return true;
}

void Scan::call_lost(SlotsCall& call, Micros now) {
  limit_ = std::min(limit_, begin_of(call.slots.front().first));
  end_call(now);
}

void Scan::end_call(Micros now) {
  if (round_.size() > session::Window::kLightBytesMax) count_parts(elements_.size() + round_.size());
  if (--missing_ == 0) end_round(now);
}

void Scan::end_round(Micros now) {
  if (lacked_room_) {
    round_ = std::string();
    count_parts(elements_.size());
    return continue_walk(now);
  }
  if (limit_ <= cursor_) return wait_for_head(now);
  if (!keep_reached(round_)) return answer_error(kMalformedScanReply);
  const bool gap = wide_ && !count_reached_ && limit_ < engine::kLockCursorsBegin;
  cursor_ = pass_.advance(limit_, services_.table.era());
  moved_ = true;
  wide_ = true;
  if (count_reached_ || gap || count_ >= scan_->count) return answer_with_found();
  continue_walk(now);
}

// Keeps the elements of slots that all heads have walked. The slot at the limit belongs to one head: if part of it was
// walked, the elements that were returned are behind the cursor. Returns false when the elements are not bulk strings.
bool Scan::keep_reached(std::string_view elements) {
  const Cursor limit = Cursor::unpack(limit_);
  while (!elements.empty()) {
    const std::optional<std::string_view> element = protocol::take_reply(elements);
    if (!element || element->front() != '$') return false;
    const size_t text = element->find("\r\n") + 2;
    if (element->size() < text + 2) return false;  // null
    const std::string_view key = element->substr(text, element->size() - text - 2);
    const protocol::Placement& placement = services_.table.placement();
    Slot slot = placement.slot_of(key);
    if (placement.is_moving()) slot = std::min(slot, placement.other_slot_of(key));  // it was found in either
    if (slot < limit.slot || (slot == limit.slot && limit.position > 0)) {
      elements_ += *element;
      ++count_;
    }
  }
  return true;
}

void Scan::leg_ended(uint32_t, Ending ending, std::string_view reply, Micros) {
  if (ending != Ending::replied && moved_) return answer_with_found();
  if (ending != Ending::replied || reply.starts_with('-')) return answer(reply);
  const std::optional<Found> found = parse_found(reply);
  if (!found || (found->cursor != 0 && found->cursor <= cursor_)) return answer_error(kMalformedScanReply);
  elements_.append(found->elements);
  count_ += found->count;
  cursor_ = found->cursor;
  has_ended_ = cursor_ == 0;
  answer_with_found();
}

void Scan::try_again(Micros now) {
  if (retry_.due() != kNever) return continue_walk(now);
  // Some slots of a call may have moved to another head. Such a call may never be answered.
  std::vector<SlotsCall*> moved;
  for (SlotsCall& call : calls()) {
    if (call.lane != nullptr && !still_there(call)) moved.push_back(&call);
  }
  for (SlotsCall* const call : moved) {
    call->lane->forget(*call, true);
    call_lost(*call, now);
  }
}

bool Scan::still_there(const SlotsCall& call) const {
  for (const protocol::SlotRange& range : call.slots) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (services_.links.lane(static_cast<Place>(slot)) != call.lane) return false;
    }
  }
  return true;
}

void Scan::time_passed(Micros now) {
  if (now >= deadline_) return moved_ ? answer_with_found() : answer_error(protocol::errors::kClusterDown);
  continue_walk(now);
}

Micros Scan::next_attempt() const { return std::min(deadline_, retry_.due()); }

void Scan::answer_with_found() {
  std::string reply;
  protocol::ReplyWriter writer(reply, resp_);
  writer.array(2);
  writer.cursor(has_ended_ ? 0 : pass_.for_client(cursor_));
  writer.array(count_);
  writer.raw(elements_);
  answer(reply);
}

}  // namespace chainring::router
