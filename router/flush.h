// FLUSHALL, FLUSHDB and SWAPDB: one write to every slot. Each has a number like any other write, so that none runs
// twice [run-once, slot-coverage]. Not atomic. Locks are not deleted.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>

#include "router/operation.h"

namespace chainring::router {

class Flush final : public Operation {
 public:
  static constexpr uint32_t kSlotsOut = 1024;  // slots whose write is in flight at once

  Flush(Services& services, const session::ClientRequest& request, Micros deadline)
      : Operation(services, request, deadline), bytes_(request.bytes) {}

  void start(Micros now) override;

 private:
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override { return deadline_; }
  void submit_next(Micros now);
  void settle();

  const std::string bytes_;
  uint32_t next_ = 0;     // the first slot to which no write was sent yet
  uint32_t ended_ = 0;    // slots whose write has ended
  uint32_t flushed_ = 0;  // slots that were flushed
  bool unknown_ = false;  // it is not known whether some slot was flushed
  std::string error_;     // the first error; after it no further slot is flushed
};

}  // namespace chainring::router
