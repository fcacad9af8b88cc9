// A transaction over several slots, or one command whose keys are in several slots. The head of one of them leads it
// [transaction-order]: to the router it is one numbered request, which runs alone among those of its client.
//
// Thread-safety: none.
#pragma once

#include <utility>

#include "base/bytes.h"
#include "protocol/wire/transaction.h"
#include "router/operation/operation.h"

namespace chainring::router {

// One request to one place, which runs alone among those of its client.
class LoneRequest : public Operation {
 public:
  // `flags`: of protocol::RequestFlag; `client`: see protocol::Request.
  LoneRequest(Services& services, const session::ClientRequest& request, Micros deadline, Place place, uint16_t flags,
              std::string_view bytes, uint64_t client = 0)
      : Operation(services, request, deadline, Reach::alone),
        place_(place),
        flags_(flags),
        client_(client),
        bytes_(bytes) {}

  void start(Micros now) override { submit_leg(0, place_, flags_, std::exchange(bytes_, {}), now, client_); }

 protected:
  void leg_ended(uint32_t, Ending, std::string_view reply, Micros) override { answer(reply); }

 private:
  const Place place_;
  const uint16_t flags_;
  const uint64_t client_;
  SharedBytes bytes_;
};

// Of a transaction over several slots, whose payload is as protocol/wire/transaction.h has it.
[[nodiscard]] constexpr uint16_t spanning_flags(uint16_t flags) {
  return flags | protocol::kRequestTransaction | protocol::kRequestSpans;
}

// The payload of a transaction of one command.
[[nodiscard]] inline std::string single_transaction(std::string_view command) {
  protocol::TransactionHead head;
  head.commands = 1;
  return encode(head).append(command);
}
// Returns the head of a transaction and its commands. REQUIRES: this router has made `payload`.
[[nodiscard]] inline std::pair<protocol::TransactionHead, std::string_view> split_transaction(
    std::string_view payload) {
  std::pair<protocol::TransactionHead, std::string_view> parts;
  const bool is_whole = protocol::split_payload(payload, parts.first, parts.second);
  ASSERT(is_whole, "a transaction begins with its head");
  return parts;
}
// The reverse of single_transaction(). It is empty for a transaction of several commands.
[[nodiscard]] inline std::string_view only_command_of(std::string_view payload) {
  const auto [head, commands] = split_transaction(payload);
  return head.commands == 1 ? commands : std::string_view();
}

}  // namespace chainring::router
