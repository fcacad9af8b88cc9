// The duties of an operator who watches the cluster. Coordinators with a new disk are added again, and slots without
// any copy left are served again, empty. The notebook records what was given up.
//
// The caretaker looks into the processes instead of asking them, so that it acts on the true state.
//
// Thread-safety: none. Hosts, invariants, notebook and the world's time are not owned and outlive it.
#pragma once

#include <bitset>
#include <string>
#include <vector>

#include "tests/sim/clients/calls.h"
#include "tests/sim/clients/operator.h"
#include "tests/sim/hosts.h"
#include "tests/sim/invariants.h"

namespace chainring::sim {

class RecoveryDuties final : public Duties {
 public:
  RecoveryDuties(const Hosts& hosts, const Invariants& seen, Notebook& notebook, const Micros& world_time)
      : hosts_(hosts), seen_(seen), notebook_(notebook), world_time_(world_time) {}

  [[nodiscard]] std::vector<std::string> next() override;
  // Records which of the slots that it gave up have begun again, empty, and forgets those for which its request had no
  // effect. (The caretaker goes by the view of a leader, which may have been deposed.) Call it once more at the end.
  void update_losses();
  // The same, but only when slots have begun again. Call it after each turn of a coordinator.
  void check_begun_slots();
  // Whether it leaves slots without any copy alone. The cluster first checks that all other slots are served.
  void leave_lost_slots(bool leaves) { leaves_lost_slots_ = leaves; }
  // From now on it resumes every paused change of the ring, because the test waits for the change.
  void end_pauses() { ends_pauses_ = true; }
  using Slots = std::bitset<kSlotCount>;
  [[nodiscard]] Slots orphans() const;  // slots that no running node holds. REQUIRES: some coordinator leads

 private:
  [[nodiscard]] std::vector<std::string> add_coordinator() const;
  [[nodiscard]] std::vector<std::string> add_node() const;
  [[nodiscard]] std::vector<std::string> serve_empty();
  void note_new_beginning();
  [[nodiscard]] Slots begun(const SlotLoss& loss) const;  // the slots of this loss that have begun again, empty

  const Hosts& hosts_;
  const Invariants& seen_;
  Notebook& notebook_;
  const Micros& world_time_;
  Micros last_beginning_ = -1;
  bool leaves_lost_slots_ = false;
  bool ends_pauses_ = false;
};

}  // namespace chainring::sim
