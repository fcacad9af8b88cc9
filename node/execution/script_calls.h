// What the scripts of one request read and call, for clients that cache keys and for MONITOR [used-keys].
//
// Thread-safety: none. Limits: of very many keys it says that all were read; of very many calls it leaves some out.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/script/host.h"
#include "protocol/command/command.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

class ScriptCalls : public engine::ScriptHost {
 public:
  // What the script reads and calls is noted from now on, as far as somebody wants to know it.
  void note_calls(bool reads, bool all);
  // Whether there is anything that was noted. Lifetime of `ran`: that of this object, until it begins again.
  [[nodiscard]] bool ran(protocol::ScriptRan& ran) const;

  void calls(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db) override;

 private:
  struct Noted {
    uint8_t db = 0;
    std::string request;
  };

  bool notes_reads_ = false;
  bool notes_calls_ = false;
  bool read_all_ = false;
  std::set<std::string, std::less<>> read_;
  size_t read_bytes_ = 0;
  std::vector<Noted> called_;
  size_t called_bytes_ = 0;
};

// The error that a script has left in its reply when it was given up (engine/script/run.h).
[[nodiscard]] std::string_view killed_error(std::string_view reply);

}  // namespace chainring::node
