// What this process knows about the users: their newest list, and for how long it may rely on that list.
//
// Thread-safety: none; owned by the Clients. Times are monotonic.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "protocol/users/users.h"

namespace chainring::session {

class KnownUsers {
 public:
  void set(std::shared_ptr<const protocol::Users> users) {
    users_ = std::move(users);
    default_user_ = users_->find(protocol::kDefaultUser);
    is_in_use_ = list().is_in_use();
  }
  // The leader has spoken, and has sent its list if there are users [users-before-service].
  void note_leader() { is_known_ = true; }
  // Until then, no change is acknowledged that this process does not know of [admin-needs-contact].
  void rely_until(Micros until) { valid_until_ = std::max(valid_until_, until); }
  void stop_relying() { valid_until_ = 0; }

  [[nodiscard]] const std::shared_ptr<const protocol::Users>& users() const { return users_; }
  [[nodiscard]] const protocol::UserList& list() const { return users_->list(); }
  // nullptr while `default` has no line. It then has the password requirepass, and all rights [default-taken-over].
  [[nodiscard]] const protocol::UserRef& default_user() const { return default_user_; }
  [[nodiscard]] bool is_in_use() const { return is_in_use_; }
  [[nodiscard]] bool is_known() const { return is_known_; }
  [[nodiscard]] bool is_current(Micros now) const { return is_known_ && (!is_in_use_ || now < valid_until_); }
  // Whether a request that was judged by a list of this revision must not begin [requests-state-revision].
  [[nodiscard]] bool is_outdated(uint64_t revision) const { return is_in_use_ && revision < list().revoked_at; }

 private:
  std::shared_ptr<const protocol::Users> users_ = std::make_shared<const protocol::Users>();
  protocol::UserRef default_user_;
  bool is_in_use_ = false;
  bool is_known_ = false;
  Micros valid_until_ = 0;
};

}  // namespace chainring::session
