// Why a request or a transaction waits at a node, for how long it may, and what its client is told then.
//
// **[named-waits]** A transaction without an attempt waits for exactly one cause. The RequestScheduler and the
// TransactionLeader both go by this one table of causes.
//
// Thread-safety: constants and pure functions.
#pragma once

#include <array>
#include <string_view>

#include "base/time.h"
#include "protocol/reply.h"

namespace chainring::node {

enum class Cause : uint8_t {
  turn,      // earlier transactions of its queue run first
  room,      // too many transactions are in flight
  bytes,     // the transactions in flight are too large
  output,    // its router's link has no room for the reply [work-needs-room]
  receipt,   // its router has to confirm earlier replies [replies-kept]
  keys,      // another transaction has locked its keys
  change,    // the cluster has changed under its attempt, or a link has closed
  expiry,    // a key expired before it was claimed [transaction-time]
  dialling,  // the link to a head is not up yet
  unserved,  // one of its slots has no head, or that head is silent
  log,       // the logs of one of its slots are all behind [log-brakes]
};

// The time of all causes of one kind is added up, so that causes which alternate cannot extend a wait for ever.
enum class WaitKind : uint8_t {
  queue,  // its time begins again whenever another transaction ends [queue-is-no-failure]
  receipt,
  conflict,
  expiry,
  outage,
  count_,
};

struct WaitRule {
  WaitKind kind;
  Micros sixteenths;       // of request-timeout-ms
  std::string_view error;  // if it is empty, the request goes back to its router instead
  // A transaction does not wait for this cause after an outage has failed an earlier one of its pipeline.
  bool fails_followers = false;

  [[nodiscard]] constexpr Micros patience(Micros request_timeout) const { return request_timeout * sixteenths / 16; }
};

// An outage ends a wait before the router's own timeout, so that the client learns that nothing has run
// [abort-is-told].
[[nodiscard]] constexpr WaitRule rule_for(Cause cause) {
  switch (cause) {
    case Cause::turn:
      return {WaitKind::queue, 64,
              "TRYAGAIN other transactions use these keys, or one of their slots is busy; this one was not executed, "
              "try again"};
    case Cause::room:
    case Cause::bytes:
    case Cause::output:
      return {WaitKind::queue, 64,
              "TRYAGAIN too many transactions are in flight at this node; this one was not executed, try again"};
    case Cause::receipt:  // the router may be unable to confirm anything before it has this request back
      return {WaitKind::receipt, 1, {}};
    case Cause::keys:
      return {WaitKind::conflict, 64, protocol::errors::kKeysInUse};
    case Cause::change:
      return {WaitKind::conflict, 64,
              "TRYAGAIN a change of the cluster, a broken link, a changed lock or lack of memory interrupted the "
              "transaction; it was not executed, try again"};
    case Cause::expiry:
      return {WaitKind::expiry, 64,
              "TRYAGAIN keys expired while the transaction was accessing undeclared keys; it was not executed, declare "
              "all its keys"};
    case Cause::dialling:
      return {WaitKind::outage, 12, protocol::errors::kClusterDown};
    case Cause::unserved:
      return {WaitKind::outage, 12, protocol::errors::kClusterDown, true};
    case Cause::log:
      break;
  }
  return {WaitKind::outage, 12, protocol::errors::kLogsBehind, true};
}

// What a transaction waits for. During an attempt, it is what the transaction has waited for last.
class Waiting {
 public:
  Waiting() { since_.fill(kNever); }

  void begin(Cause cause, Micros now) {
    cause_ = cause;
    if (since() == kNever) since_[static_cast<size_t>(rule().kind)] = now;
  }
  // The next wait of this kind has its full time again.
  void end(WaitKind kind) { since_[static_cast<size_t>(kind)] = kNever; }

  [[nodiscard]] Cause cause() const { return cause_; }
  [[nodiscard]] WaitRule rule() const { return rule_for(cause_); }
  [[nodiscard]] Micros since() const { return since_[static_cast<size_t>(rule().kind)]; }  // kNever after end()

 private:
  Cause cause_ = Cause::turn;
  std::array<Micros, static_cast<size_t>(WaitKind::count_)> since_{};
};

}  // namespace chainring::node
