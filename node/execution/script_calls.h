// Whose the scripts of one request are [scripts-judged]. It notes what they read and call, for clients that cache keys
// and for MONITOR [used-keys], what they were refused, for ACL LOG, and their errors, for INFO.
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
#include "protocol/users/script_refusals.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

class ScriptCalls : public engine::ScriptHost {
 public:
  // The scripts of another request begin, as `user`. What they read and call is noted as far as somebody wants to know.
  // `write_refusal` has to be static.
  void begin_calls(protocol::UserRef user, bool notes_reads, bool notes_calls, std::string_view write_refusal);
  // Whether there is anything that was noted. Lifetime of `ran`: that of this object, until it begins again.
  [[nodiscard]] bool ran(protocol::ScriptRan& ran) const;

  [[nodiscard]] protocol::UserRef user() const final { return user_; }
  [[nodiscard]] std::string_view write_refusal() const final { return write_refusal_; }
  void refused(const protocol::Denial& denial) final { refusals_.note(denial); }
  void calls_failed(const engine::FailedCalls& failed) final { failed_calls_.append(failed); }
  void calls(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db) override;

 private:
  struct Noted {
    uint8_t db = 0;
    std::string request;
  };

  protocol::UserRef user_;
  std::string_view write_refusal_;
  protocol::ScriptRefusals refusals_;
  engine::FailedCalls failed_calls_;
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
