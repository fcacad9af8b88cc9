// A router under test. The test plays everything around it by hand: coordinators, nodes, clients and the clock.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/settings/settings.h"
#include "base/world/process.h"
#include "protocol/reply.h"
#include "protocol/wire/backup_messages.h"
#include "protocol/wire/delivery_messages.h"
#include "protocol/wire/flow_messages.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/joint_read.h"
#include "protocol/wire/lock_messages.h"
#include "protocol/wire/messages.h"
#include "router/router.h"
#include "tests/peer/fake_handshake.h"
#include "tests/session/own_flags.h"
#include "tests/support/fake_transport.h"

namespace chainring::test {

// A request as a node or a coordinator received it.
struct Arrived {
  protocol::Request header;
  std::vector<std::string> args;  // when it is a single command
  std::string transaction;        // its payload, when it is a transaction
  std::string address;            // of its client, when it is a write to locks
};
// A frame about a client that waits for a lock, as the leader received it.
struct LockFrame {
  protocol::FrameType type;
  std::string payload;
};
struct ArrivedCall {
  protocol::SlotsRequest header;
  std::vector<std::string> args;
  protocol::JointRead joint = {};  // of a joint read, which has no `args`
};

class SilentLog final : public Log {
 public:
  void write(LogLevel, std::string_view line) override {
    if (on_line) on_line(line);
  }
  std::function<void(std::string_view)> on_line;
};

struct RigOptions {
  uint64_t seed = 1;
  std::map<Setting, std::string> settings = {};
  bool linked = true;  // the coordinators can be reached from the beginning
  std::shared_ptr<BackgroundDisk> disk = nullptr;
  int64_t memory_bytes = 0;  // of its cgroup
  WireVersion cluster_version = kWireVersion;
};

class Rig {
 public:
  static constexpr uint16_t kCoordinatorPort = 7301;  // of the first of three
  static constexpr uint16_t kNodePort = 7400;         // of member 0; member m listens at 7400 + m

  explicit Rig(const RigOptions& options = {});

  // ---- time
  void turn();                    // lets the router handle all events, until it asks for no more turns
  void advance(Millis duration);  // turn by turn, as the router asks to be woken
  void wake();  // Moves the clock to the time that the router has asked for, and gives it no later turn.
  [[nodiscard]] Micros now() const { return now_.mono; }

  // ---- clients
  ConnId connect();
  void send(ConnId client, std::string_view inline_or_resp);
  // One request as an array of bulk strings.
  void request(ConnId client, std::vector<std::string_view> args);
  [[nodiscard]] std::string read(ConnId client);

  // The slots are cut into as many equal parts as there are `heads`, and heads[i] heads the i-th part. Chains have one
  // member. Every member is up.
  [[nodiscard]] protocol::TableMessage table(std::vector<MemberId> heads, Epoch epoch = 1) const;
  // One chain for all slots.
  [[nodiscard]] protocol::TableMessage chain_table(std::vector<MemberId> chain, Epoch epoch = 1) const;
  void publish(protocol::TableMessage message);  // gives it the next version, and accepts new links
  [[nodiscard]] TableVersion next_version() const { return version_ + 1; }

  // Accepts all links that the router dials to coordinators and members, now and from now on.
  void accept_all();
  void accept_links(bool accept) { accepts_ = accept; }
  [[nodiscard]] ConnId leader() const;  // the open link to a coordinator; kNoConn for none
  [[nodiscard]] uint16_t leader_port() const;
  [[nodiscard]] std::vector<protocol::Subscribe> subscriptions();
  void say_not_leader(uint16_t leader_port);
  bool leader_answers = true;   // it answers each Subscribe by a Grant
  Micros lease = 0;             // the lease in Grants; 0: links are not watched
  protocol::Readiness verdict;  // in Grants

  // ---- nodes; kNoMember is the coordinators' leader
  [[nodiscard]] ConnId link(MemberId member) const;  // kNoConn while down
  [[nodiscard]] std::vector<Arrived> requests(MemberId member);
  [[nodiscard]] size_t request_frames(MemberId member) const { return find(member)->request_frames; }  // ever
  [[nodiscard]] std::vector<ArrivedCall> calls(MemberId member);
  bool declines_joint_reads = true;          // at once; otherwise they are among the calls
  std::set<uint64_t> abandoned;              // by protocol::AbandonedReads, at any member
  std::map<MemberId, uint64_t> spare_rooms;  // the sum of all that each has got
  // Each cut number on the present link, with the number of request frames that came before it.
  using Cuts = std::vector<std::pair<protocol::Cut, size_t>>;
  [[nodiscard]] const Cuts& cuts(MemberId member) const { return find(member)->cuts; }
  void reply(MemberId member, uint64_t id, std::string_view body, Epoch epoch = 1,
             protocol::ReplyStatus status = protocol::ReplyStatus::done);
  // Answers these writes in one frame, as a tail does when they are committed.
  void commit(MemberId head, const std::vector<Arrived>& writes, std::string_view body);
  void bounce(MemberId member, uint64_t id, Epoch epoch = 0);
  void answer(MemberId member, const ArrivedCall& call, std::string_view body,
              std::optional<std::vector<protocol::SlotRange>> answered = std::nullopt);
  void know_listeners(MemberId member);  // all that the router has told
  void tell(MemberId member, const protocol::ScriptRan& ran);
  void tell(MemberId member, const protocol::Published& published);
  void tell(MemberId member, const protocol::Delivery& delivery, std::string_view text);
  void tell(MemberId member, const protocol::UserList& users);
  [[nodiscard]] std::vector<protocol::BackupRequest> backup_requests(MemberId member);  // since the last call
  void tell(MemberId member, const protocol::BackupReply& reply);
  void invalidate(MemberId member, std::string_view key, uint64_t by = 0);
  // There may be something for the client of this blocking command.
  void call(MemberId member, const Arrived& blocked);
  // The waiters that do not wait any more, since the last call.
  [[nodiscard]] std::vector<uint64_t> stopped(MemberId member);
  // The frames about waiting clients that the leader has got since the last call, and an answer of the leader.
  [[nodiscard]] std::vector<LockFrame> lock_frames();
  void answer_wait(const protocol::LockWaitReply& reply, std::string_view body = {});
  // What the router has to say to others, and what follows it, since the last call; and an answer of theirs.
  struct Said {
    protocol::BetweenRouters message;
    std::vector<std::string> args;  // of a call
    std::string tail;
  };
  [[nodiscard]] std::vector<Said> said(MemberId member);
  void say(MemberId member, const protocol::BetweenRouters& message, std::string_view tail = {});
  // The leader says what all processes share.
  void share(const protocol::Shared& shared);
  void split_commands(std::string_view names);  // shares that setting
  // The member says that it crashes. forwarded_crashes() counts what the leader has got of that since the last call.
  void report_crash(MemberId member, const protocol::CrashReport& report);
  [[nodiscard]] size_t forwarded_crashes() { return std::exchange(forwarded_crashes_, 0); }
  void report_exit(Incarnation exited);  // by the leader
  void break_link(MemberId member);
  void stop_reading(MemberId member);  // like a frozen process, until go_on_reading()
  void go_on_reading(MemberId member);
  // Cuts the link between the member and the router, with everything in flight. Other processes still reach both.
  void cut(MemberId member);
  std::set<uint16_t> drops_large_packets;                 // a link to one of these ports gets stuck at a large ping
  [[nodiscard]] uint16_t carrier(MemberId member) const;  // the port that the router dialled to reach the member
  void restart(MemberId member) { incarnations_[member] += 1'000'000; }  // answers as another incarnation from now on

  FakeTransport transport;
  SilentLog log;
  SeededRandom random;
  std::optional<router::Router> router;

 private:
  struct Peer {
    ConnId conn = kNoConn;
    uint16_t dialled = 0;
    uint16_t port = 0;  // the port of the member itself, when the dialled one relays the link
    peer::FakeAcceptor handshake;
    bool shaken = false;
    bool reads = true;
    std::string received;
    peer::PieceReceiver pieces;
    std::vector<Arrived> requests;
    size_t request_frames = 0;
    Cuts cuts;
    std::vector<ArrivedCall> calls;
    std::vector<uint64_t> stopped;
    std::vector<protocol::BackupRequest> backup_requests;
    std::vector<LockFrame> lock_frames;
    std::vector<Said> said;
    std::vector<protocol::Subscribe> subscriptions;
  };
  void meet_dials();
  void read_peer(Peer& peer);
  void shake_hands(Peer& peer);
  static void take_request(std::string_view& items, Arrived& arrived);
  void take_frames(Peer& peer);
  template <class Message>
  void send_frame(ConnId conn, protocol::FrameType type, const Message& message, std::string_view tail = {});
  [[nodiscard]] Peer* find(MemberId member);
  [[nodiscard]] const Peer* find(MemberId member) const;
  [[nodiscard]] Incarnation incarnation(MemberId member) const;

  const WireVersion cluster_version_;
  Now now_{1'000'000, 1'700'000'000'000};
  size_t dials_seen_ = 0;
  size_t forwarded_crashes_ = 0;
  bool accepts_ = true;
  std::set<uint16_t> cut_;  // ports
  std::vector<Peer> peers_;
  std::map<MemberId, Incarnation> incarnations_;
  TableVersion version_ = 0;
};

// The errors that a client gets at its deadline: nobody knows whether the request ran; the request did not run.
inline const std::string kUnknown = protocol::error_reply(protocol::errors::kOutcomeUnknown);
inline const std::string kDown = protocol::error_reply(protocol::errors::kClusterDown);

// A key of that slot, "k<number>". The same slot always gives the same key. It is not thread-safe.
[[nodiscard]] std::string key_in(Slot slot);

}  // namespace chainring::test
