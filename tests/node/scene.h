// A node for tests. The test plays its coordinator, router, successor and clients.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/table/hash_table.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/peer/fake_handshake.h"
#include "tests/support/fake_transport.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {

using chainring::test::FakeTransport;

class NullLog final : public Log {
 public:
  void write(LogLevel, std::string_view line) override {
    if (on_line) on_line(line);
  }
  std::function<void(std::string_view)> on_line;
};

inline constexpr Incarnation kRouter = 0xabc, kCoordinator = 0xc0, kSuccessor = 0x52, kThirdIncarnation = 0x53;
inline constexpr uint64_t kCluster = 0x77;
inline const peer::PeerIdentity kCoordinatorPeer{kCluster, peer::PeerRole::coordinator, "c1", kCoordinator};
inline constexpr MemberId kSelf = 1, kOther = 2, kThird = 3;
inline constexpr Micros kSecond = kMicrosPerSecond;
inline constexpr uint64_t kHashSeed = 0x5eed;

inline Settings node_settings() {
  Settings settings(kNodeRole);
  REQUIRE(settings.set(Setting::name, "n1").ok());
  REQUIRE(settings.set(Setting::coordinators, "c1=127.0.0.1:7301").ok());
  return settings;
}

struct Frame {
  protocol::FrameType type;
  std::string payload;
  WireVersion version = kWireVersion;
};

class Scene {
 public:
  Scene() : Scene(node_settings()) {}
  explicit Scene(const Settings& settings, session::RoleFacts facts = {})
      : node(settings, net, random, log, std::move(facts)) {
    REQUIRE(node.start(now).ok());
    turn();
    coordinator = net.dials().back().conn;
    net.establish(coordinator);
    own_incarnation_ = accept(coordinator, kCoordinatorPeer).incarnation;
  }

  void turn() {
    node.turn(now, net.take_events());
    if (!node.finished() && !node.overslept().empty()) FAIL("this part is not woken in time: " << node.overslept());
  }
  // Runs turns as long as the node wants one at once, as after a turn in which a connection has had its share.
  void settle() {
    turn();
    for (int turns = 0; turns < 1000 && node.next_wake() <= now.mono; ++turns) turn();
  }
  // Finishes the handshake on a connection that the node has dialled, or that dials the node. dial() returns what the
  // node says behind it, or its refusal.
  peer::PeerIdentity accept(ConnId conn, const peer::PeerIdentity& as) {
    return peer::accept_dialler(net, conn, as, [this] { turn(); });
  }
  std::string dial(ConnId conn, const peer::PeerIdentity& as, const Address* relay_to = nullptr) {
    return peer::dial_process(net, conn, as, {peer::PeerRole::node}, [this] { turn(); }, relay_to);
  }
  void advance(Micros by) {
    now.mono += by;
    now.wall += by / 1000;
    turn();
  }

  // One chain for all slots, with a lease.
  void table(Epoch epoch, std::vector<MemberId> chain, Epoch next_epoch = 0, std::vector<MemberId> next = {}) {
    protocol::TableMessage message;
    message.cluster_id = kCluster;
    message.generation = 1;
    message.version = ++version_;
    message.hash_seed = kHashSeed;
    message.copies = 3;
    message.lock_prefixes = {"lock:"};
    message.rules = rules;
    if (next_rules) {
      message.rules_change = message.version;
      message.next_rules = *next_rules;
    }
    message.members = {member(kSelf, "n1", own_incarnation_, 7401), member(kOther, "n2", kSuccessor, 7402),
                       member(kThird, "n3", kThirdIncarnation, 7403)};
    message.members[0].state = self_state;
    message.members[1].state = other_state;
    message.members[2].state = third_state;
    message.ranges = {{0, kSlotCount - 1, epoch, std::move(chain), next_epoch, std::move(next), goal}};
    if (edit_table) edit_table(message);
    send(coordinator, protocol::FrameType::table, message);
  }
  void lease(Micros length = 100 * kSecond) {
    send(coordinator, protocol::FrameType::grant, protocol::Grant{kSelf, now.mono, length, now.wall, 1});
  }
  void serve(const std::vector<MemberId>& chain, Micros lease_length = 100 * kSecond) {
    table(0, {}, 1, chain);
    table(1, chain);
    lease(lease_length);
  }
  // Lets time pass while the coordinators renew the lease.
  void pass(Micros time) {
    while (time > 0) {
      const Micros step = std::min<Micros>(time, 50'000);
      advance(step);
      lease();
      if (living_peer != kNoConn) send(living_peer, protocol::FrameType::busy, protocol::Ping{});
      time -= step;
    }
  }

  ConnId living_peer = kNoConn;  // a link on which pass() sends signs of life, as a real node does

  ConnId router(Incarnation incarnation = kRouter) {
    const ConnId conn = net.accept("router:1");
    REQUIRE(dial(conn, {kCluster, peer::PeerRole::router, "r1", incarnation}).empty());
    return conn;
  }

  // Waits until the node has given up its coordinator and dialled one again, and establishes the new link.
  void relink() {
    while (net.state(last_dial_to(7301)) != FakeTransport::State::dialling) advance(50'000);
    coordinator = last_dial_to(7301);
    net.establish(coordinator);
    accept(coordinator, kCoordinatorPeer);
  }

  ConnId client() { return net.accept("client:1"); }
  // Sends an inline request, and returns what the client has received by then.
  std::string say(ConnId conn, std::string_view line) {
    net.receive(conn, concat(line, "\r\n"));
    turn();
    return net.take_output(conn);
  }

  template <class Message>
  void send(ConnId conn, protocol::FrameType type, const Message& message, std::string_view tail = {}) {
    std::string bytes;
    protocol::append_frame(bytes, {type, kWireVersion}, message, tail);
    net.receive(conn, bytes);
    turn();
  }

  // Sends a request for its key's slot; `words[1]` is the key.
  void ask(ConnId conn, uint64_t id, const std::vector<std::string_view>& words, uint64_t number = 0,
           uint32_t attempt = 1, uint64_t answered_below = 0, Epoch epoch = 1) {
    protocol::Request request;
    request.attempt = attempt;
    request.epoch = epoch;
    request.number = number;
    request.answered_below = answered_below;
    ask(conn, id, words, request);
  }
  // The same, as a read that any member may answer.
  void ask_any(ConnId conn, uint64_t id, const std::vector<std::string_view>& words, Epoch epoch = 1,
               uint16_t more_flags = 0) {
    protocol::Request request;
    request.flags = protocol::kRequestAnyMember | more_flags;
    request.epoch = epoch;
    ask(conn, id, words, request);
  }
  void ask(ConnId conn, uint64_t id, const std::vector<std::string_view>& words, protocol::Request request) {
    request.id = id;
    request.slot = protocol::slot_of(words.at(1));
    std::string command;
    protocol::append_request(command, words);
    send(conn, protocol::FrameType::request, request, command);
  }

  std::vector<Frame> frames(ConnId conn) { return frames_in(net.take_output(conn)); }
  // Leaves out the pings of a witness, the complaints about a silent link and the node's state, which may come at any
  // time.
  static std::vector<Frame> frames_in(std::string_view bytes, bool keeps_state = false) {
    std::vector<Frame> found;
    std::string_view rest = bytes;
    protocol::Frame frame;
    while (protocol::parse_frame(rest, frame) == protocol::FrameState::ready) {
      if (frame.type != protocol::FrameType::timed_ping && frame.type != protocol::FrameType::unheard &&
          (keeps_state || frame.type != protocol::FrameType::node_state))
        found.push_back({frame.type, std::string(frame.payload), frame.version});
      rest.remove_prefix(frame.size);
    }
    REQUIRE(rest.empty());
    return found;
  }
  // Runs turns for as long as pieces come, and puts them together.
  std::vector<Frame> whole_frames(ConnId conn) {
    std::vector<Frame> found;
    peer::PieceReceiver pieces;
    for (bool more = true; std::exchange(more, false);) {
      for (const Frame& sent : frames(conn)) {
        protocol::Frame frame{sent.type, sent.payload};
        std::shared_ptr<const std::string> owner;
        if (frame.type == protocol::FrameType::piece && pieces.add(frame, owner) != protocol::FrameState::ready) {
          more = true;
        } else {
          found.push_back({frame.type, std::string(frame.payload), frame.version});
        }
      }
      if (more) turn();
    }
    return found;
  }
  // Confirms a `delivery` frame that has come by the link. The result has views of the frame.
  protocol::Published confirm(ConnId conn, const Frame& frame) {
    protocol::Delivery delivery;
    std::string_view text;
    REQUIRE(frame.type == protocol::FrameType::delivery);
    REQUIRE(protocol::split_payload(frame.payload, delivery, text));
    send(conn, protocol::FrameType::delivered, protocol::Delivered{{{delivery.slot, delivery.head.id}}});
    return delivery.with_text(text);
  }
  // "id status epoch body" of each reply.
  std::vector<std::string> replies(ConnId conn) {
    std::vector<std::string> said;
    const auto add = [&](const auto& reply, std::string_view body) {
      said.push_back(concat(reply.id, " ", static_cast<int>(reply.status), " ", reply.epoch, " ", body));
    };
    for (const Frame& frame : whole_frames(conn)) {
      std::string_view body;
      protocol::Reply reply;
      protocol::WriteReply to_write;
      if (frame.type == protocol::FrameType::write_reply) {
        for (std::string_view items = frame.payload; !items.empty(); add(to_write, body)) {
          REQUIRE(protocol::take_item(items, to_write, body));
        }
      } else if (frame.type != protocol::FrameType::busy && frame.type != protocol::FrameType::receipt_wanted &&
                 frame.type != protocol::FrameType::script_ran) {
        REQUIRE(frame.type == protocol::FrameType::reply);
        REQUIRE(protocol::split_payload(frame.payload, reply, body));
        add(reply, body);
      }
    }
    return said;
  }

  // Sends a router's command for many slots. slots_answers() returns the answers so far.
  void ask_slots(ConnId conn, std::initializer_list<std::string_view> words,
                 std::vector<protocol::SlotRange> slots = {{0, kSlotCount - 1}}, uint16_t flags = 0) {
    std::string command;
    protocol::append_request(command, words);
    send(conn, protocol::FrameType::slots_request, protocol::SlotsRequest{9, 0, flags, std::move(slots)}, command);
  }
  struct SlotsAnswer {
    std::vector<protocol::SlotRange> slots;
    std::string body;
  };
  std::vector<SlotsAnswer> slots_answers(ConnId conn) {
    std::vector<SlotsAnswer> found;
    for (const Frame& frame : frames(conn)) {
      if (frame.type != protocol::FrameType::slots_reply) continue;
      protocol::SlotsReply reply;
      std::string_view body;
      REQUIRE(protocol::split_payload(frame.payload, reply, body));
      REQUIRE(reply.id == 9);
      found.push_back({reply.answered, std::string(body)});
    }
    return found;
  }

  // The node dials the other members in any case, because it is their witness.
  ConnId last_dial_to(uint32_t port) const {
    const auto dial = std::find_if(net.dials().rbegin(), net.dials().rend(),
                                   [&](const auto& one) { return one.address.port == port; });
    REQUIRE(dial != net.dials().rend());
    return dial->conn;
  }
  // Establishes the link that the node dials to its successor.
  ConnId successor(MemberId id = kOther) {
    const ConnId conn = shake_hands_as(id);
    protocol::Frame first;
    const std::string* const sent = net.output(conn);
    if (sent != nullptr && protocol::parse_frame(*sent, first) == protocol::FrameState::ready &&
        first.type == protocol::FrameType::large_ping) {
      static_cast<void>(net.take_output(conn));
      send(conn, protocol::FrameType::large_pong, protocol::Ping{});
    }
    return conn;
  }
  // The same, but a large ping stays unanswered.
  ConnId shake_hands_as(MemberId id) {
    turn();
    while (net.state(last_dial_to(7400 + id)) != FakeTransport::State::dialling) advance(10'000);
    const ConnId conn = last_dial_to(7400 + id);
    net.establish(conn);
    accept(conn, {kCluster, peer::PeerRole::node, concat('n', id), 0x50 + Incarnation{id}});
    return conn;
  }
  // A member that dials this node, as its predecessor in the chain, and the frames that the node sends it at once.
  ConnId predecessor() { return predecessor_and_frames().first; }
  std::pair<ConnId, std::vector<Frame>> predecessor_and_frames() {
    const ConnId conn = net.accept("n2:1");
    return {conn, frames_in(dial(conn, {kCluster, peer::PeerRole::node, "n2", kSuccessor}))};
  }
  // The tail has committed the records up to this one, and reaches no router: so the head answers.
  void acknowledge(ConnId conn, Slot slot, Sequence sequence, Epoch epoch = 1) {
    protocol::Ack ack{{{slot, epoch, sequence}}};
    for (Sequence record = 1; record <= sequence; ++record) ack.items[0].unanswered.push_back(record);
    send(conn, protocol::FrameType::ack, ack);
  }

  FakeTransport net;
  SeededRandom random{42};
  NullLog log;
  Now now{kSecond, 1'700'000'000'000};
  node::Node node;
  ConnId coordinator = kNoConn;
  protocol::MemberState self_state = protocol::MemberState::up;
  protocol::MemberState other_state = protocol::MemberState::up;
  protocol::MemberState third_state = protocol::MemberState::up;
  std::vector<MemberId> goal;                               // the goal of all chains in later tables
  std::vector<std::string> rules;                           // the placement rules of later tables
  std::optional<std::vector<std::string>> next_rules;       // the rules that a change under way will bring
  std::function<void(protocol::TableMessage&)> edit_table;  // makes any other change to later tables

 private:
  static protocol::TableMember member(MemberId id, std::string name, Incarnation incarnation, uint16_t port) {
    protocol::TableMember made;
    made.id = id;
    made.name = std::move(name);
    made.incarnation = incarnation;
    made.host = "127.0.0.1";
    made.port = port;
    made.state = protocol::MemberState::up;
    return made;
  }
  Incarnation own_incarnation_ = 0;
  TableVersion version_ = 0;
};

using Said = std::vector<std::string>;

inline protocol::Record record(Slot slot, Sequence sequence, std::string_view key, std::string_view ops) {
  protocol::Record made;
  made.slot = slot;
  made.epoch = 1;
  made.sequence = sequence;
  made.time = 1'700'000'000'000;
  made.key_hashes = {engine::hash_key(key, kHashSeed)};
  made.ops = ops;
  return made;
}

inline std::string set_op(std::string_view key, std::string_view text, Millis deadline = engine::kNoDeadline) {
  std::string payload;
  ByteWriter writer(payload);
  writer(deadline, engine::ValueType::string);
  writer.raw(text);
  std::string op;
  engine::append_op(op, {engine::OpCode::put, 0, key, payload});
  return op;
}

// The node as the middle of all chains. The test plays the head, too.
struct Middle {
  explicit Middle(Micros lease_length = 100 * kSecond) {
    scene.serve({kOther, kSelf, kThird}, lease_length);
    successor = scene.successor(kThird);
    head = scene.predecessor();
    client = scene.client();
  }
  void replicate(Sequence sequence, std::string_view key, std::string_view text,
                 Millis deadline = engine::kNoDeadline) {
    const Slot slot = protocol::slot_of(key);
    const std::string ops = set_op(key, text, deadline);
    scene.send(head, protocol::FrameType::records, protocol::Records{{record(slot, sequence, key, ops)}});
  }
  Scene scene;
  ConnId successor, head, client;
};

}  // namespace chainring::node::test
