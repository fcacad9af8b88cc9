// A simulated cluster with keys that the rule (app):** moves.
//
// Thread-safety: none.
#pragma once

#include "tests/sim/misplaced_key.h"
#include "tests/sim/stop_scene.h"

namespace chainring::sim {

class MoveScene : public StopScene {
 public:
  static constexpr int kJobs = 2000;

  explicit MoveScene(bool logs = false) : MoveScene(Shape{.nodes = 3, .routers = 1, .saves = logs, .logs = logs}) {}
  explicit MoveScene(const Shape& shape, int copies = 3) : StopScene(copies, shape) {
    std::vector<Command> jobs;
    for (int i = 0; i < kJobs; ++i) jobs.push_back({"SET", concat("app:", i), concat(i)});
    REQUIRE(ask(0, jobs).value().text == "OK");
  }

  protocol::ReplyValue rules(const char* verb, const char* how) {
    for (;;) {
      protocol::ReplyValue reply = ask(0, {{"RING", "RULES", verb, "(app):**", how}}).value();
      if (!reply.text.starts_with("TRYAGAIN")) return reply;
    }
  }
  void begin_move(const char* verb = "ADD") { REQUIRE(rules(verb, "MOVE").integer == 1); }
  // A pause stops the sweeps, so only the keys that are read move.
  void begin_held_move() {
    REQUIRE(say({"CLIENT", "PAUSE", "50000", "WRITE"}) == "OK");
    begin_move();
    pass_ms(50);
  }
  void end_move() {
    wait([&] { return hosts().leader() != nullptr && !ring().is_moving_keys(); });
    pass_ms(50);
    CHECK(misplaced_key(hosts()).empty());
  }
  // The values do not compress.
  void add_long_values(std::string_view prefix, int count, size_t bytes) {
    std::string value(bytes, ' ');
    for (char& byte : value) byte = static_cast<char>(world().random().next());
    for (int i = 0; i < count; ++i) REQUIRE(say({"SET", concat(prefix, i), value}) == "OK");
  }
  void pass_ms(int length) { world().run_until(world().now() + length * kMicrosPerMilli); }

  // Of all keys with their databases, values and TTLs, wherever they are.
  [[nodiscard]] uint64_t digest() const {
    uint64_t sum = 0;
    for (Slot slot = 0; slot < kSlotCount; ++slot)
      sum += hosts().node_of(table().head(slot))->store().database()->digest(slot);
    return sum;
  }
  [[nodiscard]] uint64_t arrived() const {
    const protocol::SlotRange slot{protocol::slot_of("app"), protocol::slot_of("app")};
    return hosts().node(member("app", 0))->store().count_keys({&slot, 1});
  }
};

}  // namespace chainring::sim
