// A read of the whole keyspace: DBSIZE, KEYS, RANDOMKEY. Each head answers for its slots. Slots that were not answered
// for are asked again, at their present heads, until all have been answered for or the deadline has passed
// [slot-coverage].
//
// The lock keyspace is part of the answer.
// Thread-safety: none.
#pragma once

#include <bitset>
#include <map>

#include "engine/generic/key_pages.h"
#include "engine/generic/scan_pass.h"
#include "router/operation/merge.h"
#include "router/operation/operation.h"

namespace chainring::router {

class Fanout final : public Operation {
 public:
  // REQUIRES: request.command has Routing::all_slots and writes nothing.
  Fanout(Services& services, const session::ClientRequest& request, Micros deadline);

  void start(Micros now) override;

 private:
  using SlotSet = std::bitset<kSlotCount>;

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void call_answered(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) override;
  void call_lost(SlotsCall& call, Micros now) override;
  void try_again(Micros now) override;
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override { return std::min(deadline_, retry_.due()); }
  void ask(Micros now);
  void ask_home(Micros now);
  void abandon_moved_calls();
  [[nodiscard]] size_t count_heads() const;
  [[nodiscard]] static SlotSet slots_of(const SlotsCall& call, const std::vector<protocol::SlotRange>& ranges);
  void put_back(const SlotsCall& call) { asked_ &= ~slots_of(call, call.slots); }
  uint32_t settle(const SlotsCall& call, const protocol::SlotsReply& reply);
  void take_from_slots(std::string_view reply, uint32_t slots);
  void take(std::string_view reply, uint32_t weight);

  const std::string bytes_;
  WideMerge merge_;
  SlotSet open_;               // slots that have not been answered for
  SlotSet asked_;              // the open slots for which a call is in flight
  bool locks_open_ = true;     // the lock keyspace has not answered
  bool spares_locks_ = false;  // RANDOMKEY asks the lock keyspace only if the slots have no key
  const bool walks_keys_;      // it does not ask for scripts
  RetryTimer retry_;
  std::optional<engine::ScanPass> pass_;      // of KEYS and DBSIZE [walks-repeat]
  std::optional<uint64_t> counted_;           // of DBSIZE: the keys that this pass has found
  std::optional<engine::UniqueNames> names_;  // of KEYS
  std::string lock_names_;                    // the lock keyspace's reply to KEYS
  const bool has_pages_;
  std::map<Slot, uint64_t> pages_;  // the open slots that have begun, with their next positions [paged-keys]
  Micros timeout_ = 0;              // of each page
};

}  // namespace chainring::router
