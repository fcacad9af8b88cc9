#include "base/bytes.h"
#include "base/check.h"
#include "protocol/wire/backup_messages.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/delivery_messages.h"
#include "protocol/wire/flow_messages.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/lock_messages.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/router_messages.h"
#include "protocol/wire/stream_messages.h"
#include "protocol/wire/transaction_messages.h"
#include "tests/fuzz/targets.h"

namespace chainring::fuzz {
namespace {

// Whatever decodes is decoded again from its own encoding. Messages with something behind them are decoded from the
// front, as their receivers do it.
template <class Message>
void check_message(std::string_view payload) {
  Message message{};
  VersionedReader reader(payload, kWireVersion);
  reader(message);
  if (reader.failed()) return;
  ASSERT(reader.rest().size() <= payload.size(), "a message takes bytes that are there");
  const std::string bytes = encode(message, kWireVersion);
  Message back{};
  VersionedReader again(bytes, kWireVersion);
  again(back);
  ASSERT(again.complete(), "our own messages are well-formed");
  ASSERT(encode(back, kWireVersion) == bytes, "a message survives");
}

void check_payload(protocol::FrameType type, std::string_view payload) {
  using enum protocol::FrameType;
  switch (type) {
    case raft:
      break;  // tests/raft
    case kept_scripts:
      return check_message<protocol::KeptScripts>(payload);
    case scripts_change:
      return check_message<protocol::ScriptsChange>(payload);
    case receipt_wanted:
      return check_message<protocol::ReceiptWanted>(payload);
    case receipt:
      return check_message<protocol::Receipt>(payload);
    case statement:
      return check_message<protocol::TableStatement>(payload);
    case unheard:
      return check_message<protocol::Unheard>(payload);
    case large_ping:
    case large_pong:
    case statement_wanted:
    case ping:
    case pong:
    case busy:
    case timed_ping:
    case timed_pong:
      return check_message<protocol::Ping>(payload);
    case probe:
      return check_message<protocol::Probe>(payload);
    case name_taken:
      return check_message<protocol::NameTaken>(payload);
    case status_wanted:
    case status:
      return check_message<protocol::StatusHead>(payload);
    case crashed:
      return check_message<protocol::CrashReport>(payload);
    case exited:
      return check_message<protocol::ExitNotice>(payload);
    case not_leader:
      return check_message<protocol::NotLeader>(payload);
    case heartbeat:
      return check_message<protocol::Heartbeat>(payload);
    case grant:
      return check_message<protocol::Grant>(payload);
    case shared:
      return check_message<protocol::Shared>(payload);
    case table:
      return check_message<protocol::TableMessage>(payload);
    case stopped:
      return check_message<protocol::Stopped>(payload);
    case learned:
      return check_message<protocol::Learned>(payload);
    case rules_checked:
      return check_message<protocol::RulesChecked>(payload);
    case level:
      return check_message<protocol::Level>(payload);
    case routers:
      return check_message<protocol::RouterList>(payload);
    case subscribe:
      return check_message<protocol::Subscribe>(payload);
    case request:
      return check_message<protocol::Request>(payload);
    case reply:
      check_message<protocol::LockMessage>(payload);
      return check_message<protocol::Reply>(payload);
    case slots_request:
      return check_message<protocol::SlotsRequest>(payload);
    case slots_reply:
      return check_message<protocol::SlotsReply>(payload);
    case write_reply:
      return check_message<protocol::WriteReply>(payload);
    case try_again:
      return check_message<protocol::TryAgain>(payload);
    case abandoned_reads:
      return check_message<protocol::AbandonedReads>(payload);
    case spare_room:
      return check_message<protocol::SpareRoom>(payload);
    case stop_waiting:
      return check_message<protocol::StopWaiting>(payload);
    case piece:
      return check_message<protocol::Piece>(payload);
    case node_state:
      return check_message<protocol::NodeState>(payload);
    case memory_level:
      return check_message<protocol::MemoryLevel>(payload);
    case eviction_offer:
      return check_message<protocol::EvictionOffer>(payload);
    case keys_read:
      return check_message<protocol::KeysRead>(payload);
    case records:
      return check_message<protocol::Records>(payload);
    case ack:
      return check_message<protocol::Ack>(payload);
    case gap:
      return check_message<protocol::Gap>(payload);
    case ack_wanted:
      return check_message<protocol::AckWanted>(payload);
    case synced:
      return check_message<protocol::Synced>(payload);
    case copy_part:
      return check_message<protocol::CopyPart>(payload);
    case catch_up:
      return check_message<protocol::CatchUp>(payload);
    case copy_end:
      return check_message<protocol::CopyEnd>(payload);
    case learn:
      return check_message<protocol::Learn>(payload);
    case steps:
      check_message<protocol::Step>(payload);
      return check_message<protocol::Steps>(payload);
    case step_results:
      return check_message<protocol::StepResults>(payload);
    case step_time:
      return check_message<protocol::StepTime>(payload);
    case backup_request:
      return check_message<protocol::BackupRequest>(payload);
    case stream_request:
      return check_message<protocol::StreamRequest>(payload);
    case stream_reply:
      return check_message<protocol::StreamReply>(payload);
    case backup_reply:
      return check_message<protocol::BackupReply>(payload);
    case trace_query:
      return check_message<protocol::TraceQuery>(payload);
    case trace_answer:
      return check_message<protocol::TraceAnswer>(payload);
    case ran_long:
      return check_message<protocol::RanLong>(payload);
    case overloaded:
      return check_message<protocol::Overloaded>(payload);
    case prepare:
      return check_message<protocol::Prepare>(payload);
    case vote:
      return check_message<protocol::Vote>(payload);
    case outcome:
      return check_message<protocol::Outcome>(payload);
    case finished:
      return check_message<protocol::Finished>(payload);
    case ask_outcome:
      return check_message<protocol::AskOutcome>(payload);
    case listeners:
      return check_message<protocol::Listeners>(payload);
    case listeners_known:
      return check_message<protocol::ListenersKnown>(payload);
    case delivery:
      check_message<protocol::SlotMessage>(payload);
      return check_message<protocol::Delivery>(payload);
    case delivered_wanted:
      return check_message<protocol::DeliveredWanted>(payload);
    case delivered:
      return check_message<protocol::Delivered>(payload);
    case listeners_missed:
      return check_message<protocol::ListenersMissed>(payload);
    case published:
      return check_message<protocol::Published>(payload);
    case invalidated:
      return check_message<protocol::Invalidated>(payload);
    case between_routers:
      return check_message<protocol::BetweenRouters>(payload);
    case script_ran:
      return check_message<protocol::ScriptRan>(payload);
    case lock_wait:
      return check_message<protocol::LockWait>(payload);
    case lock_wait_reply:
      return check_message<protocol::LockWaitReply>(payload);
    case cut:
      return check_message<protocol::CutNumber>(payload);
    case map_refused:
      return check_message<protocol::MapRefusal>(payload);
    case restart:
      return check_message<protocol::RestartOrder>(payload);
    case users:
      return check_message<protocol::UserList>(payload);
    case users_query:
      return check_message<protocol::UsersQuery>(payload);
    case users_valid:
      return check_message<protocol::UsersValid>(payload);
    case lock_leave:
      return check_message<protocol::LockLeave>(payload);
    case lock_give_back:
      return check_message<protocol::LockGiveBack>(payload);
  }
}

}  // namespace

void fuzz_frame(std::string_view input) {
  while (true) {
    protocol::Frame frame;
    if (protocol::parse_frame(input, frame) != protocol::FrameState::ready) return;
    ASSERT(frame.size == protocol::kFrameHeaderBytes + frame.payload.size(), "a frame is its header and its payload");
    ASSERT(frame.size <= input.size(), "a frame takes bytes that are there");
    check_payload(frame.type, frame.payload);
    input.remove_prefix(frame.size);
  }
}

}  // namespace chainring::fuzz
