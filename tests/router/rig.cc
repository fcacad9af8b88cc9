#include "tests/router/rig.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/slot.h"
#include "protocol/wire/batch.h"
#include "protocol/wire/frame.h"

#include <catch2/catch.hpp>

namespace chainring::test {
namespace {

constexpr uint64_t kClusterId = 77;
constexpr int kTurnsMax = 10'000;

Settings settings_of(const RigOptions& options) {
  Settings settings(kRouterRole);
  const auto set = [&settings](Setting id, std::string_view value) {
    ASSERT(settings.set(id, value).ok(), "tests set what is allowed");
  };
  set(Setting::name, "r1");
  set(Setting::port, "0");
  set(Setting::coordinators, "c1=127.0.0.1:7301,c2=127.0.0.1:7302,c3=127.0.0.1:7303");
  for (const auto& [id, value] : options.settings) set(id, value);
  return settings;
}

std::vector<std::string> parse_args(std::string_view bytes) {
  protocol::RequestParser parser;
  ASSERT(parser.parse(bytes) == protocol::RequestParser::State::ready, "the router forwards whole requests");
  ASSERT(parser.size() == bytes.size(), "one at a time");
  return {parser.args().begin(), parser.args().end()};
}

}  // namespace

Rig::Rig(const RigOptions& options) : random(options.seed), cluster_version_(options.cluster_version) {
  session::RoleFacts facts;
  facts.disk = options.disk;
  Settings settings = settings_of(options);
  if (options.memory_bytes != 0) settings.set_system_memory({options.memory_bytes, true});
  router.emplace(std::move(settings), transport, random, log, std::move(facts));
  accepts_ = options.linked;
  ASSERT(router->start(now_).ok(), "the fake transport listens");
  turn();
}

// ---- time

void Rig::turn() {
  for (int i = 0; i < kTurnsMax; ++i) {
    meet_dials();
    const std::vector<NetEvent> events = transport.take_events();
    if (events.empty() && i > 0 && router->next_wake() > now_.mono) return;
    router->turn(now_, events);
    if (!router->overslept().empty()) FAIL("this part is not woken in time: " << router->overslept());
    for (Peer& peer : peers_) read_peer(peer);
  }
  check_failed(__FILE__, __LINE__, "turn", "the router comes to rest");
}

void Rig::advance(Millis duration) {
  const Micros until = now_.mono + duration * kMicrosPerMilli;
  const Millis wall_offset = now_.wall - now_.mono / kMicrosPerMilli;
  turn();
  while (now_.mono < until) {
    now_.mono = std::min(std::max(router->next_wake(), now_.mono + 100), until);
    now_.wall = wall_offset + now_.mono / kMicrosPerMilli;
    turn();
  }
}

void Rig::wake() {
  const Micros later = std::max(router->next_wake(), now_.mono);
  now_.wall += later / kMicrosPerMilli - now_.mono / kMicrosPerMilli;
  now_.mono = later;
  turn();
}

// ---- clients

ConnId Rig::connect() {
  const ConnId client = transport.accept();
  turn();
  return client;
}

void Rig::send(ConnId client, std::string_view bytes) {
  transport.receive(client, bytes);
  turn();
}

void Rig::request(ConnId client, std::vector<std::string_view> args) {
  std::string bytes;
  protocol::append_request(bytes, args);
  send(client, bytes);
}

std::string Rig::read(ConnId client) {
  std::string output = transport.take_output(client);
  turn();  // for `drained`
  return output;
}

// ---- tables

protocol::TableMessage Rig::table(std::vector<MemberId> heads, Epoch epoch) const {
  protocol::TableMessage message;
  message.cluster_id = kClusterId;
  message.generation = 1;
  message.copies = 1;
  message.lock_prefixes = {"lock:", "redlock:"};
  for (uint16_t i = 0; i < 3; ++i) {
    message.coordinators.push_back({concat("c", i + 1), "127.0.0.1", static_cast<uint16_t>(kCoordinatorPort + i)});
  }
  std::vector<MemberId> members = heads;
  std::sort(members.begin(), members.end());
  members.erase(std::unique(members.begin(), members.end()), members.end());
  for (const MemberId id : members) {
    if (id == kNoMember) continue;
    protocol::TableMember member;
    member.id = id;
    member.name = concat("n", id);
    member.incarnation = 1000 + id;
    member.host = "127.0.0.1";
    member.port = static_cast<uint16_t>(kNodePort + id);
    member.state = protocol::MemberState::up;
    message.members.push_back(std::move(member));
  }
  const uint32_t part = kSlotCount / static_cast<uint32_t>(heads.size());
  for (uint32_t i = 0; i < heads.size(); ++i) {
    protocol::TableRange range;
    range.first = static_cast<Slot>(i * part);
    range.last = static_cast<Slot>(i + 1 == heads.size() ? kSlotCount - 1 : (i + 1) * part - 1);
    range.epoch = epoch;
    if (heads[i] != kNoMember) range.chain = {heads[i]};
    message.ranges.push_back(std::move(range));
  }
  return message;
}

protocol::TableMessage Rig::chain_table(std::vector<MemberId> chain, Epoch epoch) const {
  protocol::TableMessage message = table(chain, epoch);
  message.copies = static_cast<decltype(message.copies)>(chain.size());
  message.ranges.resize(1);
  message.ranges[0].last = kSlotCount - 1;
  message.ranges[0].chain = std::move(chain);
  return message;
}

void Rig::publish(protocol::TableMessage message) {
  message.version = ++version_;
  send_frame(leader(), protocol::FrameType::table, message);
  turn();
}

// ---- peers

void Rig::accept_all() {
  accepts_ = true;
  turn();
}

void Rig::meet_dials() {
  if (!accepts_) return;
  for (; dials_seen_ < transport.dials().size(); ++dials_seen_) {
    const FakeTransport::Dial& dial = transport.dials()[dials_seen_];
    if (transport.state(dial.conn) != FakeTransport::State::dialling || cut_.contains(dial.address.port)) continue;
    transport.establish(dial.conn);
    Peer& peer = peers_.emplace_back();
    peer.conn = dial.conn;
    peer.dialled = peer.port = dial.address.port;
  }
}

void Rig::read_peer(Peer& peer) {
  if (!peer.reads || transport.state(peer.conn) != FakeTransport::State::open) return;
  peer.received += transport.take_output(peer.conn);
  if (!peer.shaken) shake_hands(peer);
  if (peer.shaken) take_frames(peer);
}

void Rig::shake_hands(Peer& peer) {
  const bool coordinator = peer.port < kNodePort;
  const peer::PeerIdentity ours{
      .cluster_id = kClusterId,
      .role = coordinator ? peer::PeerRole::coordinator : peer::PeerRole::node,
      .id = concat("p", peer.port),
      .incarnation = coordinator ? Incarnation{peer.port} : incarnation(static_cast<MemberId>(peer.port - kNodePort))};
  transport.receive(peer.conn, peer.handshake.answer(peer.received, ours));
  if (!peer.handshake.done()) return;
  if (const std::optional<Address> to = peer.handshake.relay_to()) {
    peer.port = to->port;
    peer.handshake = {};
  } else {
    peer.shaken = true;
  }
}

void Rig::take_request(std::string_view& items, Arrived& arrived) {
  std::string_view body;
  const bool whole = protocol::take_item(items, arrived.header, body);
  ASSERT(whole, "a batch has whole requests");
  ByteReader reader(body);
  if ((arrived.header.flags & protocol::kRequestAddressed) != 0) reader(arrived.address);
  if ((arrived.header.flags & protocol::kRequestTransaction) != 0) {
    arrived.transaction = reader.rest();
  } else {
    arrived.args = parse_args(reader.rest());
  }
}

void Rig::take_frames(Peer& peer) {
  for (;;) {
    protocol::Frame frame;
    const protocol::FrameState state = protocol::parse_frame(peer.received, frame);
    ASSERT(state != protocol::FrameState::error, "the router sends frames");
    if (state == protocol::FrameState::need_more) return;
    std::shared_ptr<const std::string> owner;
    if (frame.type == protocol::FrameType::piece) {
      ASSERT(peer.pieces.add(frame, owner) != protocol::FrameState::error, "pieces fit together");
    }
    VersionedReader reader(frame.payload, frame.version);
    if (frame.type == protocol::FrameType::request) {
      ++peer.request_frames;
      for (std::string_view items = frame.payload; !items.empty();) take_request(items, peer.requests.emplace_back());
    } else if (frame.type == protocol::FrameType::slots_request) {
      ArrivedCall& arrived = peer.calls.emplace_back();
      reader(arrived.header);
      if ((arrived.header.flags & protocol::kRequestSpans) == 0) {
        arrived.args = parse_args(reader.rest());
      } else if (declines_joint_reads) {
        send_frame(peer.conn, protocol::FrameType::slots_reply, protocol::SlotsReply{arrived.header.id, {}});
        peer.calls.pop_back();
      } else {
        reader(arrived.joint);
      }
    } else if (frame.type == protocol::FrameType::abandoned_reads) {
      protocol::AbandonedReads said;
      reader(said);
      abandoned.insert(said.ids.begin(), said.ids.end());
    } else if (frame.type == protocol::FrameType::spare_room) {
      protocol::SpareRoom said;
      reader(said);
      spare_rooms[static_cast<MemberId>(peer.port - kNodePort)] += said.bytes;
    } else if (frame.type == protocol::FrameType::stop_waiting) {
      protocol::StopWaiting said;
      reader(said);
      peer.stopped.push_back(said.waiter);
    } else if (frame.type == protocol::FrameType::lock_wait || frame.type == protocol::FrameType::lock_leave ||
               frame.type == protocol::FrameType::lock_give_back) {
      peer.lock_frames.push_back({frame.type, std::string(frame.payload)});
    } else if (frame.type == protocol::FrameType::between_routers) {
      Said& said = peer.said.emplace_back();
      reader(said.message);
      said.tail = reader.rest();
      if (said.message.kind == protocol::BetweenRouters::Kind::call) said.args = parse_args(said.tail);
    } else if (frame.type == protocol::FrameType::cut) {
      protocol::CutNumber cut;
      reader(cut);
      peer.cuts.emplace_back(cut.number, peer.request_frames);
    } else if (frame.type == protocol::FrameType::listeners && peer.conn == leader()) {
      const protocol::Listeners prefixes = frame.read<protocol::Listeners>().value();
      if (leader_answers)
        send_frame(peer.conn, protocol::FrameType::listeners_known, protocol::ListenersKnown{prefixes.version});
    } else if (frame.type == protocol::FrameType::backup_request) {
      reader(peer.backup_requests.emplace_back());
    } else if (frame.type == protocol::FrameType::crashed) {
      ++forwarded_crashes_;
    } else if (frame.type == protocol::FrameType::large_ping) {
      peer.reads = !drops_large_packets.contains(peer.dialled);
      if (!peer.reads) return;
      send_frame(peer.conn, protocol::FrameType::large_pong, protocol::Ping{});
    } else if (frame.type == protocol::FrameType::ping) {
      send_frame(peer.conn, protocol::FrameType::pong, protocol::Ping{});
    } else if (frame.type == protocol::FrameType::subscribe) {
      reader(peer.subscriptions.emplace_back());
      if (leader_answers) {
        send_frame(peer.conn, protocol::FrameType::grant,
                   protocol::Grant{.sent_at = peer.subscriptions.back().sent_at,
                                   .lease_us = lease,
                                   .generation = 1,
                                   .readiness = verdict});
      }
    }
    ASSERT(!reader.failed(), "frames are whole");
    peer.received.erase(0, frame.size);
  }
}

template <class Message>
void Rig::send_frame(ConnId conn, protocol::FrameType type, const Message& message, std::string_view tail) {
  std::string bytes;
  protocol::append_frame(bytes, {type, cluster_version_}, message, tail);
  transport.receive(conn, bytes);
}

const Rig::Peer* Rig::find(MemberId member) const {
  for (auto peer = peers_.rbegin(); peer != peers_.rend(); ++peer) {
    const bool fits = member == kNoMember ? peer->port < kNodePort : peer->port == kNodePort + member;
    if (fits && peer->shaken && transport.state(peer->conn) == FakeTransport::State::open) return &*peer;
  }
  return nullptr;
}

Rig::Peer* Rig::find(MemberId member) { return const_cast<Peer*>(std::as_const(*this).find(member)); }

Incarnation Rig::incarnation(MemberId member) const {
  const auto found = incarnations_.find(member);
  return 1000 + member + (found == incarnations_.end() ? 0 : found->second);
}

ConnId Rig::link(MemberId member) const {
  const Peer* peer = find(member);
  return peer == nullptr ? kNoConn : peer->conn;
}

ConnId Rig::leader() const { return link(kNoMember); }

uint16_t Rig::leader_port() const {
  const Peer* peer = find(kNoMember);
  return peer == nullptr ? 0 : peer->port;
}

std::vector<protocol::Subscribe> Rig::subscriptions() {
  Peer* peer = find(kNoMember);
  return peer == nullptr ? std::vector<protocol::Subscribe>() : std::exchange(peer->subscriptions, {});
}

void Rig::say_not_leader(uint16_t leader_port) {
  send_frame(leader(), protocol::FrameType::not_leader,
             protocol::NotLeader{leader_port == 0 ? "" : "127.0.0.1", leader_port});
  turn();
}

std::vector<Arrived> Rig::requests(MemberId member) {
  Peer* peer = find(member);
  return peer == nullptr ? std::vector<Arrived>() : std::exchange(peer->requests, {});
}

void Rig::know_listeners(MemberId member) {
  send_frame(link(member), protocol::FrameType::listeners_known, protocol::ListenersKnown{UINT64_MAX});
  turn();
}

void Rig::tell(MemberId member, const protocol::UserList& users) {
  send_frame(link(member), protocol::FrameType::users, users);
  turn();
}

void Rig::invalidate(MemberId member, std::string_view key, uint64_t by) {
  protocol::Invalidated changed;
  changed.keys.push_back({key, by});
  send_frame(link(member), protocol::FrameType::invalidated, changed);
  turn();
}

void Rig::tell(MemberId member, const protocol::ScriptRan& ran) {
  send_frame(link(member), protocol::FrameType::script_ran, ran);
  turn();
}

void Rig::tell(MemberId member, const protocol::Published& published) {
  send_frame(link(member), protocol::FrameType::published, published);
  turn();
}

void Rig::tell(MemberId member, const protocol::Delivery& delivery, std::string_view text) {
  send_frame(link(member), protocol::FrameType::delivery, delivery, text);
  turn();
}

std::vector<protocol::BackupRequest> Rig::backup_requests(MemberId member) {
  Peer* const peer = find(member);
  return peer == nullptr ? std::vector<protocol::BackupRequest>() : std::exchange(peer->backup_requests, {});
}

void Rig::tell(MemberId member, const protocol::BackupReply& reply) {
  send_frame(link(member), protocol::FrameType::backup_reply, reply);
  turn();
}

void Rig::call(MemberId member, const Arrived& blocked) {
  send_frame(link(member), protocol::FrameType::try_again,
             protocol::TryAgain{{{blocked.header.slot, blocked.header.client}}});
  turn();
}

std::vector<uint64_t> Rig::stopped(MemberId member) {
  Peer* peer = find(member);
  return peer == nullptr ? std::vector<uint64_t>() : std::exchange(peer->stopped, {});
}

std::vector<LockFrame> Rig::lock_frames() {
  Peer* peer = find(kNoMember);
  return peer == nullptr ? std::vector<LockFrame>() : std::exchange(peer->lock_frames, {});
}

void Rig::answer_wait(const protocol::LockWaitReply& reply, std::string_view body) {
  send_frame(leader(), protocol::FrameType::lock_wait_reply, reply, body);
  turn();
}

std::vector<Rig::Said> Rig::said(MemberId member) {
  Peer* peer = find(member);
  return peer == nullptr ? std::vector<Said>() : std::exchange(peer->said, {});
}

void Rig::say(MemberId member, const protocol::BetweenRouters& message, std::string_view tail) {
  send_frame(link(member), protocol::FrameType::between_routers, message, tail);
  turn();
}

void Rig::split_commands(std::string_view names) {
  share({.revision = 1, .settings = {{"split-commands", std::string(names)}}});
}

void Rig::share(const protocol::Shared& shared) {
  send_frame(leader(), protocol::FrameType::shared, shared);
  turn();
}

void Rig::report_crash(MemberId member, const protocol::CrashReport& report) {
  send_frame(link(member), protocol::FrameType::crashed, report);
  turn();
}

void Rig::report_exit(Incarnation exited) {
  send_frame(leader(), protocol::FrameType::exited, protocol::ExitNotice{exited});
  turn();
}

std::vector<ArrivedCall> Rig::calls(MemberId member) {
  Peer* peer = find(member);
  return peer == nullptr ? std::vector<ArrivedCall>() : std::exchange(peer->calls, {});
}

void Rig::reply(MemberId member, uint64_t id, std::string_view body, Epoch epoch, protocol::ReplyStatus status) {
  send_frame(link(member), protocol::FrameType::reply, protocol::Reply{id, epoch, status}, body);
  turn();
}

void Rig::commit(MemberId head, const std::vector<Arrived>& writes, std::string_view body) {
  protocol::Batch answers(protocol::FrameType::write_reply);
  for (const Arrived& one : writes) {
    answers.add(protocol::WriteReply{head, one.header.id, one.header.slot, one.header.number, 1}, body);
  }
  std::string frame;
  answers.end(&frame, cluster_version_);
  send(link(head), frame);
}

void Rig::bounce(MemberId member, uint64_t id, Epoch epoch) {
  reply(member, id, {}, epoch, protocol::ReplyStatus::bounced);
}

void Rig::answer(MemberId member, const ArrivedCall& call, std::string_view body,
                 std::optional<std::vector<protocol::SlotRange>> answered) {
  send_frame(link(member), protocol::FrameType::slots_reply,
             protocol::SlotsReply{call.header.id, answered ? *answered : call.header.slots}, body);
  turn();
}

void Rig::break_link(MemberId member) {
  transport.disconnect(link(member));
  turn();
}

void Rig::cut(MemberId member) {
  cut_.insert(static_cast<uint16_t>(kNodePort + member));
  if (find(member) != nullptr) stop_reading(member);
}

uint16_t Rig::carrier(MemberId member) const {
  const Peer* peer = find(member);
  return peer == nullptr ? 0 : peer->dialled;
}

void Rig::stop_reading(MemberId member) { find(member)->reads = false; }

void Rig::go_on_reading(MemberId member) {
  find(member)->reads = true;
  read_peer(*find(member));
  turn();
}

std::string key_in(Slot slot) {
  // The search goes only as far as it must. Constants call this before main(), so every test case pays for it.
  static std::vector<std::string> keys(kSlotCount);
  static uint64_t tried = 0;
  while (keys.at(slot).empty()) {
    std::string key = concat("k", tried++);
    if (std::string& first = keys[protocol::slot_of(key)]; first.empty()) first = std::move(key);
  }
  return keys[slot];
}

}  // namespace chainring::test
