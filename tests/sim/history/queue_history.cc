#include "tests/sim/history/queue_history.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::sim {
namespace {

struct Fate {
  const QueueHistory::Added* added = nullptr;
  const QueueHistory::Taken* taken = nullptr;
  bool left = false;
  bool moved = false;
};

// Whether `one`, which was added first, was passed by `other`: that was taken and answered before anybody asked who
// could have got `one`.
bool is_passed(const Fate& one, const Fate& other) {
  if (one.added->queue != other.added->queue || one.added->returned >= other.added->called) return false;
  if (other.taken == nullptr || one.moved || other.moved) return false;
  if (one.left) return one.added->returned < other.taken->called;
  return one.taken != nullptr && other.taken->returned < one.taken->called;
}

// From when the client is in the wait queues of all its keys. Its router asks their heads one after the other.
Micros waits_from(const QueueHistory& history, const QueueHistory::Taken& client, Micros known_within) {
  Micros from = client.called + known_within;
  for (const QueueHistory::Script& script : history.scripts) {
    if (script.called < from) from = std::max(from, script.returned + known_within);
  }
  return from;
}

}  // namespace

std::optional<std::string> judge_queues(const QueueHistory& history, const std::string& moved_to) {
  std::map<std::string, Fate> fates;
  for (const QueueHistory::Added& added : history.added) fates[added.element].added = &added;
  for (const QueueHistory::Taken& taken : history.taken) {
    const auto fate = fates.find(taken.element);
    if (fate == fates.end()) return concat(taken.element, " was taken, and nobody has added it");
    if (fate->second.taken != nullptr) return concat(taken.element, " was taken twice");
    fate->second.taken = &taken;
  }
  for (const auto& [queue, elements] : history.left) {
    for (const std::string& element : elements) {
      Fate& fate = fates[element];
      if (fate.added == nullptr) return concat(element, " is in ", queue, ", and nobody has added it");
      if (fate.left || fate.moved) return concat(element, " is there twice");
      (queue == moved_to ? fate.moved : fate.left) = true;
      if (fate.left && fate.taken != nullptr) return concat(element, " was taken, and is still in ", queue);
    }
  }
  uint64_t missing = 0;
  std::string first;
  for (const auto& [element, fate] : fates) {
    const bool gone = fate.added->returned != kNever && fate.taken == nullptr && !fate.left && !fate.moved;
    if (gone && missing++ == 0) first = element;
  }
  if (missing > history.unknown) {
    return concat(missing, " elements are gone, ", first, " among them, and ", history.unknown, " may be");
  }
  if (history.unknown > 0) return std::nullopt;  // an element that was given back has lost its place
  for (const auto& [element, fate] : fates) {
    for (const auto& [later, other] : fates) {
      if (is_passed(fate, other)) return concat(element, " was added before ", later, ", which was taken first");
    }
  }
  return std::nullopt;
}

std::optional<std::string> judge_order_of_waiters(const QueueHistory& history, Micros at_rest, Micros known_within,
                                                  uint64_t& judged) {
  std::map<std::string, size_t> indexes;
  for (size_t i = 0; i < history.added.size(); ++i) indexes[history.added[i].element] = i;
  const Micros from = std::max(at_rest, history.last_unknown_at);  // an element that was given back has lost its place
  for (const QueueHistory::Taken& first : history.taken) {
    if (first.called < from) continue;
    const Micros known_at = waits_from(history, first, known_within);
    const size_t got = indexes[first.element];
    for (const QueueHistory::Taken& second : history.taken) {
      const size_t other = indexes[second.element];
      const QueueHistory::Added& earlier = history.added[std::min(got, other)];
      const QueueHistory::Added& later = history.added[std::max(got, other)];
      const bool in_order = earlier.called == later.called || earlier.returned < later.called;
      if (earlier.queue != later.queue || !in_order) continue;
      const bool waited_first = known_at < std::min(second.called, earlier.called) && second.called < first.returned;
      if (!waited_first) continue;
      ++judged;
      if (other < got) {
        return concat("a client waited for ", first.element, " from ", first.called, " to ", first.returned,
                      ", and one that came later got ", second.element, " (from ", second.called, " to ",
                      second.returned, "), which was added to ", earlier.queue, " at ", earlier.called);
      }
    }
  }
  return std::nullopt;
}

}  // namespace chainring::sim
