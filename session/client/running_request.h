// The request of a client on which the session works now, as the subject of an Activity [router-crash-once].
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
