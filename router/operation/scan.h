// SCAN: a walk over the slots in their order, then over the lock keyspace. The cursor is a slot and a position
// (engine/generic/cursor.h). Both mean the same on every member, so the walk goes on after a slot has moved
// [slot-coverage].
//
// The head of the first slot walks its run of slots; usually that is all. When it reaches the end of the run before it
// has done the work that COUNT asks for, the keyspace is sparse there. Then all heads walk their slots from that place
// on, at the same time. Elements behind the place that the slowest head has reached are dropped; a later call will find
// them. So a small keyspace in hundreds of runs does not take one round trip for each run.
// Thread-safety: none.
#pragma once

#include <optional>

#include "engine/generic/scan_pass.h"
#include "router/operation/operation.h"

namespace chainring::router {

// The arguments of a SCAN as far as the router must know them.
struct ScanRequest {
  static constexpr uint64_t kCountDefault = 10;
  uint64_t cursor = 0;
  uint64_t count = kCountDefault;
  size_t count_at = 0;      // index of COUNT's value among the arguments; 0 when there is none
  bool well_formed = true;  // otherwise the request is passed on as it is, and the node that runs it answers the error
};
// nullopt when the cursor is not a number. REQUIRES: args.size() >= 2.
[[nodiscard]] std::optional<ScanRequest> parse_scan(std::span<const std::string_view> args);

class Scan final : public Operation {
 public:
  Scan(Services& services, const session::ClientRequest& request, Micros deadline);

  void start(Micros now) override;

 private:
  // What one head has found.
  struct Found {
    uint64_t cursor = 0;
    uint64_t count = 0;
    std::string_view elements;
  };
  [[nodiscard]] static std::optional<Found> parse_found(std::string_view reply);

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void call_answered(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) override;
  void call_lost(SlotsCall& call, Micros now) override;
  void try_again(Micros now) override;
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override;

  void continue_walk(Micros now);
  void ask_heads(Micros now);
  bool take(const SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body);
  void end_call(Micros now);
  void end_round(Micros now);
  bool keep_reached(std::string_view elements);
  [[nodiscard]] bool still_there(const SlotsCall& call) const;
  void wait_for_head(Micros now);
  void answer_with_found();
  [[nodiscard]] std::string command() const;

  std::vector<std::string> args_;
  std::optional<ScanRequest> scan_;
  engine::ScanPass pass_{services_.table.era()};
  uint64_t cursor_ = 0;
  bool has_ended_ = false;
  uint64_t count_ = 0;  // number of elements found
  std::string elements_;
  bool moved_ = false;  // the walk has passed the client's cursor
  bool wide_ = false;   // all heads are asked, not only the next

  // The state of the present round of calls.
  size_t missing_ = 0;
  uint64_t limit_ = 0;          // the position that all of them have reached
  bool lacked_room_ = false;    // the round has to be repeated with more
  bool count_reached_ = false;  // one head has done the work that COUNT asks for
  std::string round_;           // the elements found in this round
  RetryTimer retry_;
};

}  // namespace chainring::router
