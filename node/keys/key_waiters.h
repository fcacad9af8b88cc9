// Clients that wait for elements of keys, at the head of the keys' slot, in the order in which they came
// [waiters-queue].
//
// A waiter has no position among the slot's requests. When there is something for it, it is *called*, and its process
// sends the blocking command again. As many waiters of a key are called as it has elements; those of a stream are all
// called, since an entry is for all of them. Several may be on their way at a time, by different routers. One that
// comes before its turn has to wait for those that were there earlier, so that they get the earlier elements. A waiter
// that was called and does not come is passed over after kComesWithin, but keeps its position.
//
// XREADGROUP with CLAIM also waits for a pending entry to become idle enough. Such a waiter has a timer, which is set
// again whenever the pending entries of its stream may have changed.
//
// Whatever concerns many waiters at once is done in steps, and call() goes on with it [state-in-steps]. A waiter that
// is about to be forgotten keeps its position until then, as if the message had come later.
//
// **[waiter-turn]** Waiters are served in the order of the queue, even when they use different routers. A called waiter
// keeps its priority until its command arrives, until it stops waiting, or for kComesWithin. A command that arrives
// before its turn is held for up to 100 ms. After that its reply is null, and the client keeps waiting.
//
// Pure. Thread-safety: none; one owner. Limits: kWaitersMax, and the room that the budget leaves [state-has-room].
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/settings/memory_budget.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "engine/value_type.h"

namespace chainring::node {

class KeyWaiters {
 public:
  static constexpr size_t kWaitersMax = 1'000'000;
  static constexpr Micros kComesWithin = kMicrosPerSecond;
  // Each kind of work in a turn stops after so many steps. A step is a waiter, or one of its keys.
  static constexpr size_t kStepsMax = 8192;

  struct Waiter {
    ConnId link = kNoConn;  // of its router; kNoConn: a client of this node
    uint64_t id = 0;        // on that link, or the client's
    friend auto operator<=>(const Waiter&, const Waiter&) = default;
  };
  struct Claim {
    std::string group;
    Millis idle_min = 0;
    friend bool operator==(const Claim&, const Claim&) = default;
  };
  // What it waits for: keys of one slot and database that have values of this type.
  struct Wish {
    Slot slot = 0;
    uint8_t db = 0;
    engine::ValueType type = engine::ValueType::list;
    std::vector<std::string> keys;
    bool needs_keys = false;  // it is called, too, when a key goes or gets another type: XREADGROUP
    std::optional<Claim> claim = std::nullopt;
    friend bool operator==(const Wish&, const Wish&) = default;
  };
  // The number of elements of a value of that type, 0 when there is none.
  using Count = std::function<uint64_t(const Wish& wish, std::string_view key)>;
  // How long it is until the wish's claim may find something in this key, if no op comes; kNever when it never will.
  using UntilIdle = std::function<Micros(const Wish& wish, std::string_view key)>;

  void set_budget(const MemoryBudget& budget) { budget_ = budget; }

  // It waits from now on. If it waits for the same already, it keeps its position and can be called again. Returns
  // false when there is no room for it.
  [[nodiscard]] bool add(const Waiter& waiter, Wish wish);
  enum class Verdict : uint8_t {
    takes,  // what is there, if anything
    early,  // there is something for it, but others are on their way that were there before it: it will be called
    waits,
  };
  // It was added, and tries to take elements.
  [[nodiscard]] Verdict tries(const Waiter& waiter, Slot slot, const Count& count);
  void tried_in_vain(const Waiter& waiter, Slot slot);
  // It has seen that there is something, and will take it by other means: for kComesWithin it is as if it had been
  // called.
  void keeps_turn(const Waiter& waiter, Slot slot, Micros now);
  void remove(const Waiter& waiter, Slot slot);  // its command has run
  void leave(const Waiter& waiter, Slot slot);   // it has stopped waiting
  void forget_link(ConnId link);
  void forget_slot(Slot slot);
  // Forgets the waiters with such a wish, and gives each a turn, so that its client asks again elsewhere. The second
  // form looks at one waiter. Lifetime of what `is_misplaced` refers to: that of this object.
  using Picks = std::function<bool(const Wish&)>;
  void dismiss_if(Picks is_misplaced);
  void dismiss_if(Picks is_misplaced, const Waiter& waiter, Slot slot);

  [[nodiscard]] size_t size() const { return entries_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] bool any(Slot slot) const { return !slots_.empty() && slots_.contains(slot); }
  [[nodiscard]] std::vector<Slot> slots() const;

  // These ops were executed in the slot.
  void changed(Slot slot, std::string_view ops);
  // The waiter may have missed something: it is called as soon as it could take any.
  void check(const Waiter& waiter, Slot slot);

  // The waiters whose turn has come since the last call, and forgotten ones that have to look elsewhere: clients of
  // this node, and those that came early. Call it once in a turn.
  struct Turn {
    Slot slot = 0;
    Waiter waiter;
    friend auto operator<=>(const Turn&, const Turn&) = default;
  };
  [[nodiscard]] std::vector<Turn> call(Micros now, const Count& count, const UntilIdle& until_idle);
  // When call() has something to do; kNever while nothing has happened.
  [[nodiscard]] Micros next_call() const;

 private:
  enum class State : uint8_t {
    waits,
    comes,  // it was called
    early,  // it has come, and waits for those before it that come
    late,   // it was called and did not come
  };
  struct Entry {
    Wish wish;
    uint64_t order = 0;  // of arrival
    uint64_t added = 0;  // the same for its last add()
    Micros called_at = kNever;
    Micros idle_at = kNever;  // its entry in idle_timers_
    State state = State::waits;
    bool is_due = false;  // it is in due_readers_
  };
  using EntryKey = std::pair<Slot, Waiter>;
  using Entries = std::map<EntryKey, Entry>;
  using QueueName = std::tuple<engine::ValueType, uint8_t, std::string>;  // type, database and key
  using Line = std::map<uint64_t, Entries::iterator>;                     // by order of arrival
  // Those that wait for a key.
  struct Queue {
    Line waiting;
    Line coming;  // and those that came early
    Line late;
    Line claiming;  // those of the three lines that have a claim
    [[nodiscard]] Line& line(State state) {
      if (state == State::late) return late;
      return state == State::waits ? waiting : coming;
    }
    [[nodiscard]] bool empty() const { return waiting.empty() && coming.empty() && late.empty(); }
  };
  using Queues = std::map<QueueName, Queue>;
  // Forgets the waiters from `next` to `last` that were added before it began.
  struct Sweep {
    enum class Tells : uint8_t { nobody, own_clients, all };  // who gets a turn, to ask again elsewhere
    EntryKey next, last;
    Tells tells = Tells::nobody;
    std::optional<ConnId> link = std::nullopt;  // if set, only those of this link
    Picks picks = nullptr;                      // if set, only those with such a wish
    uint64_t added_until = 0;
  };

  [[nodiscard]] static QueueName name_of(const Wish& wish, std::string_view key) {
    return {wish.type, wish.db, std::string(key)};
  }
  void touch(Slot slot, uint8_t db, std::string_view key);
  void touch_all(const Entry& entry);
  void set_state(Entries::iterator at, State state);
  void erase(Entries::iterator at);
  [[nodiscard]] bool admit(const Waiter& waiter, const Wish& wish);
  void begin_sweep(Sweep sweep);
  void sweep();
  void touch_changed_slots();
  void give_up_late(Micros now);
  void call_touched(Micros now, const Count& count, std::vector<Turn>& turns);
  void note_called(Entries::iterator at, Micros now);
  void call(Entries::iterator at, Micros now, std::vector<Turn>& turns);
  void note_readers(const Queue& queue, bool any_entry);
  void call_readers(Micros now, std::vector<Turn>& turns);
  void set_idle_timer(Entries::iterator at, Micros when);
  void call_claimers(Micros now, const UntilIdle& until_idle, std::vector<Turn>& turns);
  void call_early(Queue& queue, uint64_t elements, Micros now, std::vector<Turn>& turns);
  [[nodiscard]] static bool shares(engine::ValueType type) { return type == engine::ValueType::stream; }

  MemoryBudget budget_;
  size_t bytes_ = 0;
  std::map<Waiter, size_t> bytes_of_clients_;  // without the queues, which they share
  std::deque<Sweep> sweeps_;
  size_t swept_steps_ = 0;                   // since the last call()
  size_t steps_ = 0;                         // of the present kind of work in call()
  std::map<Slot, QueueName> changed_slots_;  // their queues from this one on have to be touched
  std::deque<EntryKey> due_readers_;         // of streams; they have to be called
  Entries entries_;
  std::map<Slot, Queues> slots_;  // those that have waiters
  uint64_t last_order_ = 0;
  std::set<std::pair<Slot, QueueName>> touched_;
  std::set<std::pair<Slot, QueueName>> pending_changed_;  // streams with waiters that have a claim
  std::set<std::pair<Micros, EntryKey>> idle_timers_;     // when to ask UntilIdle about a waiter
  std::vector<Turn> forgotten_;
  std::set<std::pair<Micros, EntryKey>> called_;  // that have not come yet, by the time of their call
};

}  // namespace chainring::node
