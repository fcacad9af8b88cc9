// Frames: the unit in which peers (nodes, routers, coordinators) exchange messages after the PEER handshake.
// docs/wire.md specifies the encoding, protocol/wire/messages.h the payloads.
//
// Thread-safety: none needed; functions over the caller's buffers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "base/shared_bytes.h"
#include "base/world/transport.h"
#include "protocol/resp.h"

namespace chainring::protocol {

// Pinned: a number on the wire never changes its meaning.
enum class FrameType : uint16_t {
  raft = 1,            // coordinator <-> coordinator: raft/message.h
  probe = 2,           // coordinator <-> coordinator, when a link begins and every second: Probe
  not_leader = 3,      // coordinator -> node, router: NotLeader
  ping = 4,            // to a node, and between coordinators, by the side that connected: Ping
  pong = 5,            // the other way: Ping
  name_taken = 6,      // coordinator -> node, router, coordinator: NameTaken
  status_wanted = 7,   // node, router, coordinator -> coordinator: StatusHead
  status = 8,          // the other way: StatusHead, then JSON
  exited = 9,          // dying node or its parent -> coordinator -> coordinator, router: ExitNotice
  heartbeat = 10,      // node -> coordinator: Heartbeat
  grant = 11,          // coordinator -> node: Grant
  table = 12,          // coordinator -> node, router: TableMessage
  stopped = 13,        // node -> coordinator: Stopped
  level = 14,          // coordinator -> node: Level
  subscribe = 15,      // router -> coordinator: Subscribe
  learned = 16,        // node -> coordinator: Learned
  rules_checked = 17,  // node -> coordinator: RulesChecked
  shared = 18,         // coordinator -> node, router: Shared
  crashed = 19,        // dying process -> every peer; node, router -> coordinator: CrashReport
  request = 20,        // router or node -> node or coordinator: Request, or to a node a batch of them
  reply = 21,          // the other way: Reply
  slots_request = 22,  // router -> node: SlotsRequest
  slots_reply = 23,    // the other way: SlotsReply
  write_reply = 24,    // tail -> router: a batch of WriteReply
  try_again = 25,      // node -> router: TryAgain
  stop_waiting = 26,   // router -> node: StopWaiting
  piece = 27,          // router <-> node: Piece
  node_state = 28,     // node -> router: NodeState
  routers = 29,        // coordinator -> router: RouterList
  records = 30,        // member -> successor: Records
  ack = 31,            // successor -> predecessor: Ack
  gap = 32,            // successor -> predecessor: Gap
  copy_part = 33,      // tail -> learner: CopyPart, then ops
  copy_end = 34,       // tail -> learner: CopyEnd
  learn = 35,          // learner -> tail: Learn
  ack_wanted = 36,     // member -> successor: AckWanted
  synced = 96,         // member -> successor: Synced
  catch_up = 40,       // tail -> learner: CatchUp, then records
  // Eviction: protocol/wire/eviction_messages.h.
  memory_level = 37,    // member -> head: MemoryLevel
  eviction_offer = 38,  // the other way: EvictionOffer
  keys_read = 39,       // member -> head: KeysRead
  // Remembered replies: protocol/wire/chain_messages.h.
  receipt_wanted = 76,  // node -> router: ReceiptWanted
  receipt = 77,         // the other way: Receipt
  // Between heads of slots: protocol/wire/transaction_messages.h.
  prepare = 41,       // home -> part: Prepare
  vote = 42,          // the other way: Vote
  outcome = 43,       // home -> part: Outcome, then perhaps a CutNumber
  finished = 44,      // the other way: Finished
  ask_outcome = 45,   // part -> home: AskOutcome
  steps = 46,         // home -> part: Steps, then each Step
  step_results = 47,  // the other way: StepResults
  // Traces of moved keys: protocol/wire/move_messages.h.
  trace_query = 48,   // head -> head: TraceQuery
  trace_answer = 49,  // the other way: TraceAnswer
  // Channels: protocol/wire/channel_messages.h.
  listeners = 50,        // router or node -> node or leader: Listeners
  listeners_known = 51,  // the other way: ListenersKnown
  published = 52,        // node -> router or node: Published
  invalidated = 53,      // node or leader -> router: Invalidated
  between_routers = 54,  // router -> node -> other routers: BetweenRouters
  script_ran = 55,       // node -> router: ScriptRan
  // Messages that slots keep.
  delivery = 56,          // head -> router or node: Delivery, then the text
  delivered_wanted = 57,  // node -> router or node: DeliveredWanted
  delivered = 58,         // router or node -> node: Delivered
  listeners_missed = 59,  // node or leader -> router or node: ListenersMissed
  // Waiting for locks: protocol/wire/lock_messages.h.
  lock_wait = 60,        // router or node -> coordinator: LockWait, then the command
  lock_wait_reply = 61,  // the other way: LockWaitReply, then the reply
  lock_leave = 62,       // router or node -> coordinator: LockLeave
  lock_give_back = 63,   // router or node -> coordinator: LockGiveBack
  // Append-only logs: protocol/wire/log_messages.h.
  cut = 64,          // node <-> node, router, coordinator: CutNumber
  map_refused = 65,  // coordinator -> node: MapRefusal
  // protocol/wire/stop_messages.h.
  restart = 66,  // coordinator -> node, router, coordinator: RestartOrder
  // protocol/wire/user_messages.h.
  users = 67,        // coordinator or node -> any process: UserList
  users_query = 68,  // router, coordinator -> coordinator: UsersQuery
  users_valid = 69,  // the other way: UsersValid
  // Like ping and pong, but a witness measures their time.
  timed_ping = 70,  // node -> node: Ping
  timed_pong = 71,  // the other way: Ping
  // Flow control: protocol/wire/flow_messages.h.
  abandoned_reads = 72,  // router -> node: AbandonedReads
  busy = 73,             // node -> the side that connected: Ping
  spare_room = 95,       // router -> node: SpareRoom
  // For a recovery.
  scripts_change = 78,    // coordinator -> node: ScriptsChange
  kept_scripts = 80,      // coordinator -> node: KeptScripts
  statement_wanted = 81,  // coordinator -> node, router: Ping
  statement = 82,         // the other way: TableStatement
  // For SLOWLOG and the log.
  ran_long = 83,    // node -> router: RanLong
  step_time = 84,   // part -> home: StepTime
  overloaded = 85,  // node -> router: Overloaded
  // Checks of the network path.
  large_ping = 86,  // node, router -> node: Ping, then padding
  large_pong = 87,  // the other way: Ping, then padding
  unheard = 88,     // node -> the side that connected: Unheard
  // Backups: protocol/wire/backup_messages.h.
  backup_request = 89,  // router -> node: BackupRequest
  backup_reply = 90,    // the other way: BackupReply
  // The stream to followers: protocol/wire/stream_messages.h.
  stream_request = 97,  // router -> node: StreamRequest
  stream_reply = 98,    // the other way: StreamReply
};

// Header: payload length u32, type u16, wire version u16; little-endian.
inline constexpr size_t kFrameHeaderBytes = 8;
// The longest request fits with its header. So does its record: the request's ops and the answers that settle
// retries. Code that fills frames with clients' data bounds that data: replies by kReplyBytesMax, records in
// node/chain/chain.h.
inline constexpr size_t kFramePayloadMax = size_t{kRequestBytesMax} + (size_t{64} << 20);

struct Frame {
  FrameType type{};
  std::string_view payload;  // into the input
  size_t size = 0;           // header and payload
  WireVersion version = 0;

  // Returns nullopt unless the payload is exactly one such message.
  template <class Message>
  [[nodiscard]] std::optional<Message> read() const {
    return decode<Message>(payload, version);
  }
  // Decodes the message at the front of the payload, whose rest becomes `tail`. Returns false if it is malformed.
  [[nodiscard]] bool split(auto& message, std::string_view& tail) const {
    VersionedReader reader(payload, version);
    reader(message);
    tail = reader.rest();
    return !reader.failed();
  }
};

// What the header says about a payload.
struct FrameLabel {
  FrameType type{};
  // Only the last frames of a crashing process have 0. They are prepared at its start, so their form never changes.
  WireVersion version = 0;
};

// The label for a frame that leaves now [cluster-version].
[[nodiscard]] inline FrameLabel label(FrameType type, const Transport& transport) {
  return {type, transport.version().current()};
}

// A part of a large frame, whose next bytes follow (peer/pieces.h).
struct Piece {
  uint8_t stream = 0;  // the same in all pieces of a frame, and free again behind the last one
  FrameType type{};
  uint32_t size = 0;  // of the whole payload
  void fields(auto& a) { a(stream, type, size); }
};

enum class FrameState { need_more, ready, error };
// Looks for one frame at the front of `input`. After `error` the stream cannot be trusted, and the connection has to
// be closed. The caller checks the version by ClusterVersion::accept_frame().
[[nodiscard, gnu::flatten]] inline FrameState parse_frame(std::string_view input, Frame& frame) {
  if (input.size() < kFrameHeaderBytes) return FrameState::need_more;
  ByteReader header(input.substr(0, kFrameHeaderBytes));
  uint32_t payload = 0;
  header(payload, frame.type, frame.version);
  if (payload > kFramePayloadMax) return FrameState::error;
  frame.size = kFrameHeaderBytes + payload;
  if (input.size() < frame.size) return FrameState::need_more;
  frame.payload = input.substr(kFrameHeaderBytes, payload);
  return FrameState::ready;
}

// Decodes the message at the front of a payload. `tail` is the rest of the payload. Returns false when the message is
// malformed.
template <class Message>
[[nodiscard]] bool split_payload(std::string_view payload, Message& message, std::string_view& tail) {
  ByteReader reader(payload);
  reader(message);
  tail = reader.rest();
  return !reader.failed();
}

// The frame that begins at `start` goes up to the end of `out`, and `following` bytes further.
inline void end_frame(std::string& out, size_t start, size_t following = 0) {
  const size_t payload = out.size() + following - start - kFrameHeaderBytes;
  ASSERT(payload <= kFramePayloadMax, "frames are built within their limit");
  const auto length = static_cast<uint32_t>(payload);
  std::memcpy(&out[start], &length, sizeof length);
}
// Appends a frame whose payload is written by `write`, without copying it a second time.
template <class Write>
void append_frame(std::string& out, FrameLabel label, Write&& write) {
  const size_t start = out.size();
  ByteWriter header(out);
  header(uint32_t{0}, label.type, label.version);  // the length is filled in below
  write(out);
  end_frame(out, start);
}
template <class Message>
void append_frame(std::string& out, FrameLabel label, const Message& message, std::string_view tail) {
  append_frame(out, label, [&](std::string& body) {
    VersionedWriter{body, label.version}(message);
    body.append(tail);
  });
}

// Sends a frame whose payload is `front` and then `tail`. Both are shared where they can be, see Transport::write().
// On a dead connection it is lost.
void write_frame(Transport& transport, ConnId conn, FrameLabel label, std::string_view front, std::string_view tail);

// Sends a message in the cluster version. On a dead connection it is lost.
void send_frame(Transport& transport, ConnId conn, FrameType type, const auto& message, std::string_view tail = {}) {
  if (tail.size() > kUnsharedBytesMax) [[unlikely]] {
    return write_frame(transport, conn, label(type, transport), encode(message, transport.version().current()), tail);
  }
  if (std::string* const out = transport.output(conn)) append_frame(*out, label(type, transport), message, tail);
}

// Appends the header of a frame and a message in one step. end_frame() follows.
template <class Message>
void begin_frame(std::string& out, FrameLabel label, Message message) {
  auto write = [&](const auto&... fields) { ByteWriter{out}(uint32_t{0}, label.type, label.version, fields...); };
  message.fields(write);  // REQUIRES: it names all its fields in one call
}

}  // namespace chainring::protocol
