// The engine as the sequential model of containers: what commands answer, and what they leave, when they run one at a
// time. A state is what all keys of one history hold, and has a small number, so that the judge can go back and forth.
//
// Thread-safety: none; one owner. Memory: full() says when the states have become too many to go on.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "engine/database.h"
#include "protocol/resp.h"
#include "tests/sim/history/history.h"

namespace chainring::sim {

// A reply in one line, with sets in the order of their members. A long one is told by its length and hash. Several
// commands are a transaction, whose reply is an array.
[[nodiscard]] std::string told(const std::vector<Operation::Command>& commands, protocol::ReplyValue reply);

// Whether the commands change nothing.
[[nodiscard]] bool only_read(const std::vector<Operation::Command>& commands);

class EngineModel {
 public:
  using State = uint32_t;
  static constexpr State kEmpty = 0;

  explicit EngineModel(Slot slot);

  // The states in which the operation can leave `before`: none when its result cannot come from there, several when it
  // drew a member that nobody has seen. REQUIRES: Kind::run; Operation::place tells operations apart. Lifetime: the
  // model's.
  const std::vector<State>& after(State before, const Operation& operation);
  // The states that are left when some keys, or all, are given up.
  const std::vector<State>& with_keys_gone(State before);
  // The reply from this state, for messages.
  [[nodiscard]] std::string reply(State before, const Operation& operation);
  [[nodiscard]] bool full() const { return bytes_ > kBytesMax; }

 private:
  static constexpr size_t kBytesMax = size_t{512} << 20;

  // One way in which an operation may have run.
  struct Way {
    std::vector<Operation::Command> commands;
    std::string result;
    bool any_result = false;
  };
  [[nodiscard]] std::vector<Way> ways(State before, const Operation& operation);
  [[nodiscard]] protocol::ReplyValue run(const std::vector<Operation::Command>& commands);
  void enter(State state);
  // The number of the state that the database is in now.
  [[nodiscard]] State number();

  Slot slot_;
  SeededRandom random_{1};
  engine::Database database_{engine::DatabaseOptions{.hash_seed = 7}};
  engine::Ops ops_;
  static constexpr State kUnnumbered = UINT32_MAX;
  State at_ = kEmpty;
  std::vector<std::string> contents_;  // by state: the ops that make it
  std::unordered_map<uint64_t, State> by_digest_;
  std::map<std::tuple<State, uint64_t, bool>, std::vector<State>> steps_;
  std::map<State, std::vector<State>> gone_;
  size_t bytes_ = 0;
};

}  // namespace chainring::sim
