// What the router has seen of scripts and functions whose declared keys are in one slot. Such a script may still use
// undeclared keys of other slots. It then begins again, behind what its client has sent since. So a script that may
// well do that runs alone among its client's requests [client-order], and one that keeps doing it is sent as a
// transaction over several slots at once.
//
// **[script-habits]** A habit belongs to a script and a slot. The script's general habit serves the slots that have
// none. Both fade: the router tries the one slot again and again, and trusts the script after a few runs that stayed
// there. A change of the placement rules resets all habits.
//
// Thread-safety: none. Limits: beyond kHabitsMax, it forgets all.
#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "engine/script/sha1.h"
#include "protocol/command/command.h"
#include "protocol/slot.h"
#include "router/operation/lone_request.h"

namespace chainring::router {

class SpanningScripts {
 public:
  static constexpr size_t kHabitsMax = 65'536;
  static constexpr uint8_t kTrustedAfter = 8;  // runs in a row that have stayed in their slot
  static constexpr uint8_t kUntriedMax = 128;  // runs between two trials; each failed trial doubles their number

  enum class Way : uint8_t { pipelined, trial, spanning };

  // `named`: the script's text or SHA1, or the function's name. `place`: of its declared keys.
  [[nodiscard]] Way way_of(std::string_view named, Place place) { return way_by(find(named, place)); }
  // The same for a run that is sent now.
  [[nodiscard]] Way take_way(std::string_view named, Place place) {
    Habit* const habit = find(named, place);
    const Way way = way_by(habit);
    if (way == Way::spanning) --habit->untried;
    return way;
  }
  void note_run(const protocol::CommandSpec& command, std::string_view named, Place place, bool has_spanned) {
    if (habits_.size() >= kHabitsMax) forget();
    learn(protocol::key_hash(named), place, has_spanned);
    const bool is_text = command.id == protocol::CommandId::eval || command.id == protocol::CommandId::eval_ro;
    if (is_text) learn(protocol::key_hash(engine::sha1_hex(named)), place, has_spanned);
  }
  void forget() { habits_.clear(); }

 private:
  static constexpr Place kAnyPlace = kPlaceCount;

  struct Habit {
    uint8_t doubts = 0;    // so many more runs have to stay in their slot
    uint8_t untried = 0;   // so many runs are left until the next trial
    uint8_t interval = 0;  // the value of `untried` after the next failed trial

    void note(bool has_spanned) {
      doubts = has_spanned ? kTrustedAfter : static_cast<uint8_t>(std::max(doubts - 1, 0));
      untried = has_spanned ? interval : 0;
      interval = has_spanned ? static_cast<uint8_t>(std::clamp<int>(2 * interval, 1, kUntriedMax)) : 0;
    }
  };

  [[nodiscard]] static Way way_by(const Habit* habit) {
    if (habit != nullptr && habit->untried > 0) return Way::spanning;
    return habit == nullptr || habit->doubts > 0 ? Way::trial : Way::pipelined;
  }
  [[nodiscard]] Habit* find(std::string_view named, Place place) {
    const uint64_t script = protocol::key_hash(named);
    auto at = habits_.find({script, place});
    if (at == habits_.end()) at = habits_.find({script, kAnyPlace});
    return at == habits_.end() ? nullptr : &at->second;
  }
  // Only the first run in a slot says something about the other slots.
  void learn(uint64_t script, Place place, bool has_spanned) {
    if (!habits_.contains({script, place})) habits_[{script, kAnyPlace}].note(has_spanned);
    habits_.try_emplace({script, place}, Habit{.interval = 1}).first->second.note(has_spanned);
  }

  boost::unordered_flat_map<std::pair<uint64_t, Place>, Habit> habits_;  // by the script's hash
};

// A run of a script or function in one slot, which shows whether it stays there.
class TrialRun final : public LoneRequest {
 public:
  // `scripts` is not owned and outlives it.
  TrialRun(Services& services, const session::ClientRequest& request, Micros deadline, Place place, uint16_t flags,
           std::string_view bytes, SpanningScripts& scripts)
      : LoneRequest(services, request, deadline, place, flags, bytes),
        scripts_(scripts),
        command_(*request.command),
        named_(request.args[1]),
        place_(place) {}

 private:
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override {
    if (ending == Ending::replied && !reply.starts_with('-') && !has_spanned)
      scripts_.note_run(command_, named_, place_, false);
    LoneRequest::leg_ended(leg, ending, reply, now);
  }

  SpanningScripts& scripts_;
  const protocol::CommandSpec& command_;
  const std::string named_;
  const Place place_;
};

}  // namespace chainring::router
