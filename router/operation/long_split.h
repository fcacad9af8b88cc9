// A split command that is too long to be routed in one event-loop iteration. It first finds the places of all keys, and
// then sends one leg to each place.
//
// **[splits-yield]** A router splits such a command over several turns, while its client waits. It also merges a long
// reply to MGET in parts. All such commands together handle about 32,000 keys or 8 MiB in a turn.
//
// Thread-safety: none. What `placing` refers to outlives it.
#pragma once

#include <tuple>

#include "router/operation/split.h"

namespace chainring::router {

class LongSplit final : public SplitOperation {
 public:
  // REQUIRES: request.command is one that splits, each key of an MSET has its value, and no key is tracked.
  LongSplit(Services& services, const session::ClientRequest& request, Micros deadline, Placing placing);

  void start(Micros now) override;

 private:
  struct Key {
    uint32_t order;
    uint32_t begin;  // of its RESP form in the request
    uint32_t size;   // with its value, if it has one
  };
  struct Group {
    std::vector<Key> keys;
    size_t bytes = 0;
  };
  // One walk through the keys that have no leg yet. Other placement rules need a new one.
  struct Pass {
    std::string_view unplaced;  // the rest of the request
    uint32_t next_order = 0;
    std::vector<Group> groups;  // by place
    size_t next_place = 0;
    std::string leg;  // the unfinished request for that place
    size_t next_key = 0;
    std::string_view uncopied;  // the rest of the key before it
  };
  using Rules = std::tuple<std::vector<std::string>, uint64_t, std::vector<std::string>>;

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void try_again(Micros now) override;
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override { return is_sending() ? 0 : SplitOperation::next_attempt(); }

  [[nodiscard]] bool is_sending() const { return pass_.next_place < pass_.groups.size(); }
  [[nodiscard]] Rules present_rules() const;
  void begin_pass();
  void place_keys(WorkShare& share);
  [[nodiscard]] bool fill_leg(const Group& group, WorkShare& share);
  void send_legs(WorkShare& share, Micros now);

  const Placing placing_;
  const size_t step_;  // arguments for each key
  const size_t keys_;
  Micros timeout_ = 0;     // of each leg
  std::string_view name_;  // the RESP form of the command's name
  Rules rules_;
  Pass pass_;
  bool has_sent_ = false;
  bool is_whole_ = false;  // one place has all keys, and has got the request as it is
};

}  // namespace chainring::router
