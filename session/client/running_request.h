// The request of a client on which the session works now, as the subject of an Activity [router-crash-once].
//
// What a router blames, by the place of its crash:
//
//   checking, queueing, routing or answering a command  that whole command, also in a local read [local-read]
//   loading the keys of several local reads together    the last of these reads
//   running EXEC                                        the queued commands together
//   retrying a request, or taking its reply             that request, as it was sent to the node
//   a later step, a merge, or a blocking command's try  the client's whole request
//   delivering a message to subscribers                 a PUBLISH or SPUBLISH of it, so that it cannot be repeated
//   running a command for another router                that command, which the asking router has run first
//
// A command that is refused after MULTI fails its transaction, and so does a refused WATCH. During a quarantine, no
// process loads the keys of a pipeline ahead, because it has not looked those requests up yet.
//
// Thread-safety: none; digest() is async-signal-safe. Ownership: it owns nothing.
#pragma once

#include "base/activity.h"
#include "session/client/request_batch.h"

namespace chainring::session {

class Transaction;

struct RunningRequest {
  // Equals digest().command, but hashes nothing.
  [[nodiscard]] std::string_view command() const;
  // The digest of an EXEC is that of its transaction. It is empty for a request that must never be refused.
  [[nodiscard]] RequestDigest digest() const;

  // The pointers are volatile because the crash handler reads them.
  const ParsedRequest* volatile request = nullptr;    // nullptr while the session parses
  const Transaction* volatile transaction = nullptr;  // of the request's client
};

}  // namespace chainring::session
