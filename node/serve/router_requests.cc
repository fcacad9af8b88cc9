#include "node/serve/router_requests.h"

#include <algorithm>

#include "base/text.h"
#include "node/usage/usage.h"
#include "protocol/usage/usage_replies.h"
#include "protocol/wire/request_size.h"
#include "session/client/latency_events.h"
#include "session/clients.h"
#include "session/diagnostics/slow_log.h"
#include "session/users/judge.h"

namespace chainring::node {
namespace {

using protocol::CommandId;
using protocol::ReplyStatus;

constexpr Micros kEarlyKeptFor = 100 * kMicrosPerMilli;
constexpr size_t kAlwaysParsedBytesMax = size_t{64} << 10;
constexpr size_t kEarlyBytesMax = size_t{16} << 20;
constexpr uint32_t kNamedFlow = uint32_t{1} << 31;  // so that Destination::flow is not 0

// An older list than the sender's does not have the user's rights. The request is then bounced.
protocol::UserRef user_of_scripts(const session::KnownUsers& users, const protocol::Judgement& judged) {
  return judged.revision > users.list().revision ? session::nobody() : users.users()->for_scripts(judged.user);
}

// Whether the slots ascend, as routers send them.
bool ascend(const std::vector<protocol::SlotRange>& slots) {
  uint32_t next = 0;
  for (const protocol::SlotRange& range : slots) {
    if (range.first < next || range.last < range.first) return false;
    next = uint32_t{range.last} + 1;
  }
  return true;
}

// The error for a request that no router of this version sends.
std::string malformed(const Request& request) {
  if (request.args.empty()) return "ERR a peer forwarded a malformed request";
  if (request.command != nullptr && Store::executes(request.command->id) && request.db < engine::kDatabaseCount) {
    return protocol::errors::wrong_arity(request.command->name);
  }
  return protocol::errors::unknown_command(request.args[0], request.args.data() + 1, request.args.size() - 1);
}

// [walks-after-setback]
bool would_miss_keys(const Store& store, const Request& request) {
  if (!store.fallback_audit.has_open_slots() || request.command == nullptr) return false;
  const CommandId id = request.command->id;
  return id == CommandId::scan || id == CommandId::keys || id == CommandId::dbsize;
}

}  // namespace

[[gnu::flatten]] std::span<const RouterRequests::Parsed> RouterRequests::parse_batch(std::string_view items) {
  batch_.clear();
  size_t count = 0;
  for (; count < parsed_.size() && !items.empty(); ++count) {
    auto& [head, payload, batched, size] = parsed_[count];
    const size_t before = items.size();
    if (!protocol::take_item(items, head, payload)) break;
    size = before - items.size();
    const bool is_command =
        (head.flags & protocol::kRequestTransaction) == 0 && head.database() < engine::kDatabaseCount;
    std::string_view rest = payload;
    batched = is_command && batch_.add(rest, head.database()) && rest.empty() ? &batch_.requests().back() : nullptr;
  }
  store_.look_ahead_at(batch_.requests());
  return {parsed_.data(), count};
}

[[gnu::always_inline]] inline bool RouterRequests::parse(Request& request, const session::ParsedRequest* batched) {
  if (batched != nullptr) {
    request.args = batched->args;
    request.command = batched->command;
    if (batched->slot == request.slot) request.key_hash = batched->key_hash;  // otherwise the store finds it misplaced
  } else {
    parser_.next();
    const bool whole = parser_.parse(request.payload) == protocol::RequestParser::State::ready;
    if (!whole || parser_.size() != request.payload.size() || parser_.args().empty()) return false;
    request.args = parser_.args();
    request.command = protocol::find_command(request.args);
  }
  return request.command != nullptr && protocol::arity_fits(*request.command, request.args.size()) &&
         request.db < engine::kDatabaseCount;
}

[[gnu::always_inline]] inline void RouterRequests::submit_command(Request& request,
                                                                  const session::ParsedRequest* batched) {
  if (!parse(request, batched) ||
      (!Store::executes(request.command->id) && request.command->routing != protocol::Routing::channel)) {
    return answer(request.to.link, request.to.request, request.slot, ReplyStatus::done,
                  protocol::error_reply(malformed(request)));
  }
  request.may_lose_number = request.number != 0 && request.command->has(protocol::kReadonly) &&
                            (request.flags & (protocol::kRequestWrite | protocol::kRequestResent)) == 0;
  request.anywhere = true;
  request.looks = request.command->id == CommandId::lindex;
  if (request.has(protocol::kRequestWaits)) request.waiter = request.client;
  requests_.submit(request);
}

void RouterRequests::submit(const Sender& sender, const Parsed& parsed, bool is_abandoned) {
  const protocol::Request& head = parsed.head;
  if (head.slot >= kSlotCount) return answer(sender.link, head.id, 0, ReplyStatus::bounced, {});
  Request request(*this, parsed.payload);
  request.is_abandoned = is_abandoned;
  request.flags = head.flags;
  request.epoch = head.epoch;
  request.slot = head.slot;
  request.db = head.database();
  if ((head.db & (protocol::kNoTouchInDb | protocol::kFollowerInDb)) != 0) [[unlikely]] {
    request.no_touch = (head.db & protocol::kNoTouchInDb) != 0;
    request.is_follower = (head.db & protocol::kFollowerInDb) != 0;
  }
  request.resp = protocol::resp_of(head.flags);
  request.sender = sender.incarnation;
  request.number = head.number;
  request.answered_below = head.answered_below;
  request.all_answered = request.has(protocol::kRequestAllAnswered);
  request.is_first = (head.flags & (protocol::kFirstOfClient | protocol::kRequestSpans)) == protocol::kFirstOfClient;
  request.tail_answers = head.number != 0 && !request.has(protocol::kRequestHeadAnswers);
  request.may_span = true;
  request.tracks = request.has(protocol::kRequestTracks);
  request.monitored = request.has(protocol::kRequestMonitored);
  request.client = (head.flags & protocol::kIgnoresClient) != 0 ? 0 : head.client;
  const protocol::Judgement judged = head.judgement();
  request.users_revision = judged.revision;
  if (!judged.user.empty()) request.user = user_of_scripts(sessions_.users(), judged);
  request.to.receiver = this;
  request.to.link = sender.link;
  request.to.request = head.id;
  request.to.came_at = view_.now.mono;
  request.to.attempt = head.attempt;
  request.to.any_member = is_replica_read(head);
  if (head.has_flow()) {
    request.to.flow = head.flow.client | kNamedFlow;
    request.since = head.flow.since;
    request.room = head.flow.room;
    request.expects_long_reply = head.flow.room > kOutputLowWater;
    request.flow_flags = head.flow.flags;
  }
  parsed.batched != nullptr ? submit_command(request, parsed.batched) : submit_unbatched(request);
}

[[gnu::noinline]] void RouterRequests::submit_unbatched(Request& request) {
  if (request.payload.size() > kAlwaysParsedBytesMax && refuse_too_large(request)) return;
  if (request.has(protocol::kRequestTransaction)) return requests_.submit(request);
  submit_command(request, nullptr);
  parser_.next();  // This frees the views of a request with many arguments.
}

// [parsed-size-counts]: the router may have more memory than this node. A write that was sent before may have run at
// a larger node, so its outcome is unknown.
bool RouterRequests::refuse_too_large(const Request& request) {
  const size_t bytes = protocol::declared_parsed_bytes(request.payload, request.has(protocol::kRequestTransaction));
  const std::string error =
      protocol::size_refusal({.parsed_bytes = bytes}, view_.settings.memory_budget().transactions);
  if (error.empty()) return false;
  request.has(protocol::kRequestResent) ? send_back(request, ReplyStatus::expired) : refuse(request, error);
  return true;
}

[[gnu::flatten]] RequestSource::Admission RouterRequests::admit(Request& request) {
  request.stays = keeps_early_ && early_bytes_ < kEarlyBytesMax;
  if (request.slot == protocol::kNoSlot) return admit_walk(request);
  const bool heads = !request.to.any_member || store_.chains().heads(request.slot, 0);
  const bool serves =
      request.to.any_member ? may_read(request, heads) : store_.chains().takes_request(request.slot, request.epoch);
  if (!serves || !view_.serving() || has_other_users(request)) return admit_in_flow(request, Admission::answered);
  const Admission admission = heads ? Admission::head : Admission::member;
  const bool is_usual = request.flow_flags == 0 && last_sender_ != nullptr && last_sender_->link == request.to.link &&
                        last_sender_->spare_room != 0 && !last_sender_->stopped.may_stop(request.to, request.since);
  if (!is_usual) return admit_in_flow(request, admission);
  request.must_fit = false;
  return admission;
}

// [walks-repeat]
[[gnu::noinline]] RequestSource::Admission RouterRequests::admit_walk(const Request& request) {
  if (!has_other_users(request) && view_.serving() && request.epoch == view_.table.era() &&
      !would_miss_keys(store_, request))
    return Admission::head;
  send_back(request, ReplyStatus::bounced);
  return Admission::answered;
}

// `admission` is `answered` if this node does not serve the request.
[[gnu::noinline]] RequestSource::Admission RouterRequests::admit_in_flow(Request& request, Admission admission) {
  if (admission == Admission::answered) {
    stop_flow(request.slot, request.to, ReplyStatus::bounced);
    return Admission::answered;
  }
  const Sender& sender = sender_of(request.to.link);
  if (sender.stopped.stops(request.slot, request.to, request.since)) {
    send_back(request, ReplyStatus::bounced);
    return Admission::answered;
  }
  request.must_fit = sender.spare_room == 0 && request.room != protocol::kAnyRoom;
  if ((request.flow_flags & protocol::InFlow::kProbe) != 0) {
    request.flow_flags ^= protocol::InFlow::kProbe;
    answer(request.to.link, request.to.request, request.slot, ReplyStatus::in_line, {});
  }
  return admission;
}

// Whether the sender has missed a revocation [requests-state-revision], or knows more about the user of a script than
// this node does [scripts-judged].
bool RouterRequests::has_other_users(const Request& request) const {
  const session::KnownUsers& users = sessions_.users();
  return users.is_outdated(request.users_revision) ||
         (request.user != nullptr && request.users_revision > users.list().revision);
}

// Whether this member may answer a read of the slot while it has a lease [lease-check, reply-waits].
[[gnu::always_inline]] inline bool RouterRequests::may_read(const Request& request, bool heads) const {
  const Chains::View view = store_.chains().view(request.slot);
  return view.active && request.epoch <= view.epoch &&
         (heads || (protocol::reads_named_keys(*request.command) && engine::Database::runs(request.command->id)));
}

bool RouterRequests::has_queue(const Destination& to) {
  const Sender& sender = sender_of(to.link);
  return sender.has_blocked_input || sender.waiting_for_link > 0;
}

bool RouterRequests::find_room(const RequestContext& requested, size_t reply_bytes) {
  const auto sender = senders_.find(requested.to.link);
  return sender == senders_.end() || sender->second.take_spare_room(reply_bytes - requested.room);
}

void RouterRequests::too_long(const RequestContext& requested, size_t reply_bytes) {
  if (senders_.contains(requested.to.link))
    stop_flow(requested.slot, requested.to, ReplyStatus::too_long, concat(reply_bytes));
}

bool RouterRequests::has_room(const Request& request) {
  const Destination& to = request.to;
  store_.memory.update_backpressure();
  if (store_.memory.backpressure()) return false;
  // [short-replies-pass]. A long reply begins only on a link that is nearly empty, and whose input has been read.
  const bool yields = request.expects_long_reply && !reply_frames_.has_pieces() &&
                      (transport_.unsent(to.link) > kOutputLowWater || sender_of(to.link).has_blocked_input);
  if (!yields && !reply_frames_.is_full(to.link, store_.memory.queue_bytes_max())) return true;
  if (to.link != turn_of_parked_ && has_waited_for_link(to.link)) give_turn_to_parked(to.link);
  return to.link == turn_of_parked_;
}

// Transactions may keep the link full while it brings no new request. One parked request then runs anyway, whenever the
// replies before it have left [oldest-passes].
[[gnu::noinline]] bool RouterRequests::has_waited_for_link(ConnId link) {
  Sender& sender = senders_.at(link);
  const uint64_t sent = transport_.backlog_sent(link);
  if (!sender.clears_at) sender.clears_at = sent + reply_frames_.bytes_of(link);
  if (sent <= *sender.clears_at || sender.has_blocked_input) return false;
  sender.clears_at.reset();
  return true;
}

std::optional<Wait> RouterRequests::after_try(Request& request, bool taken) {
  turn_of_parked_ = kNoConn;
  if (!taken) {
    send_back(request, ReplyStatus::misplaced);
  } else if (request.waiter != 0 && store_.blocking.came_early()) {
    keep_early(request);
  } else {
    ++counts_.requests[static_cast<size_t>(request.command != nullptr ? request.command->id : CommandId::exec)];
  }
  return std::nullopt;
}

[[gnu::noinline]] void RouterRequests::keep_early(const Request& request) {
  if (early_.empty()) give_up_early_at_ = view_.now.mono + kEarlyKeptFor;
  const KeyWaiters::Turn turn{request.slot, {request.to.link, request.waiter}};
  if (const auto earlier = early_.extract(turn)) early_bytes_ -= earlier.mapped().payload.size();
  early_.try_emplace(turn, request);
  early_bytes_ += request.payload.size();
}

[[gnu::noinline]] void RouterRequests::send_back(Slot slot, const Destination& to, ReplyStatus status) {
  if (slot == protocol::kNoSlot) return release_all(to, {}, "*0\r\n");
  if (status == ReplyStatus::expired) return answer(to.link, to.request, slot, status, {});
  stop_flow(slot, to, status == ReplyStatus::bounced && to.flow != 0 ? ReplyStatus::deferred : status);
}

[[gnu::noinline]] void RouterRequests::stop_flow(Slot slot, const Destination& to, ReplyStatus status,
                                                 std::string_view body) {
  sender_of(to.link).stopped.add(slot, to);
  if (to.any_member && status != ReplyStatus::spans && status != ReplyStatus::too_long) {
    ++counts_.referred;
    status = ReplyStatus::ask_head;
  } else {
    ++counts_.bounced;
  }
  answer(to.link, to.request, slot, status, body);
}

void RouterRequests::refuse(const Request& request, std::string_view why) {
  const std::string error = protocol::error_reply(why);
  if (request.slot == protocol::kNoSlot) return release_all(request.to, request.slots, error);
  answer(request.to.link, request.to.request, request.slot, ReplyStatus::done, error);
}

// The request may have used most of its time before it was read, such as while this node waited for its own disk. So
// the router is told at once to wait on, and the client gets MISCONF instead of a time-out [log-brakes].
void RouterRequests::hold(const Request& request, session::HoldReason reason) {
  if (reason == session::HoldReason::room) ++sender_of(request.to.link).waiting_for_link;
  if (view_.table.lacks_log(request.slot))
    answer(request.to.link, request.to.request, request.slot, ReplyStatus::in_line, {});
}

void RouterRequests::end_hold(const Request& request, session::HoldReason reason) {
  if (reason == session::HoldReason::room) --sender_of(request.to.link).waiting_for_link;
}

void RouterRequests::on_stop_waiting(ConnId link, std::string_view payload) {
  const auto said = decode<protocol::StopWaiting>(payload);
  if (said && said->slot < kSlotCount) store_.blocking.waiters().leave({link, said->waiter}, said->slot);
}

void RouterRequests::call(const std::vector<KeyWaiters::Turn>& turns) {
  std::map<ConnId, protocol::TryAgain> by_link;
  for (const KeyWaiters::Turn& turn : turns) {
    if (early_.contains(turn)) {
      try_early(turn);
    } else {
      by_link[turn.waiter.link].turns.push_back({turn.slot, turn.waiter.id});
    }
  }
  for (const auto& [link, said] : by_link) reply_frames_.send(link, protocol::FrameType::try_again, said);
}

// As if it came now. The link may be closed by now: then the router has sent the request again by another one.
void RouterRequests::try_early(KeyWaiters::Turn turn) {
  const auto kept = early_.extract(turn);
  Request& request = kept.mapped();
  early_bytes_ -= request.payload.size();
  if (early_.empty()) give_up_early_at_ = kNever;
  request.to.came_at = view_.now.mono;
  if (senders_.contains(request.to.link)) requests_.submit(request);
}

void RouterRequests::give_up_early() {
  if (view_.now.mono < give_up_early_at_) return;
  keeps_early_ = false;
  while (!early_.empty()) try_early(early_.begin()->first);
  keeps_early_ = true;
}

void RouterRequests::on_slots_request(ConnId link, std::string_view payload, bool is_abandoned) {
  protocol::SlotsRequest head;
  Request request;
  if (!protocol::split_payload(payload, head, request.payload) || !ascend(head.slots)) return;
  if ((head.flags & protocol::kRequestSpans) != 0)
    return is_abandoned ? skip_joint_read(link, head, request.payload) : read_jointly(link, head, request.payload);
  const std::vector<protocol::SlotRange> served =
      view_.serving() ? store_.chains().headed(head.slots) : std::vector<protocol::SlotRange>();
  request.source = this;
  request.slot = protocol::kNoSlot;
  request.slots = served;
  request.db = head.db;
  request.resp = protocol::resp_of(head.flags);
  request.to = {this, link, head.id, {}, view_.now.mono};
  request.users_revision = head.users_revision;
  request.epoch = head.era;
  if ((head.flags & protocol::SlotsRequest::kHasPage) != 0) request.page = head.page;
  const bool whole = parse(request);
  const bool is_info = whole && request.command->id == CommandId::info;  // its router does not ask again
  if (!is_info && has_other_users(request)) return send_back(request, ReplyStatus::bounced);
  if (const auto reply = about_node(request, served)) {
    requests_.note_unusual();
    return release_all(request.to, served, *reply);
  }
  if (const std::string_view busy = requests_.busy_error(protocol::kNoSlot, view_.now.mono); !busy.empty()) {
    return release_all(request.to, served, protocol::error_reply(busy));
  }
  // [one-redis]
  const bool misses_keys = (head.flags & protocol::kOnlySlot) != 0 && !view_.table.placement().keeps_one_slot();
  if (served.empty() || misses_keys) return send_back(request, ReplyStatus::bounced);
  if (!whole || protocol::may_write(*request.command) || !engine::Database::runs(request.command->id)) {
    return release_all(request.to, served, "-ERR a peer forwarded a command that nodes do not run\r\n");
  }
  if (head.room != protocol::kAnyRoom) sender_of(link).rooms_of_walks[head.id] = head.room;
  requests_.submit(request);
}

void RouterRequests::read_jointly(ConnId link, const protocol::SlotsRequest& head, std::string_view body) {
  JointReader::Answer read;
  if (!sessions_.users().is_outdated(head.users_revision)) {  // [requests-state-revision]
    read = joint_reader_.read(head, body, senders_.at(link).incarnation);
  }
  const size_t bytes = read.split ? read.split->size() : read.body.size();
  if (bytes > head.room && !sender_of(link).take_spare_room(bytes - head.room))  // [reply-room]
    read = {{}, CommandId::count_, true};
  if (read.has_declined) ++counts_.referred;
  if (read.command != CommandId::count_) count_answered_at_once(read.command);
  constexpr auto kType = protocol::FrameType::slots_reply;
  const protocol::SlotsReply reply{head.id, {}};
  read.split ? reply_frames_.send_split(link, kType, reply, *read.split)
             : reply_frames_.send(link, kType, reply, read.body);
  joint_reader_.end_reads();
}

// Each leg gets an error, because the router would send a declined one again.
void RouterRequests::skip_joint_read(ConnId link, const protocol::SlotsRequest& head, std::string_view body) {
  const std::string error = protocol::error_reply(protocol::kAbandonedRead);
  std::string replies;
  protocol::JointRead joint;
  if ((head.flags & protocol::kRequestTransaction) != 0) {
    replies = error;
  } else if (std::string_view legs; protocol::split_payload(body, joint, legs)) {
    for (size_t left = std::min(joint.slots.size(), protocol::kJointReadSlotsMax); left > 0; --left)
      ByteWriter{replies}(error);
    if ((head.flags & protocol::SlotsRequest::kWantsQuiet) != 0) ByteWriter{replies}.varint(UINT32_MAX);
  }
  reply_frames_.send(link, protocol::FrameType::slots_reply, protocol::SlotsReply{head.id, {}}, replies);
}

// The reply to a command that concerns this process rather than its keys; nullopt for other commands.
std::optional<std::string> RouterRequests::about_node(const Request& request,
                                                      std::span<const protocol::SlotRange> served) {
  const CommandId id = request.command != nullptr ? request.command->id : CommandId::count_;
  std::string reply;
  protocol::ReplyWriter writer(reply, request.resp);
  if (id == CommandId::info) {
    session::InfoWriter lines;
    const std::string_view section = request.args.size() > 1 ? request.args[1] : std::string_view("keyspace");
    info_(section, lines);
    if (section == "memory") lines.field("maxmemory", static_cast<int64_t>(store_.memory.max()));
    writer.bulk(lines.out());
  } else if (id == CommandId::cluster_slot_stats) {
    writer.bulk(encode(protocol::SlotFiguresList{store_.slot_figures(Store::Shown::served)}));
  } else if (id == CommandId::ring_top && store_.usage) {
    writer.bulk(protocol::encode_top(store_.usage->top(view_.settings.data_capacity(), view_.now.mono)));
  } else if (protocol::tracks_hot_keys(id) && store_.usage) {
    writer.bulk(encode(store_.usage->hot_keys(id, request.args, {view_.now.mono, view_.key_time()})));
  } else if (id == CommandId::memory_purge) {
    return sessions_.run(0, request.args, protocol::RespVersion::resp2);
  } else if (id == CommandId::script_kill || id == CommandId::function_kill) {
    writer.integer(static_cast<int64_t>(requests_.kill_scripts(served, id == CommandId::function_kill)));
  } else {
    return std::nullopt;
  }
  return reply;
}

void RouterRequests::answer(ConnId link, uint64_t request, Slot slot, ReplyStatus status, std::string_view body) {
  protocol::Reply reply;
  reply.id = request;
  reply.epoch = store_.chains().epoch(slot);
  reply.status = status;
  reply_frames_.send_behind_messages(link, slot, protocol::FrameType::reply, reply, body);
}

// What a request has taken beyond the turn in which it came, it has waited.
void RouterRequests::request_took(Micros took) {
  counts_.durations.add(took);
  if (took >= kMicrosPerMilli && sessions_.latency_events().is_on())
    sessions_.latency_events().note("wait-chain", {}, took);
}

[[gnu::flatten]] std::string* RouterRequests::begin_reply(const RequestContext& requested) {
  std::string* const out = transport_.output(requested.to.link);
  if (out == nullptr) return nullptr;
  frame_begin_ = out->size();
  const protocol::Reply reply{requested.to.request, store_.chains().epoch(requested.slot), ReplyStatus::done};
  protocol::begin_frame(*out, protocol::label(protocol::FrameType::reply, transport_), reply);
  return out;
}

[[gnu::flatten]] void RouterRequests::end_reply(const RequestContext& requested, std::string& out, size_t /*begin*/,
                                                bool leaves) {
  if (!leaves) return out.resize(frame_begin_);
  protocol::end_frame(out, frame_begin_);
  if (out.size() - frame_begin_ > kUnsharedBytesMax) transport_.seal_output(requested.to.link);
  request_took(view_.now.mono - requested.to.came_at);
}

bool RouterRequests::send_split(const RequestContext& requested, const protocol::SplitReply& reply) {
  if (reply.size() > kCopiedBytesMax) return false;
  const protocol::Reply head{requested.to.request, store_.chains().epoch(requested.slot), ReplyStatus::done};
  reply_frames_.send_split(requested.to.link, protocol::FrameType::reply, head, reply);
  request_took(view_.now.mono - requested.to.came_at);
  return true;
}

void RouterRequests::release(Slot slot, const Destination& to, std::string_view reply) {
  request_took(view_.now.mono - to.came_at);
  answer(to.link, to.request, slot, ReplyStatus::done, reply);
}

// The tail answers only while the sender takes its replies [tail-answers]. Otherwise the head does, which also stops
// reading that sender's requests [memory-backpressure].
[[gnu::flatten]] bool RouterRequests::answer_for(MemberId head, const WriteAnswer& answer) {
  if (answer.sender != answers_to_ || answers_.full()) end_answers();
  if (answers_.empty()) {
    const ConnId link = links_.link_from(answer.sender);
    const size_t most =
        answer.reply.size() < protocol::Batch::kFullBytes ? kReplyBacklogMax : 2 * ReplyFrames::kBacklogBytesMax;
    if (transport_.output(link) == nullptr || transport_.unsent(link) > most) return false;
    answers_to_ = answer.sender;
  }
  answers_.add(write_reply(head, answer, ReplyStatus::done), answer.reply);
  return true;
}

[[gnu::noinline]] void RouterRequests::end_answers() {
  if (!answers_.empty()) answers_.end(transport_.output(links_.link_from(answers_to_)), transport_.version().current());
}

void RouterRequests::answer_as_head(const WriteAnswer& answer, bool committed) {
  std::string* const out = transport_.output(links_.link_from(answer.sender));
  if (out == nullptr) return;  // the sender asks again by the number of the write
  const auto status = committed ? ReplyStatus::done : ReplyStatus::unsettled;
  protocol::append_frame(*out, protocol::label(protocol::FrameType::write_reply, transport_),
                         write_reply(view_.self, answer, status), answer.reply);
}

protocol::WriteReply RouterRequests::write_reply(MemberId head, const WriteAnswer& answer, ReplyStatus status) const {
  return {head, answer.request, answer.slot, answer.number, store_.chains().epoch(answer.slot), status};
}

void RouterRequests::unsettled(Slot slot, const Destination& to) {
  answer(to.link, to.request, slot, ReplyStatus::unsettled, {});
}

void RouterRequests::release_all(const Destination& to, std::span<const protocol::SlotRange> slots,
                                 std::string_view reply) {
  if (const auto sender = senders_.find(to.link); sender != senders_.end()) {
    const auto room = sender->second.rooms_of_walks.extract(to.request);
    if (room && reply.size() > room.mapped() && !sender->second.take_spare_room(reply.size() - room.mapped()))
      return release_all(to, {}, concat(':', reply.size(), "\r\n"));  // [reply-room]
  }
  reply_frames_.send(to.link, protocol::FrameType::slots_reply,
                     protocol::SlotsReply{to.request, {slots.begin(), slots.end()}}, reply);
}

// A router gives a request up after request-timeout-ms without a message. A long command is under way, and what came
// behind it for the same slot is in line. So is what waits for locked keys.
void RouterRequests::tell_who_waits() {
  if (view_.now.mono < tell_at_ || (requests_.empty() && !store_.busy.any())) return;
  const Micros interval = view_.request_timeout() / 3;
  tell_at_ = view_.now.mono + interval;
  if (view_.lacks_steady_lease()) return;
  for (const auto& [slot, to] : requests_.in_line()) {
    const bool is_old = to.has_queued || to.came_at + interval <= view_.now.mono;
    if (is_old && to.link != kNoConn) answer(to.link, to.request, slot, ReplyStatus::in_line, {});
  }
}

void RouterRequests::undone(Slot slot, const Destination& to, std::optional<Slot> wanted) {
  if (!senders_.contains(to.link)) return;
  if (wanted && wanted != protocol::kNoSlot)
    return answer(to.link, to.request, slot, ReplyStatus::misplaced, concat(*wanted));
  send_back(slot, to, wanted ? ReplyStatus::spans : ReplyStatus::bounced);  // later requests must not overtake it
}

Micros RouterRequests::wants_runs_from() const { return sessions_.slow_log().wants_runs_from(); }

void RouterRequests::ran(const Destination& to, const protocol::RanLong& run) {
  protocol::send_frame(transport_, to.link, protocol::FrameType::ran_long, run);
}

void RouterRequests::tell_overload(const Destination& running) {
  constexpr auto kType = protocol::FrameType::overloaded;
  if (running.receiver != nullptr)
    return protocol::send_frame(transport_, running.link, kType, protocol::Overloaded{running.request});
  for (const auto& [link, sender] : senders_) {
    if (view_.member_of(sender.incarnation) == kNoMember)
      protocol::send_frame(transport_, link, kType, protocol::Overloaded{});
  }
}

}  // namespace chainring::node
