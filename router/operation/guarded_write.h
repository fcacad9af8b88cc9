// A write of a connection that is named guard/OWNER/NAME [guarded-connection]. It is sent as a transaction over several
// slots that begins with LOCK GUARD. The client does not see the reply to that command.
//
// Thread-safety: none.
#pragma once

#include "base/text.h"
#include "protocol/command/lock_call.h"
#include "protocol/resp.h"
#include "router/operation/lone_request.h"

namespace chainring::router {

class GuardedWrite final : public LoneRequest {
 public:
  using LoneRequest::LoneRequest;

  // The transaction with the guard before its commands. REQUIRES: `payload` was made by this router.
  [[nodiscard]] static std::string with_guard(const protocol::ConnectionGuard& guard, std::string_view payload) {
    auto [head, commands] = split_transaction(payload);
    ++head.commands;
    for (protocol::DatabaseChange& change : head.databases) ++change.from;
    const std::string_view args[] = {"LOCK", "GUARD", guard.name, guard.owner};
    return encode(head).append(protocol::request_bytes(args)).append(commands);
  }

 private:
  // The replies of a transaction are in an array. Those of a single command and its guard simply follow each other.
  void leg_ended(uint32_t, Ending, std::string_view reply, Micros) override {
    constexpr std::string_view kGuardReply = "+OK\r\n";
    if (reply.starts_with(kGuardReply)) return answer(reply.substr(kGuardReply.size()));
    std::string_view elements = reply;
    const int64_t count = reply.starts_with('*') ? protocol::take_number('*', elements).value_or(0) : 0;
    if (count <= 0 || !elements.starts_with(kGuardReply)) return answer(reply);
    answer(concat('*', count - 1, "\r\n", elements.substr(kGuardReply.size())));
  }
};

}  // namespace chainring::router
