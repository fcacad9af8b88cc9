#include "router/operation/operation.h"

#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "protocol/resp.h"
#include "session/client/connections.h"
#include "session/client/turn_line.h"
#include "session/users/judge.h"

namespace chainring::router {
namespace {

// A long request is not worth comparing, so it gets a name of its own.
std::string shared_name_of(const session::ClientRequest& request) {
  constexpr size_t kComparedBytesMax = 256;
  return request.bytes.size() <= kComparedBytesMax ? std::string(request.bytes) : concat(request.ticket.client);
}

}  // namespace

Operation::Operation(Services& services, const session::ClientRequest& request, Micros deadline, Reach reach)
    : wide(reach != Reach::some_places),
      reaches_cluster(reach == Reach::cluster),
      services_(services),
      ticket_(request.ticket),
      db_(request.db),
      resp_(request.resp),
      deadline_(deadline),
      alone_(request.alone),
      tracks_(request.tracks),
      own_client_(request.names_client ? request.ticket.client : 0) {
  // Split commands are frequent, and copying their keys is much cheaper than hashing them.
  const bool is_shared =
      reaches_cluster && request.command != nullptr && session::TurnLine::is_shared(*request.command);
  if (reach == Reach::many_keys || is_shared || (!wide && request.bytes.size() <= kUnsharedBytesMax)) {
    kept_request_.assign(request.bytes);
  } else {
    digest_ = Activity::request();
  }
  if (is_shared) {
    // Only clients with the same rights share a reply [requests-state-revision].
    const session::Client* const client = services.clients.connections().find(ticket_.client);
    shared_as =
        concat(int{db_}, ' ', flags(false), ' ', own_client_, ' ', services.clients.users().list().revision, ' ',
               client == nullptr ? std::string_view() : client->login.name(), ' ', shared_name_of(request));
  }
}

Operation::~Operation() {
  forget_calls();
  release_memory();
}

void Operation::release_memory() {
  count_parts(0);
  services_.clients.reply_room().release(ticket_.client, grant_);
}

bool Operation::note_if_too_long(const protocol::SlotsReply& reply, std::string_view body) {
  const auto bytes = reply.answered.empty() ? protocol::take_number(':', body) : std::nullopt;
  if (!bytes || *bytes < 0) return false;
  call_room_ = std::max(call_room_, session::ReplyRoom::needed_for(static_cast<size_t>(*bytes)));
  return true;
}

bool Operation::reserve_room(size_t calls, Micros now) {
  if (!services_.dispatcher.states_room()) return true;
  constexpr uint32_t kUnreserved = session::ReplyRoom::unreserved(true).room;
  if (call_room_ == protocol::kAnyRoom) call_room_ = kUnreserved;
  session::ReplyRoom& room = services_.clients.reply_room();
  room.release(ticket_.client, grant_);
  if (call_room_ == kUnreserved || room.reserve(ticket_, calls * call_room_, session::ReplyRoom::For::part, grant_))
    return true;
  wait_until(now + services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli);
  return false;
}

void Operation::count_parts(size_t bytes) {
  if (bytes != part_bytes_)
    services_.clients.connections().count_parts(ticket_.client, std::exchange(part_bytes_, bytes), bytes);
}

void Operation::forget_calls() {
  for (SlotsCall& call : calls_) {
    if (call.lane != nullptr) call.lane->forget(call, true);
  }
}

void Operation::end_leg(uint32_t leg, Ending ending, std::string_view reply, Micros now) {
  ASSERT(open_legs_ > 0, "each leg ends once");
  --open_legs_;
  const Activity activity(*this);
  if (!answered_) leg_ended(leg, ending, reply, now);
}

void Operation::answer(std::string_view reply) {
  ASSERT(!answered_, "an operation is answered once");
  answered_ = true;
  forget_calls();
  release_memory();
  reply_to(ticket_, reply);
  for (const session::Ticket sharer : sharers) {
    const std::string refusal = services_.clients.judge().refusal_now(sharer, {kept_request_.view()});
    refusal.empty() ? reply_to(sharer, reply) : reply_to(sharer, protocol::error_reply(refusal));
  }
}

void Operation::reply_to(session::Ticket ticket, std::string_view reply) {
  services_.order.note_reply(ticket.client, reply);
  services_.clients.complete(ticket, reply);
  if (wide) services_.clients.release(ticket.client, session::HoldReason::execution);
}

void Operation::detach(std::string_view reply) {
  release_memory();
  reply_to(ticket_, reply);
  ticket_ = {};
}

uint16_t Operation::flags(bool write) const {
  return protocol::request_flags(resp_, write) | (tracks_ ? protocol::kRequestTracks : 0);
}

void Operation::submit_leg(uint32_t leg, Place place, Leg kind, std::string_view bytes, Micros now) {
  uint16_t leg_flags = flags(kind == Leg::write);
  if (kind == Leg::read_anywhere) leg_flags |= protocol::kRequestAnyMember;
  submit_leg(leg, place, leg_flags, bytes, now);
}

void Operation::submit_leg(uint32_t leg, Place place, uint16_t leg_flags, std::string_view bytes, Micros now,
                           uint64_t client) {
  ++open_legs_;
  services_.dispatcher.submit({place, db_, leg_flags, bytes, Recipient{ticket_, this, leg}, deadline_, alone_,
                               client == 0 ? own_client_ : client, rank_},
                              now);
}

bool Operation::walks_only_home() const {
  return services_.table.placement().keeps_one_slot() &&
         services_.links.transport().version().current() >= kGrowthVersion;
}

void Operation::send_call(Lane& lane, uint32_t tag, std::vector<protocol::SlotRange> slots, std::string_view bytes,
                          std::optional<uint64_t> page) {
  if (refusal_.empty()) refusal_ = services_.clients.judge().refusal_now(ticket_, {bytes});
  if (refusal_.empty()) send_own_call(lane, tag, std::move(slots), bytes, page);
}

void Operation::send_own_call(Lane& lane, uint32_t tag, std::vector<protocol::SlotRange> slots, std::string_view bytes,
                              std::optional<uint64_t> page) {
  auto call = std::find_if(calls_.begin(), calls_.end(), [](const SlotsCall& one) { return one.lane == nullptr; });
  if (call == calls_.end()) {
    calls_.emplace_back();
    call = std::prev(calls_.end());
  }
  call->owner = this;
  call->tag = tag;
  call->slots = std::move(slots);
  protocol::SlotsRequest header;
  header.db = db_;
  header.flags = flags(false);
  header.slots = call->slots;
  header.era = services_.table.era();
  if (header.era != 0) header.flags |= protocol::SlotsRequest::kHasEra;
  if (tag == kHomeCall) header.flags |= protocol::kOnlySlot;
  if (page) header.flags |= protocol::SlotsRequest::kHasPage;
  header.page = page.value_or(0);
  header.room = call->room = call_room_;
  if (header.room != protocol::kAnyRoom) header.flags |= protocol::SlotsRequest::kHasRoom;
  header.users_revision = services_.clients.users().list().revision;
  lane.send(*call, protocol::FrameType::slots_request, header, bytes);
}

void Operations::add(std::unique_ptr<Operation> operation, bool gets_ticks) {
  List& list = gets_ticks ? wide_ : splits_;
  operation->gets_ticks = gets_ticks;
  operation->index = list.size();
  list.push_back(std::move(operation));
}

std::unique_ptr<Operation> Operations::remove(Operation& operation) {
  List& list = operation.gets_ticks ? wide_ : splits_;
  list.back()->index = operation.index;
  std::swap(list[operation.index], list.back());
  std::unique_ptr<Operation> removed = std::move(list.back());
  list.pop_back();
  return removed;
}

void Operations::begin(std::unique_ptr<Operation> operation, bool held) {
  if (!operation->shared_as.empty()) return share(std::move(operation), held);
  if (operation->reaches_cluster) ++cluster_wide_;
  start(std::move(operation), held);
}

// [reports-shared]
void Operations::share(std::unique_ptr<Operation> operation, bool held) {
  const session::ClientId client = operation->ticket().client;
  if (!held) services_.clients.hold(client, session::HoldReason::execution);
  if (shared_.join(*operation)) return;
  ++cluster_wide_;
  services_.clients.spend_on_all_slots(client);
  if (auto next = shared_.add(std::move(operation), now_.mono)) start(std::move(next), true);
}

void Operations::start(std::unique_ptr<Operation> operation, bool held) {
  Operation& begun = *operation;
  add(std::move(operation), begun.wide);
  {
    const Activity activity(begun);
    begun.start(now_.mono);
  }
  const session::ClientId client = begun.ticket().client;
  if (begun.wide && !held && !begun.answered()) services_.clients.hold(client, session::HoldReason::execution);
  retire_if_finished(begun);
}

void Operations::extend(const std::function<bool(session::Ticket)>& waits, Micros deadline) {
  for (const auto& operation : wide_) {
    if (waits(operation->ticket())) operation->wait_until(deadline);
  }
}

void Operations::retire_if_finished(Operation& operation) {
  if (operation.finished()) {
    if (operation.reaches_cluster) --cluster_wide_;
    if (!operation.shared_as.empty()) shared_.note_end(operation);
    remove(operation);
  } else if (!operation.gets_ticks && operation.next_tick() != kNever) {
    add(remove(operation), true);
  }
}

void Operations::tick() {
  for (std::unique_ptr<Operation>& shared : shared_.take_due(now_.mono)) start(std::move(shared), true);
  const auto due = std::ranges::count_if(wide_, [this](const auto& one) { return one->next_tick() <= now_.mono; });
  services_.share = WorkShare(std::max<size_t>(static_cast<size_t>(due), 1));
  for_each_wide([this](Operation& operation) { operation.tick(now_.mono); });
}

Micros Operations::next_tick() const {
  Micros next = shared_.next_tick();
  for (const auto& operation : wide_) next = std::min(next, operation->next_tick());
  return next;
}

}  // namespace chainring::router
