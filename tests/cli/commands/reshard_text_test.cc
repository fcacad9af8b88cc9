#include "cli/commands/reshard_text.h"

#include "tests/support/fixtures.h"

namespace chainring::cli {
namespace {

constexpr Micros kSecond = kMicrosPerSecond;

client::ReshardReport half_way() {
  client::ReshardReport report;
  report.state = client::ReshardState::moving;
  report.change = "add n4";
  report.slots_total = 12288;
  report.slots_left = 6144;
  report.keys_copied = 5000;
  report.bytes_copied = 41'200'000;
  report.running_ms = report.left_ms = 2000;
  return report;
}

client::ReshardReport left(int64_t slots, int64_t bytes) {
  client::ReshardReport report = half_way();
  report.slots_left = slots;
  report.bytes_copied = bytes;
  report.left_ms = -1;
  return report;
}

}  // namespace

TEST_CASE("bytes_text: three digits or so, and a unit") {
  CHECK(bytes_text(0) == "0 B");
  CHECK(bytes_text(999) == "999 B");
  CHECK(bytes_text(1000) == "1.0 kB");
  CHECK(bytes_text(999'949) == "999.9 kB");
  CHECK(bytes_text(999'950) == "1.0 MB");
  CHECK(bytes_text(41'234'567) == "41.2 MB");
  CHECK(bytes_text(5'000'000'000) == "5.0 GB");
  CHECK(bytes_text(INT64_MAX) == "9223372.0 TB");
}

TEST_CASE("duration_text: as coarse as it is long") {
  CHECK(duration_text(0) == "0.0 s");
  CHECK(duration_text(9'900'000) == "9.9 s");
  CHECK(duration_text(9'960'000) == "10 s");
  CHECK(duration_text(59 * kSecond) == "59 s");
  CHECK(duration_text(200 * kSecond) == "3 min 20 s");
  CHECK(duration_text(7500 * kSecond) == "2 h 5 min");
}

TEST_CASE("progress_line: shows the leader's figures, and a rate of zero only for a standstill") {
  client::ReshardReport report = half_way();
  report.percent = 10;
  report.bytes_per_s = 3000;
  report.slots_per_s = 70;
  CHECK(progress_line("", report) == "[##..................] 10 %  6144 of 12288 slots  41.2 MB  3.0 kB/s  2.0 s left");
  report.bytes_per_s = 0;
  CHECK(progress_line("", report).ends_with("MB  70 slots/s  2.0 s left"));
  report.slots_per_s = 0;
  report.left_ms = -1;
  CHECK(progress_line("", report).ends_with("MB  0 B/s"));
}

TEST_CASE("progress_line: bar, slots, bytes, rate, time left") {
  CHECK(progress_line("add n4", half_way()) ==
        "add n4 [##########..........] 50 %  6144 of 12288 slots  41.2 MB  20.6 MB/s  2.0 s left");
  CHECK(progress_line("x", left(12288, 0)) == "x [....................] 0 %  0 of 12288 slots  0 B");
  CHECK(contains(progress_line("x", left(0, 5)), "[####################] 100 %  12288 of 12288"));
}

TEST_CASE("progress_line: says why nothing moves") {
  client::ReshardReport report = half_way();
  report.state = client::ReshardState::waiting;
  report.trouble = "n4 has lost its lease";
  CHECK(progress_line("add n4", report) ==
        "add n4 [##########..........] 50 %  6144 of 12288 slots  41.2 MB  waiting: n4 has lost its lease");
  report.trouble = "waiting for node n4";
  CHECK(progress_line("", report).ends_with("41.2 MB  waiting for node n4"));
  report.state = client::ReshardState::paused;
  CHECK(contains(progress_line("add n4", report), "41.2 MB  paused"));
}

TEST_CASE("progress_line: before it is known what moves, bytes are those of another change") {
  client::ReshardReport report = half_way();
  report.slots_total = report.slots_left = 0;
  CHECK(progress_line("add n4", report) == "add n4 [....................] 0 %  0 of 0 slots");
}

TEST_CASE("progress_line: numbers that make no sense make no picture that makes none") {
  client::ReshardReport report = half_way();
  for (const auto& [total, remaining] : {std::pair<int64_t, int64_t>{0, 0}, {10, 20}, {-5, 3}, {10, -7}}) {
    report.slots_total = total;
    report.slots_left = remaining;
    const std::string line = progress_line("x", report);
    INFO(line);
    CHECK(line.find(']') - line.find('[') == 21);
  }
}

TEST_CASE("reshard_text: idle, or what moves") {
  CHECK(reshard_text(client::ReshardReport{}) == "idle");
  CHECK(reshard_text(half_way()).starts_with("add n4 [##########"));
  client::ReshardReport repair = half_way();
  repair.change.clear();
  CHECK(reshard_text(repair).starts_with("repair ["));
}

TEST_CASE("totals_text: bytes only when they are known") {
  const auto report =
      client::parse_reshard(R"({"last":{"change":"add n4","slots":8000,"bytes_copied":41200000,"took_ms":812}})");
  REQUIRE(report.ok());
  REQUIRE(report->last);
  CHECK(report->last->change == "add n4");
  CHECK(totals_text(*report->last) == "8000 slots changed, 41.2 MB copied in 0.8 s");
  const auto without = client::parse_reshard(R"({"last":{"change":"add n4","slots":8000,"took_ms":812}})");
  CHECK(totals_text(without->last.value()) == "8000 slots changed in 0.8 s");
  CHECK_FALSE(client::parse_reshard("{}")->last);
}

TEST_CASE("parse_reshard: every field arrives") {
  const auto report = client::parse_reshard(
      R"({"state":"moving","change":"add n4","slots_total":10,"slots_left":4,"copying":2,"keys_copied":7,)"
      R"("bytes_copied":800,"running_ms":90,"trouble":"t"})");
  REQUIRE(report.ok());
  CHECK_FALSE(report->idle());
  CHECK(report->change == "add n4");
  CHECK(report->slots_total == 10);
  CHECK(report->slots_left == 4);
  CHECK(report->copying == 2);
  CHECK(report->keys_copied == 7);
  CHECK(report->bytes_copied == 800);
  CHECK(report->running_ms == 90);
  CHECK(report->trouble == "t");
  CHECK(client::parse_reshard("[]").status().code() == ErrorCode::corrupt);
}

TEST_CASE("to_text: a plan is a table and a sentence") {
  const auto plan = client::parse_plan(
      R"({"moves":12288,"slots":16384,"heads":4096,"least":12200,"copies_before":3,"copies_after":2,"members":[)"
      R"({"name":"n1","weight":100,"slots_before":16384,"slots_after":12288,"heads_before":5462,"heads_after":4096,)"
      R"("receives":0,"gives":4096,"memory_before":900,"memory_after":600,"memory_max":800,"evicted_bytes":75},)"
      R"({"name":"n2","weight":50,"slots_before":7,"slots_after":7,"heads_before":2,"heads_after":3,)"
      R"("receives":12,"gives":12}],"data_bytes":900,"evicted_bytes":90,"refusal":"it is so"})");
  REQUIRE(plan.ok());
  CHECK(to_text(*plan) ==
        "NODE  WEIGHT  SLOTS          HEAD OF       RECEIVES  GIVES  MEMORY NOW  MEMORY AFTER           EVICTED\n"
        "n1    100     12288 (-4096)  4096 (-1366)  0         4096   900 B       600 B of 800 B (75 %)  75 B\n"
        "n2    50      7              3 (+1)        12        12     -           -                      -\n"
        "\n"
        "12288 slot copies to make (the minimum is 12200); 16384 slots with a new chain, 4096 with a new head\n"
        "copies: from 3 to 2\n"
        "about 90 B of 900 B of keys (10 %) would be evicted\n"
        "this would be refused, because it is so\n");
  CHECK(contains(to_text(client::PlanReport{}), "nothing would change"));
  CHECK(client::parse_plan("7").status().code() == ErrorCode::corrupt);
}

TEST_CASE("to_text: a plan says how many copies there will really be") {
  client::PlanReport plan;
  plan.copies_before = 3;
  plan.copies_after = 5;
  plan.copies_held_after = 3;
  CHECK(contains(to_text(plan), "nothing would change\nafter that, each slot has only 3 copies, not 5: "));
  plan.copies_held_after = 5;
  CHECK_FALSE(contains(to_text(plan), "only"));
}

}  // namespace chainring::cli
