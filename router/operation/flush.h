// FLUSHALL, FLUSHDB and SWAPDB in a cluster with keys in several slots. Locks are not deleted.
//
// The command is one transaction over all slots. If split-commands lists it, or if the nodes lack the memory for that
// transaction, it is one write to every slot instead. Each of these has a number like any other write, so that none
// runs twice [run-once, slot-coverage]. A key that moves could escape to a slot that is flushed already, so the command
// is never split during a move [move-waits-for-visits].
//
// Thread-safety: none.
#pragma once

#include "protocol/wire/runs.h"
#include "router/operation/lone_request.h"
#include "router/transaction/split_commands.h"

namespace chainring::router {

class Flush final : public Operation {
 public:
  static constexpr uint32_t kSlotsOut = 1024;  // slots whose write is in flight at once

  Flush(Services& services, const session::ClientRequest& request, Micros deadline, bool is_split)
      : Operation(services, request, deadline), bytes_(request.bytes), is_split_(is_split) {}

  void start(Micros now) override {
    timeout_ = deadline_ - now;
    if (is_split_ && can_split()) return start_writes(now);
    start_transaction(now);
  }

 private:
  static constexpr std::string_view kDone = "+OK\r\n";

  [[nodiscard]] bool can_split() const {
    const protocol::Placement& placement = services_.table.placement();
    return next_ == 0 && (!placement.changing() || placement.holds_keys_back());
  }
  void start_writes(Micros now) {
    is_transaction_ = false;
    era_ = services_.table.era();
    wait_until(now + timeout_);
    while (next_ < kSlotsOut) submit_next(now);
  }
  void leg_ended(uint32_t, Ending ending, std::string_view reply, Micros now) override {
    if (is_transaction_ && reply == kDone) return await_heads();
    if (is_transaction_) return is_too_large_to_be_atomic(reply) && can_split() ? start_writes(now) : answer(reply);
    ++ended_;
    const bool done = ending == Ending::replied && !reply.starts_with('-');
    if (done) ++flushed_;
    unknown_ = unknown_ || ending == Ending::unknown;
    if (!done && error_.empty()) error_ = reply;
    if (error_.empty() && next_ < kSlotCount) return submit_next(now);
    if (ended_ < next_) return;
    flushed_ == 0 && !unknown_ && services_.table.era() != era_ ? start_transaction(now) : settle();
  }
  void start_transaction(Micros now) {
    is_transaction_ = true;
    submit_leg(0, 0, spanning_flags(flags(true) | protocol::kRequestSingle), single_transaction(bytes_), now);
  }
  // The heads apply the decision after the reply, which takes a while. A read of their slots waits for that, so that
  // the client's next commands find the cluster ready, and get no invalidation for this one.
  void await_heads() {
    SlotsOfLanes slots_of;
    for (const protocol::TableRange& range : services_.table.message().ranges) {
      if (Lane* const lane = services_.links.open_lane(range.first))
        protocol::append_run(slots_of[lane], protocol::SlotRange{range.first, range.last});
    }
    awaited_heads_ = slots_of.size();
    if (awaited_heads_ == 0) return answer(kDone);
    for (auto& [lane, slots] : slots_of) send_own_call(*lane, 0, std::move(slots), "*1\r\n$6\r\nDBSIZE\r\n");
  }
  void call_answered(SlotsCall& call, const protocol::SlotsReply&, std::string_view, Micros now) override {
    call_lost(call, now);
  }
  void call_lost(SlotsCall&, Micros) override {
    if (--awaited_heads_ == 0) answer(kDone);
  }
  // Writes that are in flight are given up at their own deadlines, and their results are ignored.
  void time_passed(Micros) override {
    is_transaction_ ? answer(kDone) : answer_error(protocol::errors::kOutcomeUnknown);
  }
  [[nodiscard]] Micros next_attempt() const override {
    return is_transaction_ && awaited_heads_ == 0 ? kNever : deadline_;
  }
  void submit_next(Micros now) {
    const uint32_t slot = next_++;
    submit_leg(slot, static_cast<Place>(slot), Leg::write, bytes_, now);
  }
  // When some slots are empty now and others are not, the client must not be told that the command did not run.
  void settle() {
    if (unknown_ || (flushed_ > 0 && flushed_ < kSlotCount)) return answer_error(protocol::errors::kOutcomeUnknown);
    answer(error_.empty() ? kDone : error_);
  }

  const std::string bytes_;
  const bool is_split_;
  Micros timeout_ = 0;
  uint64_t era_ = 0;  // when the writes began
  bool is_transaction_ = false;
  size_t awaited_heads_ = 0;
  uint32_t next_ = 0;     // the first slot to which no write was sent yet
  uint32_t ended_ = 0;    // slots whose write has ended
  uint32_t flushed_ = 0;  // slots that were flushed
  bool unknown_ = false;  // it is not known whether some slot was flushed
  std::string error_;     // the first error; after it no further slot is flushed
};

}  // namespace chainring::router
