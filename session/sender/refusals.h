// Decides which requests a sender refuses to send, or to send again, and which errors they get instead.
//
// A request is *refused* if an equal one has crashed a process [crash-once], or if its user has lost the right to it
// [requests-state-revision]. It is *poison* if it is refused, or if two members lapsed under it [short-turns].
//
// Thread-safety: none. Ownership: the requests are the caller's. What the constructor gets is not owned and outlives
// it.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "session/quarantine/quarantine.h"
#include "session/sender/lanes.h"
#include "session/sender/outstanding.h"

namespace chainring::session {

class Judge;

class Refusals {
 public:
  enum class Poison : uint8_t {
    clear,
    suspected,  // a member that gave no answer may be about to lapse, so ask again soon
    confirmed,
  };
  struct Error {
    Ending ending;
    std::string reply;
  };

  Refusals(const Quarantine& quarantine, const Lanes& lanes) : quarantine_(quarantine), lanes_(lanes) {}

  [[nodiscard]] bool has_quarantine() const { return !quarantine_.empty(); }
  // The entry of the quarantine for this request, or nullptr. Lifetime: as of Quarantine::find().
  [[nodiscard]] const Quarantine::Entry* crash_of(const RawRequest& request) const { return quarantine_.find(request); }

  // ---- Users
  // Takes a new list of users. If that revokes a right, it judges `requests` again and returns true.
  // Lifetime: the judge outlives this object. REQUIRES: `requests` are all that were added and not removed.
  [[nodiscard]] bool follow_users(const Judge& judge, RequestPool& requests);
  [[nodiscard]] bool has_users() const { return judge_ != nullptr; }
  [[nodiscard]] uint64_t users_revision() const;  // REQUIRES: has_users()

  // ---- New requests
  // While this is false, refuse_new() returns false too, so it need not be called.
  [[nodiscard]] bool may_refuse_new() const { return has_quarantine() || revoked_at_ != 0; }
  // Returns whether the request is refused. Its error reply then waits for take_replies().
  [[nodiscard]] bool refuse_new(const Recipient& to, const RawRequest& request);
  [[nodiscard]] bool has_replies() const { return !replies_.empty(); }
  [[nodiscard]] std::vector<std::pair<Recipient, std::string>> take_replies() { return std::exchange(replies_, {}); }

  // ---- Outstanding requests. Each is added when it begins, and removed when it ends.
  // `user` is the one that the request had before it began again; with nullptr, it gets that of the ticket's client.
  void add(Outstanding& request, Ticket ticket, const protocol::UserRef* user) const;
  void remove(const Outstanding& request) { forbidden_ -= request.is_forbidden ? 1 : 0; }
  // While this is false, is_refused() is false for all requests.
  [[nodiscard]] bool may_refuse_outstanding() const { return has_quarantine() || forbidden_ > 0; }
  [[nodiscard]] bool is_refused(Outstanding& request) const {
    return request.is_forbidden || (has_quarantine() && look_up_crash(request));
  }
  [[nodiscard]] Poison check_poison(Outstanding& request, Micros now) const;
  // For a request that is given up: the error that names its crash or its lost right; nullopt if there is none.
  // `is_unknown`: it may have changed data, so the client must not be told that it lacked the right.
  [[nodiscard]] std::optional<Error> error_of(const Outstanding& request, bool is_unknown) const;

 private:
  [[nodiscard]] bool look_up_crash(Outstanding& request) const;

  const Quarantine& quarantine_;
  const Lanes& lanes_;
  const Judge* judge_ = nullptr;  // nullptr while the cluster has no users
  uint64_t revoked_at_ = 0;       // as of the last follow_users()
  size_t forbidden_ = 0;          // the number of outstanding requests with is_forbidden
  std::vector<std::pair<Recipient, std::string>> replies_;
};

}  // namespace chainring::session
