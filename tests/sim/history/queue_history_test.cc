#include "tests/sim/history/queue_history.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

// Two elements that were added one after the other, and taken in this order.
QueueHistory in_order() {
  QueueHistory history;
  history.added = {{"q", "a", 1, 2}, {"q", "b", 3, 4}};
  history.taken = {{"a", 5, 6}, {"b", 7, 8}};
  return history;
}

TEST_CASE("judge_queues: elements are taken once, or left, or moved") {
  QueueHistory history = in_order();
  CHECK_FALSE(judge_queues(history, "moved"));
  history.left["moved"] = {"b"};
  CHECK_FALSE(judge_queues(history, "moved"));
  history.taken.pop_back();
  CHECK_FALSE(judge_queues(history, "moved"));
  history.left = {{"q", {"b"}}};
  CHECK_FALSE(judge_queues(history, "moved"));
}

TEST_CASE("judge_queues: it finds what was taken twice, is gone, came from nowhere, or is there still") {
  QueueHistory twice = in_order();
  twice.taken.push_back({"a", 9, 10});
  CHECK(judge_queues(twice, "moved"));
  QueueHistory gone = in_order();
  gone.taken.pop_back();
  CHECK(judge_queues(gone, "moved"));
  gone.unknown = 1;
  CHECK_FALSE(judge_queues(gone, "moved"));
  QueueHistory made_up = in_order();
  made_up.taken.push_back({"c", 9, 10});
  CHECK(judge_queues(made_up, "moved"));
  QueueHistory still_there = in_order();
  still_there.left["q"] = {"a"};
  CHECK(judge_queues(still_there, "moved"));
}

TEST_CASE("judge_queues: an element that was added first is not passed") {
  QueueHistory history = in_order();
  history.taken = {{"b", 5, 6}, {"a", 7, 8}};
  CHECK(judge_queues(history, "moved"));
  history.taken = {{"b", 5, 7}, {"a", 6, 8}};  // they were taken at one time
  CHECK_FALSE(judge_queues(history, "moved"));
  history.taken = {{"b", 5, 6}};
  history.left["q"] = {"a"};
  CHECK(judge_queues(history, "moved"));
}

TEST_CASE("judge_order_of_waiters: who waits first gets what comes first") {
  QueueHistory history;
  history.added = {{"q", "a", 300, 310}, {"q", "b", 300, 310}, {"r", "c", 320, 330}};
  history.taken = {{"a", 0, 320}, {"b", 100, 320}};
  uint64_t judged = 0;
  CHECK_FALSE(judge_order_of_waiters(history, 0, 50, judged));
  CHECK(judged == 1);
  history.taken = {{"b", 0, 320}, {"a", 100, 320}};
  CHECK(judge_order_of_waiters(history, 0, 50, judged));
  CHECK_FALSE(judge_order_of_waiters(history, 50, 50, judged));  // heads may have changed before
  CHECK_FALSE(judge_order_of_waiters(history, 0, 150, judged));  // they came at about one time
  history.last_unknown_at = 10;                                  // "a" may have been given back
  CHECK_FALSE(judge_order_of_waiters(history, 0, 50, judged));
  history.last_unknown_at = 0;
  history.scripts = {{10, 120}};  // it may have held both up
  CHECK_FALSE(judge_order_of_waiters(history, 0, 50, judged));
  history.scripts = {{60, 120}};  // the first one was waiting already
  CHECK(judge_order_of_waiters(history, 0, 50, judged));
  history.taken = {{"c", 0, 340}, {"a", 100, 320}};  // another queue
  CHECK_FALSE(judge_order_of_waiters(history, 0, 50, judged));
}

}  // namespace
}  // namespace chainring::sim
