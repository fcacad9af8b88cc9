// Serves routers. It turns their frames into requests for the scheduler, or bounces them, and it turns replies into
// frames ([client-order, run-once]; docs/design/chains.md).
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/metrics/latency.h"
#include "base/time.h"
#include "node/serve/joint_reader.h"
#include "node/serve/request_scheduler.h"
#include "node/serve/stopped_flows.h"
#include "protocol/command/command.h"
#include "protocol/wire/batch.h"
#include "session/client/request_batch.h"

namespace chainring::node {

// Whether the request is a read that any member of the chain may answer. Writes and transactions are for the head,
// whatever the flags say.
[[nodiscard]] inline bool is_replica_read(const protocol::Request& request) {
  constexpr uint16_t kHeadsOwn = protocol::kRequestWrite | protocol::kRequestTransaction;
  return (request.flags & protocol::kRequestAnyMember) != 0 && (request.flags & kHeadsOwn) == 0 && request.number == 0;
}

class RouterRequests final : private RequestSource, private AnswerSink {
 public:
  // Unsent replies on a router's link. Beyond this a tail leaves the answers to the head.
  static constexpr size_t kReplyBacklogMax = size_t{4} << 20;

  // The sender of requests by one link.
  struct Sender {
    ConnId link = kNoConn;
    Incarnation incarnation = 0;
    StoppedFlows stopped = {};
    uint64_t spare_room = 0;      // bytes [spare-room]
    size_t waiting_for_link = 0;  // parked requests
    // A parked request may run when Transport::backlog_sent() exceeds this. It is empty until one finds the link full.
    std::optional<uint64_t> clears_at = {};
    bool has_blocked_input = false;                    // such input has its turn first
    std::map<uint64_t, uint32_t> rooms_of_walks = {};  // of unanswered KEYS and SCAN, by the id of the request

    // A reply that does not fit uses the spare room up too.
    [[nodiscard]] bool take_spare_room(uint64_t bytes) {
      return std::exchange(spare_room, spare_room - std::min(spare_room, bytes)) >= bytes;
    }
  };
  struct Counts {
    std::array<uint64_t, protocol::kCommandCount> requests{};
    uint64_t bounced = 0;
    uint64_t referred = 0;  // reads that were sent back, for the head to answer
    LatencyHistogram durations;
  };

  RouterRequests(const NodeView& view, Store& store, RequestScheduler& requests, const MemberLinks& links,
                 ReplyFrames& reply_frames, session::Clients& sessions, InfoSource info, Transport& transport)
      : view_(view),
        store_(store),
        requests_(requests),
        links_(links),
        reply_frames_(reply_frames),
        sessions_(sessions),
        info_(std::move(info)),
        transport_(transport) {
    store.chains().answer_by(*this);
  }

  // Lifetime of the reference: until remove_sender().
  Sender& add_sender(ConnId link, Incarnation incarnation) {
    return senders_.insert_or_assign(link, Sender{link, incarnation}).first->second;
  }
  void remove_sender(ConnId link) {
    requests_.forget(link);
    last_sender_ = nullptr;
    senders_.erase(link);
    store_.blocking.waiters().forget_link(link);
  }

  // One request of a batch.
  struct Parsed {
    protocol::Request head;
    std::string_view payload;
    const session::ParsedRequest* batched = nullptr;  // nullptr: the payload is not parsed yet
    size_t size = 0;                                  // in its frame, in bytes
  };
  // Parses the first requests in `items`, the payload of a `request` frame, and loads their keys. The result is empty
  // if there is no whole request. Lifetime: that of `items`, and until the next call or table.
  [[nodiscard]] std::span<const Parsed> parse_batch(std::string_view items);
  void submit(const Sender& sender, const Parsed& parsed, bool is_abandoned = false);

  void on_slots_request(ConnId link, std::string_view payload, bool is_abandoned = false);
  void on_stop_waiting(ConnId link, std::string_view payload);

  [[nodiscard]] JointReader& joint_reader() { return joint_reader_; }
  void count_answered_at_once(protocol::CommandId command) {
    ++counts_.requests[static_cast<size_t>(command)];
    counts_.durations.add(0);
  }

  [[nodiscard]] RequestScheduler& scheduler() { return requests_; }
  // New requests have just filled this link again. One parked request may still run, so that these do not starve.
  void give_turn_to_parked(ConnId link) { turn_of_parked_ = link; }

  // It is these clients' turn to take elements, see KeyWaiters. REQUIRES: they are routers'.
  void call(const std::vector<KeyWaiters::Turn>& turns);
  // Blocking commands that came before their turn are not kept for long: their clients may want to stop waiting.
  void give_up_early();
  [[nodiscard]] Micros next_give_up() const { return give_up_early_at_; }

  // Tells routers which of their requests are in line. Call it once in a turn.
  void tell_who_waits();

  // Asks routers to log who overloads this node. If a long request is `running`, only its router is asked.
  void tell_overload(const Destination& running);

  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  // ---- AnswerSink
  [[nodiscard]] bool answer_for(MemberId head, const WriteAnswer& answer) override;
  void end_answers() override;
  void answer_as_head(const WriteAnswer& answer, bool committed) override;
  void request_took(Micros took) override;

  // ---- RequestSource
  void release(Slot slot, const Destination& to, std::string_view reply) override;
  void release_all(const Destination& to, std::span<const protocol::SlotRange> slots, std::string_view reply) override;
  void unsettled(Slot slot, const Destination& to) override;
  void resumed(const Destination& /*to*/) override { requests_.note_change(); }  // others may wait for the slot
  void undone(Slot slot, const Destination& to, std::optional<Slot> wanted) override;
  [[nodiscard]] bool find_room(const RequestContext& requested, size_t reply_bytes) override;
  void too_long(const RequestContext& requested, size_t reply_bytes) override;
  void ran(const Destination& to, const protocol::RanLong& run) override;
  [[nodiscard]] Micros wants_runs_from() const override;
  [[nodiscard]] Admission admit(Request& request) override;
  [[nodiscard]] bool has_room(const Request& request) override;
  [[nodiscard]] bool has_queue(const Destination& to) override;
  [[nodiscard]] size_t backlog(const Destination& to) const override { return reply_frames_.bytes_of(to.link); }
  [[nodiscard]] std::optional<Wait> after_try(Request& request, bool taken) override;
  [[nodiscard]] std::string* begin_reply(const RequestContext& requested) override;
  void end_reply(const RequestContext& requested, std::string& out, size_t begin, bool leaves) override;
  [[nodiscard]] bool send_split(const RequestContext& requested, const protocol::SplitReply& reply) override;
  void send_back(const Request& request, protocol::ReplyStatus status) override {
    send_back(request.slot, request.to, status);
  }
  void refuse(const Request& request, std::string_view why) override;
  void hold(const Request& request, session::HoldReason reason) override;
  void end_hold(const Request& request, session::HoldReason reason) override;

  // Sets the command and its arguments. Returns whether the payload is one known command whose arity fits.
  void submit_unbatched(Request& request);
  void submit_command(Request& request, const session::ParsedRequest* batched);
  [[nodiscard]] bool refuse_too_large(const Request& request);
  [[nodiscard]] bool parse(Request& request, const session::ParsedRequest* batched = nullptr);
  [[nodiscard]] std::optional<std::string> about_node(const Request& request,
                                                      std::span<const protocol::SlotRange> served);
  void read_jointly(ConnId link, const protocol::SlotsRequest& head, std::string_view body);
  void skip_joint_read(ConnId link, const protocol::SlotsRequest& head, std::string_view body);
  [[nodiscard]] bool has_other_users(const Request& request) const;
  [[nodiscard]] bool has_waited_for_link(ConnId link);
  [[nodiscard]] bool may_read(const Request& request, bool heads) const;
  [[nodiscard]] Sender& sender_of(ConnId link) {
    if (last_sender_ == nullptr || last_sender_->link != link) last_sender_ = &senders_.at(link);
    return *last_sender_;
  }
  // With `bounced`, the first stops only the request's flow, and the second all flows of the slot.
  void send_back(Slot slot, const Destination& to, protocol::ReplyStatus status);
  [[nodiscard]] Admission admit_walk(const Request& request);
  [[nodiscard]] Admission admit_in_flow(Request& request, Admission admission);
  void stop_flow(Slot slot, const Destination& to, protocol::ReplyStatus status, std::string_view body = {});
  void keep_early(const Request& request);
  void try_early(KeyWaiters::Turn turn);

  void answer(ConnId link, uint64_t request, Slot slot, protocol::ReplyStatus status, std::string_view body);
  [[nodiscard]] protocol::WriteReply write_reply(MemberId head, const WriteAnswer& answer,
                                                 protocol::ReplyStatus status) const;

  const NodeView& view_;
  Store& store_;
  RequestScheduler& requests_;
  const MemberLinks& links_;
  ReplyFrames& reply_frames_;
  session::Clients& sessions_;  // for the users, LATENCY and MEMORY PURGE
  const InfoSource info_;
  Transport& transport_;
  std::unordered_map<ConnId, Sender> senders_;      // by link
  Sender* last_sender_ = nullptr;                   // that was looked up
  std::map<KeyWaiters::Turn, OwnedRequest> early_;  // blocking commands that came before their turn
  size_t early_bytes_ = 0;
  Micros give_up_early_at_ = kNever;
  bool keeps_early_ = true;
  ConnId turn_of_parked_ = kNoConn;
  Micros tell_at_ = 0;      // when those who wait for long commands are told so again
  size_t frame_begin_ = 0;  // in the output, between begin_reply() and end_reply()
  protocol::RequestParser parser_;
  session::RequestBatch batch_;
  std::array<Parsed, session::RequestBatch::kRequestsMax> parsed_;
  protocol::Batch answers_{protocol::FrameType::write_reply};  // of the tail, until end_answers()
  Incarnation answers_to_ = 0;
  JointReader joint_reader_{view_, store_};
  Counts counts_;
};

}  // namespace chainring::node
