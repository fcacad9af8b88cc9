// Tests of the judge: histories that are linearizable, and some that are not.
#include "tests/sim/history/history.h"

#include "tests/sim/history/long_value.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::sim;

namespace {

using Kind = Operation::Kind;

Operation op(size_t client, Kind kind, Micros called, Micros returned, std::string argument,
             std::optional<std::string> result = std::nullopt) {
  Operation operation;
  operation.client = client;
  operation.place = static_cast<uint64_t>(called);
  operation.key = "k";
  operation.kind = kind;
  operation.argument = std::move(argument);
  operation.called = called;
  operation.returned = returned;
  operation.outcome = Operation::Outcome::returned;
  operation.result = std::move(result);
  return operation;
}

// Commands on containers; several are a transaction.
Operation runs(size_t client, Micros called, Micros returned, std::vector<Operation::Command> commands,
               std::string result) {
  Operation operation = op(client, Kind::run, called, returned, "", std::move(result));
  operation.place = static_cast<uint64_t>(called) * 10 + client;  // no two have the same
  operation.commands = std::move(commands);
  return operation;
}

// A SET or PEXPIRE whose key is gone between 80 and 120 after it has happened.
Operation expiring(Operation operation) {
  operation.ttl_least = 80;
  operation.ttl_most = 120;
  return operation;
}

Operation unknown(Operation operation) {
  operation.outcome = Operation::Outcome::unknown;
  operation.returned = kNever;
  return operation;
}

bool fine(std::vector<Operation> operations) { return judge(std::move(operations), 100'000).linearizable; }

Grant grant(std::string owner, int64_t token, Micros called, Micros returned, Micros given_back) {
  return {.key = "lock:a",
          .owner = std::move(owner),
          .token = token,
          .called = called,
          .returned = returned,
          .ttl = 100 * kMicrosPerMilli,
          .given_back = given_back};
}

// The key is lost at some moment between 50 and 60.
bool fine_after_loss(std::vector<Operation> operations) {
  add_loss("k", {50, 60, true}, operations);
  return fine(std::move(operations));
}

}  // namespace

TEST_CASE("judge: a plain history is linearizable") {
  CHECK(fine({op(1, Kind::set, 1, 2, "a"), op(2, Kind::get, 3, 4, "", "a"), op(1, Kind::getdel, 5, 6, "", "a"),
              op(2, Kind::get, 7, 8, "", std::nullopt)}));
}

TEST_CASE("judge: a lost acknowledged write is found") {
  CHECK_FALSE(fine({op(1, Kind::set, 1, 2, "a"), op(2, Kind::get, 3, 4, "", std::nullopt)}));
}

TEST_CASE("judge: a stale read is found") {
  CHECK_FALSE(fine({op(1, Kind::set, 1, 2, "a"), op(1, Kind::set, 3, 4, "b"), op(2, Kind::get, 5, 6, "", "a")}));
}

TEST_CASE("judge: a read that goes back after another has seen the new value is found") {
  CHECK_FALSE(fine({op(1, Kind::set, 1, 2, "a"), op(1, Kind::set, 3, 20, "b"), op(2, Kind::get, 5, 6, "", "b"),
                    op(3, Kind::get, 7, 8, "", "a")}));
}

TEST_CASE("judge: concurrent operations may come in either order") {
  CHECK(fine({op(1, Kind::set, 1, 10, "a"), op(2, Kind::set, 1, 10, "b"), op(3, Kind::get, 11, 12, "", "a")}));
  CHECK(fine({op(1, Kind::set, 1, 10, "a"), op(2, Kind::set, 1, 10, "b"), op(3, Kind::get, 11, 12, "", "b")}));
}

TEST_CASE("judge: a counter that ran an increment twice, or lost one, is found") {
  CHECK(fine({op(1, Kind::incr, 1, 2, "", "1"), op(2, Kind::incr, 3, 4, "", "2")}));
  CHECK_FALSE(fine({op(1, Kind::incr, 1, 2, "", "1"), op(2, Kind::incr, 3, 4, "", "3")}));
  CHECK_FALSE(fine({op(1, Kind::incr, 1, 2, "", "1"), op(2, Kind::incr, 3, 4, "", "1")}));
}

TEST_CASE("judge: an APPEND that ran twice, or a part of a long value that was lost, is found") {
  auto over = op(1, Kind::set_part, 5, 6, "c", "4");
  over.part = 3;
  const auto reads = [&](std::string value) {
    return std::vector{op(1, Kind::set, 1, 2, "a,a"), op(1, Kind::append, 3, 4, "b", "3"), over,
                       op(2, Kind::get, 7, 8, "", std::move(value))};
  };
  CHECK(fine(reads("a,a,b,c")));
  CHECK_FALSE(fine(reads("a,a,b,b,c")));
  CHECK_FALSE(fine(reads("a,a,0,c")));
  CHECK(fine({over, op(2, Kind::get, 7, 8, "", "0,0,0,c")}));
  CHECK_FALSE(fine({op(1, Kind::append, 3, 4, "b", "2")}));
}

TEST_CASE("judge: containers answer as the engine does") {
  const std::vector pushed = {runs(1, 1, 2, {{"RPUSH", "k:a", "x", "y"}}, "2")};
  const auto then = [&](std::initializer_list<Operation> more) {
    std::vector all = pushed;
    all.insert(all.end(), more);
    return all;
  };
  const Operation::Command pop = {"LPOP", "k:a"}, move = {"LMOVE", "k:a", "k:b", "LEFT", "RIGHT"};
  CHECK(fine(then({runs(1, 3, 9, {pop}, "x"), runs(2, 3, 9, {move}, "y")})));
  CHECK(fine(then({runs(1, 3, 9, {pop}, "y"), runs(2, 3, 9, {move}, "x")})));
  CHECK_FALSE(fine(then({runs(1, 3, 9, {pop}, "x"), runs(2, 4, 9, {pop}, "x")})));
  CHECK(fine(then({runs(1, 3, 4, {move, {"LRANGE", "k:b", "0", "-1"}}, "[x [x]]")})));
  CHECK_FALSE(fine(then({runs(1, 3, 4, {move, pop}, "[x x]")})));
  const auto lost = unknown(runs(1, 3, 4, {pop}, ""));
  CHECK(fine(then({lost, runs(2, 5, 6, {pop}, "x")})));
  CHECK(fine(then({lost, runs(2, 5, 6, {pop}, "y")})));
  CHECK_FALSE(fine(then({lost, runs(2, 5, 6, {pop}, "(nil)")})));
}

TEST_CASE("judge: a member drawn at random was there, and is popped once") {
  const auto add = runs(1, 1, 2, {{"SADD", "k:a", "x", "y"}}, "2");
  const auto pop = [](Micros at, std::string member) {
    return runs(1, at, at + 1, {{"SPOP", "k:a"}}, std::move(member));
  };
  CHECK(fine({add, pop(3, "y"), pop(5, "x"), pop(7, "(nil)")}));
  CHECK_FALSE(fine({add, pop(3, "y"), pop(5, "y")}));
  CHECK_FALSE(fine({add, pop(3, "y"), pop(5, "(nil)")}));
  const auto lost = unknown(pop(3, ""));
  CHECK(fine({add, lost, pop(5, "y"), pop(7, "(nil)")}));
  CHECK(fine({add, lost, pop(5, "x"), pop(7, "(nil)")}));
  CHECK_FALSE(fine({add, lost, pop(5, "(nil)")}));
  CHECK_FALSE(fine({add, runs(1, 3, 4, {{"SRANDMEMBER", "k:a"}}, "z")}));
}

TEST_CASE("judge: keys that members may give up are gone for good, and never old") {
  const auto read = [](Micros at, std::string value) {
    return runs(2, at, at + 1, {{"MGET", "k:a", "k:b"}}, std::move(value));
  };
  const auto set = [](Micros at, const std::string& value) {
    return runs(1, at, at + 1, {{"MSET", "k:a", value, "k:b", value}}, "OK");
  };
  const auto may_be = [&](std::vector<Operation> operations) {
    return judge(std::move(operations), 100'000, true).linearizable;
  };
  CHECK(may_be({set(1, "1"), read(3, "[(nil) 1]"), read(5, "[(nil) (nil)]")}));
  CHECK_FALSE(fine({set(1, "1"), read(3, "[(nil) 1]")}));
  CHECK_FALSE(may_be({set(1, "1"), read(3, "[(nil) 1]"), read(5, "[1 1]")}));
  CHECK_FALSE(may_be({set(1, "1"), set(3, "2"), read(5, "[1 (nil)]")}));
}

TEST_CASE("judge: says what the engine would have answered") {
  const Verdict verdict = judge(
      {runs(1, 1, 2, {{"HINCRBY", "k:a", "n", "1"}}, "1"), runs(2, 3, 4, {{"HINCRBY", "k:a", "n", "1"}}, "3")}, 1000);
  CHECK_FALSE(verdict.linearizable);
  CHECK(verdict.explanation.find("runs HINCRBY k:a n 1") != std::string::npos);
  CHECK(verdict.explanation.ends_with("Behind one that gives all others it is\n  2\n"));
}

TEST_CASE("summed_up: the words of a long value, and nothing for one that nobody wrote") {
  const std::string value = "v1.7,v1.7,0,v2.19";
  std::string bytes = spelled_out(value);
  CHECK(bytes.size() == 4 * kLongPartBytes);
  CHECK(summed_up(bytes) == value);
  CHECK_FALSE(summed_up(bytes.substr(1)));
  CHECK_FALSE(summed_up(""));
  bytes[3 * kLongPartBytes - 1] = 'x';
  CHECK_FALSE(summed_up(bytes));
}

TEST_CASE("judge: a key that outlives a FLUSHALL is found") {
  const std::vector flushed = {op(1, Kind::set, 1, 2, "a"), op(2, Kind::flush, 3, 10, "")};
  const auto then = [&](Micros called, std::optional<std::string> value) {
    std::vector all = flushed;
    all.push_back(op(1, Kind::get, called, called + 1, "", std::move(value)));
    return all;
  };
  CHECK(fine(then(5, "a")));
  CHECK(fine(then(5, std::nullopt)));
  CHECK(fine(then(11, std::nullopt)));
  CHECK_FALSE(fine(then(11, "a")));
}

TEST_CASE("judge: an operation of unknown outcome may have happened, late, or not at all") {
  const auto lost = unknown(op(1, Kind::set, 1, 2, "a"));
  CHECK(fine({lost, op(2, Kind::get, 50, 51, "", "a")}));
  CHECK(fine({lost, op(2, Kind::get, 50, 51, "", std::nullopt)}));
  CHECK(fine({lost, op(2, Kind::get, 3, 4, "", std::nullopt), op(2, Kind::get, 50, 51, "", "a")}));
  CHECK_FALSE(fine({lost, op(2, Kind::get, 3, 4, "", "a"), op(2, Kind::get, 50, 51, "", std::nullopt)}));
}

TEST_CASE("judge: an operation of unknown outcome does not make a key expire") {
  const auto lost = unknown(op(1, Kind::incr, 3, 4, ""));
  const auto then = [&](std::string value) {
    return std::vector{op(1, Kind::set, 1, 2, "5"), lost, op(2, Kind::get, 9, 10, "", std::move(value))};
  };
  CHECK(fine(then("5")));
  CHECK(fine(then("6")));
  CHECK_FALSE(fine(then("1")));
}

TEST_CASE("judge: what was given up does not happen behind what its sender was told of later", "[run-once]") {
  auto given_up = unknown(op(1, Kind::set, 1, 2, "a"));
  const auto next = op(1, Kind::set, 10, 20, "b");
  const auto reads = [&](std::string value) {
    return std::vector{given_up, next, op(2, Kind::get, 30, 40, "", std::move(value))};
  };
  CHECK(fine(reads("a")));
  given_up.not_behind = next.place;
  CHECK_FALSE(fine(reads("a")));
  CHECK(fine(reads("b")));
  CHECK(fine({given_up, op(2, Kind::get, 5, 8, "", "a"), next, op(2, Kind::get, 30, 40, "", "b")}));
  CHECK(fine({given_up, op(2, Kind::get, 12, 18, "", "a"), next}));
}

TEST_CASE("judge: two winners of SET NX are found") {
  CHECK_FALSE(fine({op(1, Kind::set_nx, 1, 10, "a", "1"), op(2, Kind::set_nx, 1, 10, "b", "1")}));
  CHECK(fine({op(1, Kind::set_nx, 1, 10, "a", "1"), op(2, Kind::set_nx, 1, 10, "b", "0")}));
}

TEST_CASE("judge: a client's pipelined operations keep their order") {
  auto first = op(1, Kind::set, 1, 10, "a"), second = op(1, Kind::set, 1, 10, "b");
  first.place = 1;
  second.place = 2;
  CHECK(fine({first, second, op(2, Kind::get, 11, 12, "", "b")}));
  CHECK_FALSE(fine({first, second, op(2, Kind::get, 11, 12, "", "a")}));
}

TEST_CASE("judge_walks: a key that was there all the time and was not come upon is found") {
  const std::vector counted = {op(1, Kind::incr, 10, 20, "", "1"), op(1, Kind::incr, 30, 40, "", "2")};
  CHECK(judge_walks({{21, 25, {"other"}}}, "k", counted));
  CHECK_FALSE(judge_walks({{21, 25, {"other", "k"}}}, "k", counted));
  CHECK_FALSE(judge_walks({{15, 45, {"other"}}}, "k", counted));
  CHECK_FALSE(judge_walks({{21, kNever, {}}}, "k", counted));
}

TEST_CASE("judge_grants: locks that are held one after another are fine") {
  CHECK_FALSE(judge_grants({grant("x", 7, 10, 20, 30), grant("y", 8, 25, 40, kNever)}));
  // The second owner was told after the first one's time was up.
  CHECK_FALSE(judge_grants({grant("x", 7, 0, 20, kNever), grant("y", 8, 99'000, 101'000, kNever)}));
  // By the leader's clock, which was fast.
  CHECK_FALSE(judge_grants({grant("x", 7, 0, 20, kNever), grant("y", 8, 97'000, 98'500, kNever)}));
}

TEST_CASE("judge_grants: a lock with two holders is found") {
  CHECK(judge_grants({grant("x", 7, 10, 20, 50), grant("y", 8, 15, 40, kNever)}));
  CHECK(judge_grants({grant("x", 7, 0, 20, kNever), grant("y", 8, 90'000, 96'000, kNever)}));
  CHECK(judge_grants({grant("x", 7, 10, 20, kNever), grant("y", 8, 15, 40, 45), grant("z", 9, 50, 60, kNever)}));
}

TEST_CASE("judge_grants: a lock that its owner was told not to hold within its time is found") {
  auto held = grant("x", 7, 0, 20, 50'000);
  held.gone = 60'000;  // from the reply to the release
  CHECK(judge_grants({held}));
  held.gone = 99'000;
  CHECK_FALSE(judge_grants({held}));
  held.renewed = 40'000;
  CHECK(judge_grants({held}));
  held.gone = kNever;
  CHECK_FALSE(judge_grants({held}));
}

TEST_CASE("judge_grants: a lock that was renewed is held until the time of the renewal is over") {
  auto held = grant("x", 7, 0, 20, kNever);
  const auto next = grant("y", 8, 100'000, 110'000, kNever);
  CHECK_FALSE(judge_grants({held, next}));
  held.renewed = 50'000;
  CHECK(judge_grants({held, next}));
}

TEST_CASE("judge_grants: tokens that repeat or go back are found") {
  CHECK(judge_grants({grant("x", 7, 10, 20, 30), grant("y", 7, 40, 50, 60)}));
  CHECK(judge_grants({grant("x", 8, 10, 20, 30), grant("y", 7, 40, 50, 60)}));
  CHECK_FALSE(judge_grants({grant("x", 8, 10, 30, 30), grant("y", 7, 20, 35, 35)}));
}

TEST_CASE("judge: a key may be gone when its time may be over, and has to be when it is") {
  const auto written = expiring(op(1, Kind::set_px, 10, 20, "a"));
  CHECK(fine({written, op(2, Kind::get, 80, 85, "", "a")}));
  CHECK(fine({written, op(2, Kind::get, 80, 95, "", std::nullopt)}));
  CHECK_FALSE(fine({written, op(2, Kind::get, 80, 85, "", std::nullopt)}));
  CHECK(fine({written, op(2, Kind::get, 139, 150, "", "a")}));
  CHECK_FALSE(fine({written, op(2, Kind::get, 141, 150, "", "a")}));
  CHECK_FALSE(fine({written, op(2, Kind::get, 95, 100, "", std::nullopt), op(2, Kind::get, 101, 110, "", "a")}));
}

TEST_CASE("judge: what is written anew without a time stays") {
  const auto written = expiring(op(1, Kind::set_px, 10, 20, "a"));
  CHECK(fine({written, op(1, Kind::set, 30, 40, "b"), op(2, Kind::get, 500, 510, "", "b")}));
  CHECK_FALSE(fine({written, op(1, Kind::set, 30, 40, "b"), op(2, Kind::get, 500, 510, "", std::nullopt)}));
}

TEST_CASE("judge: PEXPIRE gives a key that is there a time, and tells whether it was there") {
  const auto expire = expiring(op(1, Kind::pexpire, 30, 40, "", "1"));
  CHECK(fine({op(1, Kind::set, 10, 20, "a"), expire, op(2, Kind::get, 120, 130, "", std::nullopt)}));
  CHECK_FALSE(fine({op(1, Kind::set, 10, 20, "a"), expire, op(2, Kind::get, 90, 100, "", std::nullopt)}));
  CHECK_FALSE(fine({expire}));
}

TEST_CASE("judge: a key whose SET is of unknown outcome may last for ever") {
  CHECK(fine({unknown(expiring(op(1, Kind::set_px, 10, 20, "a"))), op(2, Kind::get, 900, 910, "", "a")}));
}

TEST_CASE("judge_total: an increment is counted once when acknowledged, at most once when unknown, else not at all") {
  const auto refused = [](Operation operation) {
    operation.outcome = Operation::Outcome::refused;
    return operation;
  };
  const std::vector<Operation> history = {op(1, Kind::incr, 1, 2, "", "1"), unknown(op(1, Kind::incr, 3, 4, "")),
                                          refused(op(2, Kind::incr, 5, 6, "")), op(2, Kind::get, 7, 8, "", "1")};
  CHECK_FALSE(judge_total(history, 1));
  CHECK_FALSE(judge_total(history, 2));
  CHECK(judge_total(history, 0));
  CHECK(judge_total(history, 3));
}

TEST_CASE("judge_order: what was sent behind may not have happened before what was sent first") {
  const std::vector<Operation> answered = {op(1, Kind::incr, 1, 2, "", "1"), op(1, Kind::incr, 3, 4, "", "2")};
  CHECK_FALSE(judge_order({{1, 1, 9}, {2, 1, 9}, {2, 2, 9}}, answered));
  CHECK(judge_order({{1, 1, 9}, {1, 2, 9}, {2, 2, 9}}, answered));
  auto refused = answered;
  refused[1].outcome = Operation::Outcome::refused;
  CHECK_FALSE(judge_order({{1, 2, 9}}, refused));
  CHECK(judge_order({{1, 3, 9}}, refused));
  const std::vector<Operation> one_unknown = {answered[0], unknown(op(1, Kind::incr, 3, 4, ""))};
  CHECK_FALSE(judge_order({{1, 2, 9}}, one_unknown));
  CHECK(judge_order({{1, 3, 9}}, one_unknown));
}

TEST_CASE("judge_order: what had not been called when the counters were read excuses nothing") {
  const std::vector<Operation> counted = {op(1, Kind::incr, 1, 2, "", "1"), unknown(op(1, Kind::incr, 30, 40, ""))};
  CHECK(judge_order({{1, 2, 29}}, counted));
  CHECK_FALSE(judge_order({{1, 2, 30}}, counted));
}

TEST_CASE("add_loss: what was there is gone after a loss that an operator has told of, and not before") {
  const auto written = op(1, Kind::set, 1, 2, "a");
  CHECK(fine_after_loss({written, op(2, Kind::get, 40, 45, "", "a"), op(2, Kind::get, 70, 75, "", std::nullopt)}));
  CHECK(fine_after_loss({written, op(2, Kind::get, 52, 55, "", "a")}));
  CHECK(fine_after_loss({written, op(2, Kind::get, 52, 55, "", std::nullopt)}));
  CHECK_FALSE(fine_after_loss({written, op(2, Kind::get, 40, 45, "", std::nullopt)}));
  CHECK_FALSE(fine_after_loss({written, op(2, Kind::get, 70, 75, "", "a")}));
  CHECK_FALSE(fine_after_loss({written, op(1, Kind::set, 61, 65, "b"), op(2, Kind::get, 70, 75, "", std::nullopt)}));
}

TEST_CASE("add_loss: what was open then may have happened before it and again behind it") {
  auto open = op(1, Kind::incr, 40, 70, "", "1");
  open.place = 5;  // the loss itself has no place among a client's calls
  CHECK(fine_after_loss({open, op(2, Kind::get, 45, 48, "", "1"), op(2, Kind::get, 80, 85, "", "1")}));
  CHECK_FALSE(fine_after_loss({open, op(2, Kind::get, 71, 72, "", "2")}));  // the loss is between the two times
  const auto answered = op(1, Kind::incr, 40, 45, "", "1");
  CHECK_FALSE(fine_after_loss({answered, op(2, Kind::get, 80, 85, "", "1")}));
  auto refused = open;
  refused.outcome = Operation::Outcome::refused;  // when it was run again
  CHECK(fine_after_loss({refused, op(2, Kind::get, 45, 48, "", "1")}));
  CHECK_FALSE(fine_after_loss({refused, op(2, Kind::get, 80, 85, "", "2")}));
  refused.returned = kNever;  // refused on its way: it never ran
  CHECK_FALSE(fine_after_loss({refused, op(2, Kind::get, 80, 85, "", "1")}));
  CHECK_FALSE(fine_after_loss({refused, op(2, Kind::get, 45, 48, "", "1")}));
  const auto first = op(3, Kind::set, 1, 2, "z");
  auto swap = op(1, Kind::set_ifeq, 40, 70, "a");
  swap.compare = "z";
  swap.outcome = Operation::Outcome::refused;
  CHECK(fine_after_loss({first, swap, op(2, Kind::get, 45, 48, "", "a"), op(2, Kind::get, 80, 85, "", std::nullopt)}));
  CHECK_FALSE(fine_after_loss({first, swap, op(2, Kind::get, 80, 85, "", "a")}));
}

TEST_CASE("add_loss: what was open then may happen again behind what its client had answered before the loss") {
  const auto pipelined = [](Micros returned) {
    std::vector<Operation> operations = {op(1, Kind::set_nx, 41, returned, "a", "1"),
                                         op(1, Kind::set, 42, returned, "b"), op(2, Kind::get, 80, 81, "", "a")};
    operations[0].place = 1;
    operations[1].place = 2;
    return operations;
  };
  CHECK(fine_after_loss(pipelined(70)));
  CHECK_FALSE(fine_after_loss(pipelined(49)));  // both were answered: nothing brings the first one back
  CHECK_FALSE(fine(pipelined(70)));
}

TEST_CASE("add_loss: of a loss that is not certain either may be") {
  std::vector<Operation> kept = {op(1, Kind::set, 1, 2, "a"), op(2, Kind::get, 70, 75, "", "a")};
  std::vector<Operation> gone = {op(1, Kind::set, 1, 2, "a"), op(2, Kind::get, 70, 75, "", std::nullopt)};
  for (auto* history : {&kept, &gone}) {
    add_loss("k", {50, kNever, false}, *history);
    CHECK(fine(*history));
  }
}

TEST_CASE("add_loss: a lock is held no longer than until it was lost, and its token still counts") {
  std::vector<Grant> grants = {grant("x", 7, 10, 20, kNever), grant("y", 8, 60, 70, kNever)};
  CHECK(judge_grants(grants));
  add_loss({50, 60, true}, grants);
  CHECK_FALSE(judge_grants(grants));
  grants[0].gone = 55;
  CHECK(judge_grants(grants));
  add_loss({50, 60, true}, grants);
  CHECK_FALSE(judge_grants(grants));
  grants[1].token = 7;
  CHECK(judge_grants(grants));
}
