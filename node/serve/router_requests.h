// Requests that routers send to this node: they are executed, answered again, sent back, or wait for their slot or for
// a script (R10, R20, R50; docs/conversations.md, "Requests").
//
// Limits: WaitingRequests::kBytesMax of requests that wait.
//
// Thread-safety: none; one owner. The state is not owned and outlives it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/ids.h"
#include "base/latency.h"
#include "base/time.h"
#include "base/transport.h"
#include "node/node_state.h"
#include "node/serve/execution.h"
#include "node/serve/outbox.h"
#include "node/serve/waiting_requests.h"
#include "node/transaction/leader.h"
#include "protocol/command.h"
#include "protocol/messages.h"
#include "protocol/resp.h"

namespace chainring::node {

class RouterRequests {
 public:
  // Unsent replies on a router's link. Beyond this no more requests are taken from the link.
  static constexpr size_t kReplyBacklogMax = size_t{4} << 20;

  // The sender of requests by one link.
  struct Sender {
    ConnId link = kNoConn;
    Incarnation incarnation = 0;
    std::unordered_map<Slot, uint32_t> bounced = {};  // by slot, the last attempt that was bounced (R10)
  };
  struct Counts {
    std::array<uint64_t, protocol::kCommandCount> requests{};
    uint64_t bounced = 0;
    uint64_t referred = 0;  // reads that were sent back, for the head to answer
    LatencyHistogram durations;
  };

  // `home` leads the transactions over several slots. Not owned.
  RouterRequests(NodeState& state, TransactionLeader& home) : state_(state), home_(home) {}

  // Lifetime of the reference: until remove_sender().
  Sender& add_sender(ConnId link, Incarnation incarnation) {
    return senders_.insert_or_assign(link, Sender{link, incarnation}).first->second;
  }
  void remove_sender(ConnId link) {
    senders_.erase(link);
    state_.store.forget_waiters(link);
  }

  // Payloads of `request` and `slots_request` frames.
  void on_request(Sender& sender, std::string_view payload);
  void on_slots_request(ConnId link, std::string_view payload);
  void on_stop_waiting(ConnId link, std::string_view payload);

  // It is these clients' turn to take elements, see KeyWaiters. REQUIRES: they are routers'.
  void call(const std::vector<KeyWaiters::Turn>& turns);
  // Blocking commands that came before their turn are not kept for long: their clients may want to stop waiting.
  void give_up_early();
  [[nodiscard]] Micros next_give_up() const { return give_up_early_at_; }

  // Executes requests that have waited, up to a limit. Call it once in a turn, behind Store::continue_runs().
  void serve_waiting();
  // A slot is not busy any more.
  void slot_freed() { waiting_goes_on_ = true; }
  // Whether some of those that wait can be executed in the next turn.
  [[nodiscard]] bool waiting_goes_on() const { return waiting_goes_on_; }

  // See StoreSink. REQUIRES: to.link != kNoConn.
  void release(Slot slot, const Destination& to, std::string_view reply);
  void unsettled(Slot slot, const Destination& to);
  void release_all(const Destination& to, std::span<const protocol::SlotRange> slots, std::string_view reply);
  void undone(Slot slot, const Destination& to, std::optional<Slot> wanted);
  [[nodiscard]] bool answer_for(MemberId head, const WriteAnswer& answer);
  void answer_as_head(const WriteAnswer& answer, bool committed);
  void write_took(Micros took) { counts_.durations.add(took); }

  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  [[nodiscard]] bool may_read(const protocol::Request& request) const;
  [[nodiscard]] bool must_bounce(Sender& sender, const protocol::Request& request) const;
  [[nodiscard]] bool has_run(const Sender& sender, const protocol::Request& request, Micros came_at);
  void run_on_channels(const RequestContext& requested,
                       const protocol::CommandSpec& command);  // with the arguments in parser_
  void wait_again(Sender& sender, const protocol::Request& request, std::string_view command, Micros came_at);
  // `in_turn`: it has waited in line for its keys, and may go.
  void run_request(Sender& sender, const protocol::Request& request, std::string_view command, Micros came_at,
                   bool in_turn = false);
  void run_transaction(Sender& sender, const protocol::Request& request, std::string_view command, Micros came_at,
                       bool in_turn);
  void send_back(Sender& sender, const protocol::Request& request, protocol::ReplyStatus status);
  void bounce(Sender& sender, const protocol::Request& request, protocol::ReplyStatus status);
  [[nodiscard]] static Destination destination_of(const Sender& sender, const protocol::Request& request,
                                                  Micros came_at);
  [[nodiscard]] RequestContext context_of(const Sender& sender, const protocol::Request& request, Micros came_at) const;

  void wait_for_slot(Sender& sender, const protocol::Request& request, std::string_view payload);
  [[nodiscard]] bool wait_for_script(const Sender& sender, const protocol::Request& request, std::string_view command,
                                     Micros came_at, const std::string& name);
  [[nodiscard]] bool is_paused(const protocol::Request& request, std::string_view command);
  void wait_for_keys(Sender& sender, const protocol::Request& request, std::string_view command, Micros came_at,
                     uint64_t place);
  void keep_early(const Sender& sender, const protocol::Request& request, std::string_view command);
  void try_early(KeyWaiters::Turn turn);
  void tell_who_waits();
  void serve_slot(Slot slot, size_t& left);
  void serve(const WaitingRequests::Request& waited, bool busy, std::string_view error);

  void refuse(const Sender& sender, const protocol::Request& request, std::string_view why);
  void answer(ConnId link, uint64_t request, Slot slot, protocol::ReplyStatus status, std::string_view body);
  [[nodiscard]] bool send_write_reply(ConnId link, MemberId head, const WriteAnswer& answer,
                                      protocol::ReplyStatus status);

  NodeState& state_;
  TransactionLeader& home_;
  std::unordered_map<ConnId, Sender> senders_;  // by link
  WaitingRequests waiting_;
  std::map<KeyWaiters::Turn, std::string> early_;  // payloads of blocking commands that came before their turn
  size_t early_bytes_ = 0;
  Micros give_up_early_at_ = kNever;
  bool keeps_early_ = true;
  bool waiting_goes_on_ = false;
  Micros tell_at_ = 0;  // when those who wait for long commands are told so again
  protocol::RequestParser parser_;
  Counts counts_;
};

}  // namespace chainring::node
