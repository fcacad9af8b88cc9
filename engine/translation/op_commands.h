// Turns ops into commands that make the same change in Redis, Valkey or Chainring (docs/design/stream.md).
//
// The receiver has the state in which the ops ran, and lets no key expire by itself. No command fails there. Where a
// command cannot say what an op says, or only some servers have it, a short script runs instead. Each script declares
// its one key. stream_commands.h lists what a stream loses.
//
// Pure. Thread-safety: none; one owner. Memory: the payloads that are being staged, the deadlines of collections that
// still lack their elements, and what StreamCommands keeps.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "engine/ops.h"

namespace chainring::engine {

class OpCommands {
 public:
  OpCommands();
  ~OpCommands();
  OpCommands(const OpCommands&) = delete;
  OpCommands& operator=(const OpCommands&) = delete;

  // Appends whole requests in RESP, with SELECT where it is needed. An op on a whole slot becomes the command for all
  // keys. Ops that clients cannot see are left out. An error means that the ops are malformed, or that no command can
  // make their change. REQUIRES: one object gets all ops of a record or transaction, and no call has failed.
  [[nodiscard]] Status add(Slot slot, std::string_view ops, std::string& out);

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace chainring::engine
