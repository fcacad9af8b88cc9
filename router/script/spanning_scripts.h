// What the router has seen of scripts and functions. One that has used keys of several slots without naming them goes
// out as a transaction over slots the next time. One that has not run yet might do so, too: then it would begin again,
// behind what its client has sent since. So it runs alone among its client's requests [client-order].
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_set>

#include "engine/script/sha1.h"
#include "protocol/command/command.h"
#include "protocol/slot.h"
#include "router/operation/lone_request.h"

namespace chainring::router {

class SpanningScripts {
 public:
  static constexpr size_t kScriptsMax = 4096;

  // `named`: the script's text or SHA1, or the function's name.
  void spanned(const protocol::CommandSpec& command, std::string_view named) { add(spanning_, command, named); }
  void stayed(const protocol::CommandSpec& command, std::string_view named) { add(staying_, command, named); }
  [[nodiscard]] bool spans(std::string_view named) const { return has(spanning_, named); }
  [[nodiscard]] bool stays(std::string_view named) const { return has(staying_, named) && !spans(named); }

 private:
  using Scripts = std::unordered_set<uint64_t>;  // by their hashes

  static void add(Scripts& scripts, const protocol::CommandSpec& command, std::string_view named) {
    if (scripts.size() + 2 > kScriptsMax) scripts.clear();
    scripts.insert(protocol::key_hash(named));
    const bool is_text = command.id == protocol::CommandId::eval || command.id == protocol::CommandId::eval_ro;
    if (is_text) scripts.insert(protocol::key_hash(engine::sha1_hex(named)));
  }
  static bool has(const Scripts& scripts, std::string_view named) {
    return !scripts.empty() && scripts.contains(protocol::key_hash(named));
  }

  Scripts spanning_, staying_;
};

// A script or function that this router has not seen run yet.
class FirstRun final : public LoneRequest {
 public:
  // `scripts` is not owned and outlives it.
  FirstRun(Services& services, const session::ClientRequest& request, Micros deadline, Place place, uint16_t flags,
           std::string_view bytes, SpanningScripts& scripts)
      : LoneRequest(services, request, deadline, place, flags, bytes),
        scripts_(scripts),
        command_(*request.command),
        named_(request.args[1]) {}

 private:
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override {
    if (ending == Ending::replied && !reply.starts_with('-')) scripts_.stayed(command_, named_);
    LoneRequest::leg_ended(leg, ending, reply, now);
  }

  SpanningScripts& scripts_;
  const protocol::CommandSpec& command_;
  const std::string named_;
};

}  // namespace chainring::router
