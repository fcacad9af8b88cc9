// FLUSHALL, FLUSHDB and SWAPDB: one write to every slot. Each has a number like any other write, so that none runs
// twice [run-once, slot-coverage]. Not atomic. Locks are not deleted.
//
// A key that moves could escape to a slot that is flushed already. So during a move, the command is one transaction
// over all slots instead [move-waits-for-visits].
//
// Thread-safety: none.
#pragma once

#include "router/operation/lone_request.h"

namespace chainring::router {

class Flush final : public Operation {
 public:
  static constexpr uint32_t kSlotsOut = 1024;  // slots whose write is in flight at once

  Flush(Services& services, const session::ClientRequest& request, Micros deadline)
      : Operation(services, request, deadline), bytes_(request.bytes) {}

  void start(Micros now) override {
    era_ = services_.table.era();
    const protocol::Placement& placement = services_.table.placement();
    if (placement.changing() && !placement.holds_keys_back()) return start_transaction(now);
    while (next_ < kSlotsOut) submit_next(now);
  }

 private:
  void leg_ended(uint32_t, Ending ending, std::string_view reply, Micros now) override {
    if (is_transaction_) return answer(reply);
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
  // Writes that are in flight are given up at their own deadlines, and their results are ignored.
  void time_passed(Micros) override { answer_error(protocol::errors::kOutcomeUnknown); }
  [[nodiscard]] Micros next_attempt() const override { return is_transaction_ ? kNever : deadline_; }
  void submit_next(Micros now) {
    const uint32_t slot = next_++;
    submit_leg(slot, static_cast<Place>(slot), Leg::write, bytes_, now);
  }
  // When some slots are empty now and others are not, the client must not be told that the command did not run.
  void settle() {
    if (unknown_ || (flushed_ > 0 && flushed_ < kSlotCount)) return answer_error(protocol::errors::kOutcomeUnknown);
    answer(error_.empty() ? std::string_view("+OK\r\n") : error_);
  }

  const std::string bytes_;
  uint64_t era_ = 0;  // at the start
  bool is_transaction_ = false;
  uint32_t next_ = 0;     // the first slot to which no write was sent yet
  uint32_t ended_ = 0;    // slots whose write has ended
  uint32_t flushed_ = 0;  // slots that were flushed
  bool unknown_ = false;  // it is not known whether some slot was flushed
  std::string error_;     // the first error; after it no further slot is flushed
};

}  // namespace chainring::router
