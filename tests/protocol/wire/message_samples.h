// A message of each kind that travels in a frame.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "protocol/wire/backup_messages.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/delivery_messages.h"
#include "protocol/wire/flow_messages.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/joint_read.h"
#include "protocol/wire/lock_messages.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/router_messages.h"
#include "protocol/wire/transaction.h"
#include "protocol/wire/transaction_messages.h"
#include "tests/protocol/wire/archives.h"

namespace chainring::protocol::testing {

// Calls visit(name, frame type, message) for a message of each kind that `version` has. Raft's own is tested with raft.
template <class Visit>
void for_each_message(Visit visit, [[maybe_unused]] WireVersion version = kWireVersion) {
  visit("Probe", FrameType::probe, Probe{});
  visit("NotLeader", FrameType::not_leader, NotLeader{});
  visit("Ping", FrameType::ping, Ping{});
  visit("NameTaken", FrameType::name_taken, NameTaken{});
  visit("StatusHead", FrameType::status_wanted, StatusHead{});
  visit("Heartbeat", FrameType::heartbeat, Heartbeat{});
  visit("Grant", FrameType::grant, Grant{});
  visit("Shared", FrameType::shared,
        Shared{.settings = {SharedSetting{}}, .readers = {{}}, .crashes = {CrashReport{}}});
  visit("KeptScripts", FrameType::kept_scripts, KeptScripts{});
  visit("TableStatement", FrameType::statement, TableStatement{});
  visit("CrashReport", FrameType::crashed, CrashReport{});
  visit("ExitNotice", FrameType::exited, ExitNotice{});
  visit("TableMessage", FrameType::table, TableMessage{});
  visit("Stopped", FrameType::stopped, Stopped{});
  visit("Learned", FrameType::learned, Learned{});
  visit("RulesChecked", FrameType::rules_checked, RulesChecked{});
  visit("Level", FrameType::level, Level{});
  visit("Subscribe", FrameType::subscribe, Subscribe{});
  visit("RouterList", FrameType::routers, RouterList{.routers = {ListedRouter{}}});
  visit("Request", FrameType::request, Request{});
  visit("Reply", FrameType::reply, Reply{});
  visit("SlotsRequest", FrameType::slots_request, SlotsRequest{});
  visit("SlotsReply", FrameType::slots_reply, SlotsReply{});
  visit("WriteReply", FrameType::write_reply, WriteReply{});
  visit("TryAgain", FrameType::try_again, TryAgain{});
  visit("StopWaiting", FrameType::stop_waiting, StopWaiting{});
  visit("HoldRequests", FrameType::abandoned_reads, AbandonedReads{});  // released records have this name
  if (version >= kGrowthVersion) visit("SpareRoom", FrameType::spare_room, SpareRoom{});
  visit("Piece", FrameType::piece, Piece{});
  visit("MemoryState", FrameType::node_state, NodeState{});  // released records have this name
  visit("MemoryLevel", FrameType::memory_level, MemoryLevel{});
  visit("EvictionOffer", FrameType::eviction_offer, EvictionOffer{});
  visit("KeysRead", FrameType::keys_read, KeysRead{});
  visit("Records", FrameType::records, Records{});
  visit("Ack", FrameType::ack, Ack{});
  visit("Gap", FrameType::gap, Gap{});
  visit("AckWanted", FrameType::ack_wanted, AckWanted{});
  if (version >= kGrowthVersion) visit("Synced", FrameType::synced, Synced{});
  visit("CopyPart", FrameType::copy_part, CopyPart{});
  visit("CopyEnd", FrameType::copy_end, CopyEnd{});
  visit("Learn", FrameType::learn, Learn{});
  visit("CatchUp", FrameType::catch_up, CatchUp{});
  visit("Steps", FrameType::steps, Steps{});
  visit("Step", FrameType::steps, Step{});
  visit("StepResults", FrameType::step_results, StepResults{});
  visit("Prepare", FrameType::prepare, Prepare{});
  visit("Vote", FrameType::vote, Vote{});
  visit("Outcome", FrameType::outcome, Outcome{});
  visit("Finished", FrameType::finished, Finished{});
  visit("AskOutcome", FrameType::ask_outcome, AskOutcome{});
  visit("Listeners", FrameType::listeners, Listeners{});
  visit("ListenersKnown", FrameType::listeners_known, ListenersKnown{});
  visit("Published", FrameType::published, Published{});
  visit("Invalidated", FrameType::invalidated, Invalidated{});
  visit("BetweenRouters", FrameType::between_routers, BetweenRouters{});
  visit("ScriptRan", FrameType::script_ran, ScriptRan{});
  visit("LockWait", FrameType::lock_wait, LockWait{});
  visit("LockWaitReply", FrameType::lock_wait_reply, LockWaitReply{});
  visit("LockLeave", FrameType::lock_leave, LockLeave{});
  visit("LockGiveBack", FrameType::lock_give_back, LockGiveBack{});
  visit("CutNumber", FrameType::cut, CutNumber{});
  visit("MapRefusal", FrameType::map_refused, MapRefusal{});
  visit("RestartOrder", FrameType::restart, RestartOrder{});
  visit("UserList", FrameType::users, UserList{});
  visit("UsersQuery", FrameType::users_query, UsersQuery{});
  visit("UsersValid", FrameType::users_valid, UsersValid{});
  visit("LockMessage", FrameType::reply, LockMessage{});
  visit("ReceiptWanted", FrameType::receipt_wanted, ReceiptWanted{});
  visit("Receipt", FrameType::receipt, Receipt{});
  visit("ScriptsChange", FrameType::scripts_change, ScriptsChange{});
  visit("JoinedAnswer", FrameType::records, JoinedAnswer{});
  visit("RanLong", FrameType::ran_long, RanLong{});
  visit("StepTime", FrameType::step_time, StepTime{});
  visit("Overloaded", FrameType::overloaded, Overloaded{});
  visit("Unheard", FrameType::unheard, Unheard{});
  visit("JointRead", FrameType::slots_request, JointRead{});
  visit("TraceQuery", FrameType::trace_query, TraceQuery{});
  visit("TraceAnswer", FrameType::trace_answer, TraceAnswer{});
  visit("BackupRequest", FrameType::backup_request, BackupRequest{});
  visit("BackupReply", FrameType::backup_reply, BackupReply{});
  visit("SlotMessage", FrameType::records, SlotMessage{});
  visit("Delivery", FrameType::delivery, Delivery{});
  visit("DeliveredWanted", FrameType::delivered_wanted, DeliveredWanted{});
  visit("Delivered", FrameType::delivered, Delivered{});
  visit("ListenersMissed", FrameType::listeners_missed, ListenersMissed{});
}

inline std::string hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string out;
  for (const char c : bytes) {
    out.push_back(kDigits[static_cast<uint8_t>(c) >> 4]);
    out.push_back(kDigits[static_cast<uint8_t>(c) & 15]);
  }
  return out;
}

}  // namespace chainring::protocol::testing
