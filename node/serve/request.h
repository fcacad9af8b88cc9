// A request at a node, what it may wait for, and where it comes from.
//
// Thread-safety: plain values, and an interface.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shared_bytes.h"
#include "node/execution/execution.h"
#include "protocol/resp.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/questions.h"
#include "protocol/wire/transaction_messages.h"
#include "session/client/holds.h"
#include "session/quarantine/request_digest.h"

namespace chainring::node {

class RequestSource;

// A command, or a transaction: that has no `command`. Its views live until the call returns that gets it.
struct Request : Execution {
  Request() = default;
  Request(RequestSource& from, std::string_view received) : source(&from), payload(received) {}

  RequestSource* source = nullptr;
  std::string_view payload;                    // one RESP request, or a transaction as in protocol/wire/transaction.h
  std::span<const protocol::SlotRange> slots;  // where the command runs when `slot` is kNoSlot
  Epoch epoch = 0;                             // of the slot, as a router knows it; with `slots`, its era
  uint64_t users_revision = 0;                 // by which a router has judged it
  uint64_t since = 0;                          // see protocol::InFlow
  uint8_t flow_flags = 0;                      // of protocol::InFlow::Flag
  uint16_t flags = 0;                          // of protocol::RequestFlag
  bool slot_is_fixed = false;                  // a direct client's: the slot does not follow from its arguments
  bool is_abandoned = false;                   // nobody waits for its reply [abandoned-reads]

  [[nodiscard]] bool has(protocol::RequestFlag flag) const { return (flags & flag) != 0; }
  [[nodiscard]] bool is_direct() const { return to.link == kNoConn; }
  [[nodiscard]] session::RawRequest raw() const { return {payload, command == nullptr}; }
  [[nodiscard]] RequestDigest digest() const { return raw().digest(); }
  void fix_slot(Slot fixed) {
    slot = fixed;
    slot_is_fixed = true;
    anywhere = false;
  }
};

// RING EXPORT, or any protocol::Question.
[[nodiscard]] inline bool is_export(const Request& request) {
  return request.command != nullptr && request.command->id == protocol::CommandId::ring_export;
}
[[nodiscard]] inline bool asks(const Request& request, protocol::Question question) {
  return is_export(request) && protocol::decode_question(request.args) == question;
}

// A copy of a request that owns what its views show.
class OwnedRequest : public Request {
 public:
  explicit OwnedRequest(const Request& request);
  OwnedRequest(const OwnedRequest&) = delete;
  OwnedRequest& operator=(const OwnedRequest&) = delete;

 private:
  SharedBytes bytes_;
  std::vector<protocol::SlotRange> slots_;
  protocol::RequestParser parser_;
};

// What a request waits for.
struct Wait {
  session::HoldReason reason;
  uint64_t as_of = 0;  // slot: RequestScheduler::changes(); pause: the shared revision; keys, log: the table's version
  std::string script = {};  // script: see KnownScripts
  Slot slot = 0;            // keys: it has this ticket in the line of this slot,
  uint64_t ticket = 0;
  std::vector<std::pair<Slot, protocol::TransactionId>> locks = {};  // or waits for the end of these locks
  std::optional<uint64_t> awaited = {};  // keys, order: see RequestKeys::awaited(); it holds as of the table's version

  [[nodiscard]] bool is_for_arrival() const {
    return reason == session::HoldReason::keys && ticket == 0;
  }  // [fetch-before-use]
};

// Adds the node's fields to a section of INFO.
using InfoSource = std::function<void(std::string_view section, session::InfoWriter& out)>;

// Where requests come from: routers or direct clients. It has the steps that differ between the two.
class RequestSource : public ReplyReceiver {
 public:
  enum class Admission : uint8_t {
    head,      // this node executes it
    member,    // a read that this node answers although another member is the head
    later,     // the slot is not served at the moment
    answered,  // the source has dealt with it
  };

  // Asked before each try. It may set the slots.
  [[nodiscard]] virtual Admission admit(Request& request) = 0;
  // Whether there is room for the reply to a request that has waited, or that expects a long one [work-needs-room].
  [[nodiscard]] virtual bool has_room(const Request& request) = 0;
  // Whether a new request that expects a long reply has to wait behind others that do [short-replies-pass].
  [[nodiscard]] virtual bool has_queue(const Destination& /*to*/) { return false; }
  // The store has taken the request, or does not serve its keys here. Returns what the request waits for now.
  [[nodiscard]] virtual std::optional<Wait> after_try(Request& request, bool taken) = 0;
  // The request is not executed.
  virtual void send_back(const Request& request, protocol::ReplyStatus status) = 0;
  // The request is not executed, and its client gets this error.
  virtual void refuse(const Request& request, std::string_view why) = 0;
  // A parked request begins and ends to wait for this reason.
  virtual void hold(const Request& /*request*/, session::HoldReason /*reason*/) {}
  virtual void end_hold(const Request& /*request*/, session::HoldReason /*reason*/) {}
};

}  // namespace chainring::node
