#include "session/sender/joint_reads.h"

#include <algorithm>

#include "base/bytes.h"
#include "protocol/wire/joint_read.h"

namespace chainring::session {
namespace {

using FewLanes = boost::container::small_vector<Lane*, 8>;

bool has_lane(const auto& lanes, const Lane* lane) {
  return std::find(lanes.begin(), lanes.end(), lane) != lanes.end();
}

bool is_in_flight(const JointReads::Call& call) { return call.lane != nullptr; }

bool is_same_ticket(Ticket one, Ticket other) { return one.client == other.client && one.position == other.position; }

// Whether `lane` may stand in for the member that choose_reader() has chosen [nearest-copy].
bool is_as_good(const Lane& lane, const Lane& chosen) {
  return lane.distance() == chosen.distance() && !lane.silent() &&
         lane.times().last_read() <= chosen.times().last_read() + kOverloadedFrom;
}

}  // namespace

JointReads::Submission JointReads::Read::leg(const Part& part) const {
  Submission one = request;
  one.place = part.slot;
  one.bytes = std::string_view(bytes).substr(part.begin, part.size);
  one.to.leg = part.leg;
  return one;
}

// ---- taking reads

bool JointReads::admits(const Submission& request) const {
  return request.client == 0 && request.bytes.size() <= protocol::kJointReadBytesMax && kept_bytes_ < kKeptBytesMax &&
         dispatcher_.allows_bypass() && !dispatcher_.has_no_touch(request.to.ticket.client);
}

[[gnu::noinline]] bool JointReads::take_leg(const Submission& request, Micros now) {
  if (newest_ != nullptr && !is_same_ticket(newest_->request.to.ticket, request.to.ticket)) newest_ = nullptr;
  const bool is_marked = (request.flags & Dispatcher::kJointLeg) == Dispatcher::kJointLeg;
  if (is_marked && is_slot(request.place) && admits(request) &&
      dispatcher_.may_bypass(request.place, request.to.ticket.client, request.alone)) {
    add_leg(request, now);
    return true;
  }
  if (const auto found = clients_.find(request.to.ticket.client); found != clients_.end()) {
    OfClient& client = found->second;
    index(client, newest_);
    const auto last = client.last_legs.find(request.place);
    if (last != client.last_legs.end()) fall_back(client, *last->second, now);
  }
  if (is_marked) dispatcher_.submit_apart(request, {now}, now);
  return is_marked;
}

void JointReads::add_leg(const Submission& leg, Micros now) {
  const bool fits = newest_ != nullptr && newest_->parts.size() < protocol::kJointReadSlotsMax &&
                    newest_->bytes.size() + leg.bytes.size() <= protocol::kJointReadBytesMax;
  if (!fits) newest_ = &begin_read(leg, now);
  newest_->parts.push_back({newest_, leg.place, leg.to.leg, static_cast<uint32_t>(newest_->bytes.size()),
                            static_cast<uint32_t>(leg.bytes.size())});
  newest_->bytes.append(leg.bytes);
  kept_bytes_ += sizeof(Part) + leg.bytes.size();
}

bool JointReads::take_snapshot(const Submission& request, Snapshot snapshot, Micros now) {
  const ClientId client = request.to.ticket.client;
  if (snapshot.slots.empty() || snapshot.slots.size() > protocol::kJointReadSlotsMax || !admits(request)) {
    if (!has_snapshots(client)) return false;
    note_change(client);
    fall_back_snapshots(clients_.at(client));
    return false;
  }
  Refusals& refusals = dispatcher_.refusals_;
  if (refusals.may_refuse_new() && refusals.refuse_new(request.to, request.raw())) return true;
  const bool follows_snapshots = has_snapshots(client);
  Read& read = begin_read(request, now);
  read.bytes = request.bytes;
  read.is_loose = snapshot.is_loose;
  for (const Place slot : snapshot.slots) read.parts.push_back({&read, slot});
  if (snapshot.pieces) read.pieces = std::make_unique<DividedCommands>(*std::move(snapshot.pieces));
  kept_bytes_ += read.cost() - sizeof(Read);
  OfClient& own = clients_.at(client);
  own.strict_snapshots += read.is_loose ? 0 : 1;
  if (request.alone || !follows_snapshots) own.has_other_requests = !request.alone;
  return true;
}

// [joint-order]
bool JointReads::admits_snapshot(ClientId client, std::span<const Place> slots, bool is_loose) {
  const bool follows_snapshots = has_snapshots(client);
  if (follows_snapshots && !clients_.at(client).has_other_requests) return true;
  if (!is_loose || (!follows_snapshots && has_reads(client))) return false;
  return std::ranges::all_of(slots, [&](Place slot) { return dispatcher_.may_bypass(slot, client, false); });
}

bool JointReads::lets_pass(ClientId client, Place slot) {
  OfClient& own = clients_.at(client);
  if (own.strict_snapshots > 0) return false;
  for (auto read = own.reads.rbegin(); read != own.reads.rend() && !read->is_counted; ++read) {
    read->is_counted = true;
    for (const Part& part : read->parts) ++own.snapshot_slots[part.slot];
  }
  if (own.snapshot_slots.contains(slot)) return false;
  own.has_other_requests = true;
  return true;
}

void JointReads::end_snapshot(OfClient& client, const Read& read) {
  client.strict_snapshots -= read.is_loose ? 0 : 1;
  if (!read.is_counted) return;
  for (const Part& part : read.parts) {
    if (--client.snapshot_slots.at(part.slot) == 0) client.snapshot_slots.erase(part.slot);
  }
}

JointReads::Read& JointReads::begin_read(const Submission& request, Micros now) {
  constexpr size_t kUsualBytes = 512;
  Read& read = clients_[request.to.ticket.client].reads.emplace_back();
  read.request = {request.place, request.db, request.flags, {}, request.to, request.deadline};
  read.bytes.reserve(kUsualBytes);
  read.came_at = now;
  if (dispatcher_.refusals_.has_users()) read.users_revision = dispatcher_.refusals_.users_revision();
  next_deadline_ = std::min(next_deadline_, request.deadline);
  kept_bytes_ += sizeof(Read);
  ++size_;
  note_change(request.to.ticket.client);
  return read;
}

bool JointReads::has_snapshots(ClientId client) const {
  const auto found = clients_.find(client);
  return found != clients_.end() && !found->second.reads.empty() && found->second.reads.back().is_snapshot();
}

// `but` may get further parts, which would move those that it has.
void JointReads::index(OfClient& client, const Read* but) {
  auto read = client.reads.end();
  while (read != client.reads.begin() && !std::prev(read)->is_indexed) --read;
  for (; read != client.reads.end() && &*read != but; ++read) {
    read->is_indexed = true;
    if (read->is_snapshot()) continue;
    for (Part& part : read->parts) {
      if (part.is_open) part.earlier = std::exchange(client.last_legs[part.slot], &part);
      if (part.earlier != nullptr) part.earlier->later = &part;
    }
  }
}

void JointReads::note_change(ClientId client) {
  if (!std::exchange(clients_.at(client).has_changed, true)) changed_.push_back(client);
  schedule();
}

void JointReads::schedule() {
  if (clients_.empty()) next_deadline_ = kNever;
  const Micros due = answered_.empty() ? next_deadline_ : std::min(next_deadline_, answered_in_ + 1);
  dispatcher_.joint_due_ = changed_.empty() ? due : 0;
}

void JointReads::extend(const std::function<bool(Ticket)>& waits, Micros deadline) {
  for (auto& [id, client] : clients_) {
    for (Read& read : client.reads) {
      if (!waits(read.request.to.ticket)) continue;
      read.request.deadline = std::max(read.request.deadline, deadline);
      next_deadline_ = std::min(next_deadline_, read.request.deadline);
    }
  }
  schedule();
}

void JointReads::tick(Micros now) {
  newest_ = nullptr;
  if (next_deadline_ <= now) {
    next_deadline_ = kNever;
    for (const auto& [id, client] : clients_) {
      note_change(id);
      for (const Read& read : client.reads) {
        const Micros deadline = read.request.deadline;
        if (deadline > now) next_deadline_ = std::min(next_deadline_, deadline);
      }
    }
  }
  if (now > answered_in_) {
    for (const ClientId id : std::exchange(answered_, {})) {
      if (clients_.contains(id)) note_change(id);
    }
  }
  while (!changed_.empty()) {
    for (const ClientId id : std::exchange(changed_, {})) {
      OfClient& client = clients_.at(id);
      client.has_changed = false;
      send_new(client, now);
      settle(id, now);
    }
  }
  schedule();
}

// ---- sending

void JointReads::send_new(OfClient& client, Micros now) {
  if (client.reads.size() > 1) index(client);
  auto read = client.reads.end();
  while (read != client.reads.begin() && !std::prev(read)->is_sent) --read;
  for (; read != client.reads.end(); ++read) {
    const Activity activity(*read);
    const Read* const before = read == client.reads.begin() ? nullptr : &*std::prev(read);
    if (read->is_snapshot()) {
      read->is_sent = send_snapshot(client, *read, before, now);
      if (!read->is_sent) return;
      continue;
    }
    read->is_sent = true;
    Lane* const last = before == nullptr || before->calls.empty() ? nullptr : before->calls.front().lane;
    choose_readers(*read, common_reader(*read, last));
    for (Part& part : read->parts) {
      if (part.reader != nullptr && part.call == nullptr) send(*read, *part.reader, now);
      if (part.reader == nullptr && part.is_open) fall_back(client, part, now);
    }
  }
}

// [joint-order]. A divided snapshot shows the moment at which it was sent, and another one a moment at its node. So the
// two kinds are never in flight together, and one link keeps the second kind in order. Returns false if the read has to
// wait for `before`. A read that gets no call falls back.
bool JointReads::send_snapshot(const OfClient& client, Read& read, const Read* before, Micros now) {
  if (before != nullptr && before->calls.empty()) return false;
  const bool follows_divided = before != nullptr && before->is_divided;
  Lane* const last = before == nullptr || follows_divided ? nullptr : before->calls.front().lane;
  Lane* const common = common_reader(read, last);
  const bool can_divide = read.pieces != nullptr && dispatcher_.knows_flows_;
  if (follows_divided ? !can_divide : before != nullptr && (common == nullptr || common != last)) return false;
  // The later reads of a pipeline could not follow it to one node, and would lose a round trip.
  const auto needs_others = [&](const Read& later) {
    const auto is_at_common = [&](const Part& part) { return has_lane(readers_of(part.slot), common); };
    return &later != &read && later.pieces != nullptr && !std::ranges::all_of(later.parts, is_at_common);
  };
  read.is_divided = follows_divided || (can_divide && before == nullptr &&
                                        (common == nullptr || std::ranges::any_of(client.reads, needs_others)));
  if (common == nullptr && !read.is_divided) return true;
  choose_readers(read, common);
  if (std::ranges::any_of(read.parts, [](const Part& part) { return part.reader == nullptr; })) return true;
  for (Part& part : read.parts) {
    if (part.call == nullptr) send(read, *part.reader, now);
  }
  return true;
}

// A write with an unknown outcome is settled only by a request in the order of its slot [run-once].
std::span<Lane* const> JointReads::readers_of(Place slot) const {
  const std::span<Lane* const> chain = dispatcher_.lanes_.chain(slot);
  if (chain.empty() || dispatcher_.gates_[slot].has_unknown_outcome()) return {};
  return dispatcher_.reads_anywhere_ ? chain : chain.first(1);
}

// A member that holds all slots of the read, or nullptr. It prefers `last`, where the client's previous read is.
Lane* JointReads::common_reader(const Read& read, Lane* last) {
  FewLanes common;
  Lane::Distance needed = Lane::Distance::host;  // how far the read has to go in any case
  for (const Part& part : read.parts) {
    if (!part.is_open) continue;
    const std::span<Lane* const> readers = readers_of(part.slot);
    if (common.empty()) common.assign(readers.begin(), readers.end());
    const auto lacks_slot = [readers](const Lane* lane) { return !has_lane(readers, lane); };
    common.erase(std::remove_if(common.begin(), common.end(), lacks_slot), common.end());
    if (common.empty()) return nullptr;
    Lane::Distance nearest = Lane::Distance::far;
    for (const Lane* const lane : readers) {
      if (lane->distance() < nearest && lane->open() && !lane->silent()) nearest = lane->distance();
    }
    needed = std::max(needed, nearest);
  }
  Lane* const chosen =
      choose_reader({common.data(), common.size()}, dispatcher_.read_locality_, nullptr, dispatcher_.random_, false);
  if (chosen == nullptr) return nullptr;
  if (has_lane(common, last) && (read.is_snapshot() || is_as_good(*last, *chosen))) return last;
  return read.is_snapshot() || chosen->distance() <= needed ? chosen : nullptr;
}

void JointReads::choose_readers(Read& read, Lane* common) {
  FewLanes used;
  for (Part& part : read.parts) {
    if (!part.is_open) continue;
    part.reader = common;
    const std::span<Lane* const> readers = readers_of(part.slot);
    if (part.earlier != nullptr && is_in_flight(*part.earlier->call)) {  // [joint-order]
      Lane* const same = part.earlier->call->lane;
      part.reader = has_lane(readers, same) ? same : nullptr;
    } else if (common == nullptr) {
      part.reader = choose_reader(readers, dispatcher_.read_locality_, nullptr, dispatcher_.random_);
      if (part.reader == nullptr) continue;
      const auto serves = [&](const Lane* lane) { return has_lane(readers, lane) && is_as_good(*lane, *part.reader); };
      const auto found = std::find_if(used.begin(), used.end(), serves);
      if (found != used.end()) {
        part.reader = *found;
      } else {
        used.push_back(part.reader);
      }
    }
  }
}

void JointReads::send(Read& read, Lane& lane, Micros now) {
  Call& call = read.calls.emplace_back();
  call.ticket = read.request.to.ticket;
  call.sent_at = now;
  protocol::JointRead joint;
  joint.slots.reserve(read.parts.size());
  for (Part& part : read.parts) {
    if (part.reader != &lane) continue;
    part.call = &call;
    part.epoch = joint.slots.emplace_back(dispatcher_.knowledge_of(part.slot)).epoch;
  }
  const auto is_for_call = [&](const DividedCommands::Piece& piece) { return read.part_of(piece.place).call == &call; };
  boost::container::small_vector<DividedCommands::Piece, 32> pieces;
  if (read.is_divided) {
    std::ranges::copy_if(read.pieces->pieces(), std::back_inserter(pieces), is_for_call);
    joint.slots.clear();
    for (const DividedCommands::Piece& piece : pieces) joint.slots.push_back(dispatcher_.knowledge_of(piece.place));
  }
  body_.clear();
  ByteWriter{body_}(joint);
  if (read.is_divided) {
    for (const DividedCommands::Piece& piece : pieces) body_.append(read.pieces->request_of(piece));
  } else if (joint.slots.size() == read.parts.size()) {
    body_.append(read.bytes);
  } else {
    for (const Part& part : read.parts) {
      if (part.call == &call) body_.append(read.bytes, part.begin, part.size);
    }
  }
  protocol::SlotsRequest header;
  header.db = read.request.db;
  header.flags = read.request.flags & ~protocol::kRequestAnyMember;
  if (read.is_divided) {
    header.flags = protocol::request_flags(protocol::resp_of(header.flags), false) | protocol::kRequestSpans |
                   protocol::SlotsRequest::kWantsQuiet;
  }
  if (dispatcher_.reads_anywhere_) header.flags |= protocol::kRequestAnyMember;
  header.users_revision = read.users_revision;
  if (dispatcher_.knows_flows_) {  // [reply-room]. The legs of a read that is too long get their room one by one.
    call.grant = ReplyRoom::unreserved(dispatcher_.receiver_.is_next(read.request.to));
    static_cast<void>(dispatcher_.room_->reserve_ahead(call.ticket, call.grant));
    header.flags |= protocol::SlotsRequest::kHasRoom;
    header.room = call.grant.room;
  }
  const bool is_head = &lane == dispatcher_.lanes_.lane(joint.slots.front().slot);
  ++(is_head ? dispatcher_.reads_.at_heads : dispatcher_.reads_.at_others);
  lane.send(call, protocol::FrameType::slots_request, header, body_);
}

// ---- events of links

void JointReads::on_reply(Call& call, std::string_view body, Micros now) {
  call.reply = body;
  call.unread = call.reply;
  call.answered_in = now;
  settle(call.ticket.client, now);
  schedule();
}

// The read is not settled here, because the caller may still have other calls of the same client in its hands.
void JointReads::on_lost(Call& call, const Lane& lane) {
  call.lost_at = lane.member();
  note_change(call.ticket.client);
}

// As in Dispatcher::on_silent(), a read stays with a silent member of a short chain [crash-once].
void JointReads::on_silent(Lane& lane) {
  for (auto& [id, client] : clients_) {
    for (Read& read : client.reads) {
      const auto call = std::ranges::find(read.calls, &lane, &Call::lane);
      const auto must_stay = [&](const Part& part) {
        const std::span<Lane* const> chain = dispatcher_.lanes_.chain(part.slot);
        return part.is_open && part.call == &*call && chain.size() < kSparesOneFrom && has_lane(chain, &lane);
      };
      if (call == read.calls.end() || std::ranges::any_of(read.parts, must_stay)) continue;
      lane.forget(*call, true);
      on_lost(*call, lane);
    }
  }
}

bool JointReads::waits_for(const Lane& lane) const {
  const auto is_joint = [](const InFlight* item) { return item->kind == InFlight::Kind::joint_read; };
  return size_ != 0 && std::ranges::any_of(lane.in_flight(), is_joint);
}

// ---- ending

// Only the first read ends. Until then an earlier one may fall back, and then see a later state [joint-order].
void JointReads::settle(ClientId id, Micros now) {
  OfClient& client = clients_.at(id);
  const auto is_awaited = [](const Part& part) {
    return part.is_open && part.call != nullptr && is_in_flight(*part.call);
  };
  newest_ = nullptr;
  if (client.reads.size() > 1) index(client);
  while (!client.reads.empty() && client.reads.front().is_sent) {
    Read& read = client.reads.front();
    if (now < read.request.deadline && std::ranges::any_of(read.parts, is_awaited)) break;
    // The clock was read before the sockets, so only the next reading is surely later than the answers.
    if (read.is_divided && std::ranges::count(read.calls, now, &Call::answered_in) > 0) {
      answered_.push_back(id);
      answered_in_ = now;
      break;
    }
    if (!read.is_snapshot()) {
      settle_legs(client, read, now);
    } else if (settle_snapshot(read, now)) {
      end_snapshot(client, read);
    } else {
      const bool tries_again = read.is_divided && !read.calls.empty() && !std::exchange(read.has_failed, true);
      tries_again ? send_again(client) : fall_back_snapshots(client);
      break;
    }
    forget(read);
    client.reads.pop_front();
    if (!client.reads.empty() && !client.reads.front().is_sent) note_change(id);
  }
  if (client.reads.empty() && !client.has_changed) clients_.erase(id);
}

// [lease-check]
bool JointReads::is_current(const Part& part) const { return part.epoch == dispatcher_.gates_[part.slot].epoch(); }

void JointReads::settle_legs(OfClient& client, Read& read, Micros now) {
  const Activity activity(read);
  for (Part& part : read.parts) {
    if (part.call == nullptr) continue;
    ByteReader reader(part.call->unread);
    std::string_view reply;
    reader(reply);
    part.call->unread = reader.failed() ? std::string_view() : reader.rest();
    if (!part.is_open) continue;
    if (!answer(read.leg(part), part, is_current(part) ? reply : std::string_view(), now)) {
      fall_back(client, part, now);
    } else if (part.later != nullptr) {
      part.later->earlier = nullptr;
    } else if (read.is_indexed) {
      client.last_legs.erase(part.slot);
    }
  }
}

bool JointReads::settle_snapshot(Read& read, Micros now) {
  if (read.calls.empty()) return false;
  const Activity activity(read);
  const bool is_usable = std::ranges::all_of(read.parts, [this](const Part& part) { return is_current(part); });
  Submission whole = read.request;
  whole.bytes = read.bytes;
  const auto is_lost = [](const Part& part) { return part.call->lost_at != kNoMember; };
  const auto lost = std::ranges::find_if(read.parts, is_lost);
  const Part& blamed = lost != read.parts.end() ? *lost : read.parts.front();
  if (!is_usable || !read.is_divided) return answer(whole, blamed, is_usable ? read.calls.front().unread : "", now);
  return answer(whole, blamed, joined_reply(read, now), now);
}

// [quiet-snapshot]. It is empty unless all keys have had these values since the read was sent. Clocks may run at
// different rates, but not by an eighth.
std::string JointReads::joined_reply(Read& read, Micros now) const {
  boost::container::small_vector<std::string_view, 32> replies;
  for (const DividedCommands::Piece& piece : read.pieces->pieces()) {
    std::string_view& unread = read.part_of(piece.place).call->unread;
    ByteReader reader(unread);
    reader(replies.emplace_back());
    if (reader.failed() || replies.back().empty()) return {};
    unread = reader.rest();
  }
  const auto span = static_cast<uint64_t>(now - read.calls.front().sent_at);
  for (const Call& call : read.calls) {
    ByteReader reader(call.unread);
    const uint64_t quiet = reader.varint();
    if (!reader.complete() || quiet <= span + span / 8) return {};
  }
  return read.pieces->joined({replies.data(), replies.size()}, (read.request.flags & protocol::kRequestSingle) != 0);
}

// The later reads would show an earlier moment than the first one [joint-order].
void JointReads::send_again(OfClient& client) {
  for (Read& read : client.reads) {
    if (!read.is_sent) break;
    forget_calls(read);
    read.calls.clear();
    for (Part& part : read.parts) part.call = nullptr;
    read.is_sent = false;
  }
  note_change(client.reads.front().request.to.ticket.client);
}

// Passes the reply on. Without one it returns false, unless the request must not be sent again.
bool JointReads::answer(const Submission& request, const Part& part, std::string_view reply, Micros now) {
  Ending ending = Ending::replied;
  std::string error;
  if (reply.empty()) {
    const Quarantine::Entry* const crash =
        dispatcher_.refusals_.crash_of(RawRequest{request.bytes, part.read->is_snapshot()});
    const bool has_crashed = crash != nullptr && part.call->lost_at != kNoMember;
    if (!has_crashed && now < request.deadline) return false;
    ending = has_crashed ? Ending::unknown : Ending::not_run;
    error = has_crashed ? protocol::error_reply(Quarantine::unknown_outcome(*crash)) : dispatcher_.not_run_reply_;
    reply = error;
    if (!has_crashed) ++dispatcher_.timeouts_;
  }
  if (now - part.read->came_at >= dispatcher_.slow_after_) {
    Outstanding slow;
    slow.place = request.place;
    slow.flags = request.flags;
    slow.to = request.to;
    slow.bytes.assign(request.bytes);
    dispatcher_.receiver_.took_long(slow);
  }
  dispatcher_.receiver_.answered(request.to, ending, reply);
  return true;
}

// All open legs of the client for the part's slot go to its flow for that slot, in their order [joint-order].
void JointReads::fall_back(OfClient& client, Part& part, Micros now) {
  Part* first = &part;
  while (first->earlier != nullptr) first = first->earlier;
  client.last_legs.erase(part.slot);
  for (Part* leg = first; leg != nullptr; leg = std::exchange(leg->later, nullptr)) {
    leg->is_open = false;
    leg->earlier = nullptr;
    Dispatcher::Past past{leg->read->came_at};
    if (leg->call != nullptr) {
      past.lost_at = leg->call->lost_at;
      past.lane = leg->call->lane;
      if (past.lost_at != kNoMember) ++dispatcher_.retries_;
    }
    dispatcher_.submit_apart(leg->read->leg(*leg), past, now);
  }
  note_change(part.read->request.to.ticket.client);  // a read may have nothing left to wait for
}

void JointReads::fall_back_snapshots(OfClient& client) {
  client.snapshot_slots.clear();
  client.strict_snapshots = 0;
  for (Read& read : std::exchange(client.reads, {})) {
    const Activity activity(read);
    forget(read);
    read.request.bytes = read.bytes;
    if (read.is_snapshot()) dispatcher_.receiver_.returned(read.request, Dispatcher::Return::declined);
  }
}

void JointReads::return_legs(Micros now) {
  newest_ = nullptr;
  for (auto& [id, client] : clients_) {
    if (has_snapshots(id)) {
      note_change(id);
      fall_back_snapshots(client);
    }
    index(client);
    for (Read& read : client.reads) {
      for (Part& part : read.parts) {
        if (part.is_open && !read.is_snapshot()) fall_back(client, part, now);
      }
    }
  }
}

void JointReads::forget_calls(Read& read) {
  for (Call& call : read.calls) {
    if (is_in_flight(call)) call.lane->forget(call, true);
    dispatcher_.release_room(call.ticket.client, call.grant);
  }
}

void JointReads::forget(Read& read) {
  forget_calls(read);
  if (newest_ == &read) newest_ = nullptr;
  kept_bytes_ -= read.cost();
  --size_;
}

}  // namespace chainring::session
