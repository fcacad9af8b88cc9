// The users, as a part of the replicated state [shared-users]; and what the leader makes of a command that changes
// them.
//
// Pure and deterministic. Thread-safety: none; one owner. Limits: protocol::kUsersMax and protocol::kUserBytesMax.
#pragma once

#include <cstdint>
#include <optional>

#include "coordinator/locks/lock_commands.h"
#include "coordinator/state/entries/shared_entries.h"
#include "protocol/users/users.h"

namespace chainring::coordinator {

class UserBook {
 public:
  // The entry for a command as session::prepare_user_change() has made it. An error is the text for the client. Only
  // the leader calls it. REQUIRES: protocol::changes_users(), and no other such entry waits to be applied.
  [[nodiscard]] Result<UsersEntry> plan(const LockCommand& command, protocol::NewChannels channels) const;
  // The entry that switches all users off, and takes all rights and passwords from `default` [users-missed].
  [[nodiscard]] UsersEntry plan_lockout() const;
  // `generation` is that of the cluster.
  void apply(const UsersEntry& entry, uint64_t generation);
  // Begins a recovered generation with these lines, of which there may be none [users-recovered].
  void recover(const std::vector<std::string>& lines, uint64_t generation);

  [[nodiscard]] uint64_t changes() const { return changes_; }
  [[nodiscard]] bool are_all_off() const;  // including `default`
  [[nodiscard]] bool is_in_use() const { return list_.is_in_use(); }
  [[nodiscard]] uint64_t revoked_at() const { return list_.revoked_at; }
  [[nodiscard]] size_t count() const { return list_.lines.size(); }
  // The user `default` exists even if nobody has defined it.
  [[nodiscard]] size_t count_with_default() const { return count() + (has(protocol::kDefaultUser) ? 0 : 1); }
  [[nodiscard]] bool has(std::string_view name) const { return line_of(name) != nullptr; }
  // Even without users, the revision is greater than all those of earlier generations.
  [[nodiscard]] uint64_t revision(uint64_t generation) const;
  [[nodiscard]] protocol::UserList list(uint64_t generation) const {
    return {revision(generation), list_.revoked_at, list_.lines};
  }

  [[nodiscard]] uint64_t bytes() const { return sizes().bytes; }  // of all lines
  // With the compiled copies at a coordinator, a node and a router [state-fits].
  [[nodiscard]] uint64_t memory_bytes() const { return sizes().memory_bytes; }
  // What the entry would add to memory_bytes(). Switching a user off adds nothing.
  [[nodiscard]] uint64_t memory_for(const UsersEntry& entry) const;

  void fields(auto& a) {
    a(changes_, list_);
    sizes_.reset();
  }

 private:
  struct Sizes {
    uint64_t bytes = 0;
    uint64_t memory_bytes = 0;
  };

  [[nodiscard]] const Sizes& sizes() const;
  [[nodiscard]] const std::string* line_of(std::string_view name) const;  // nullptr: there is none
  [[nodiscard]] Result<UsersEntry> plan_set(std::span<const std::string_view> args,
                                            protocol::NewChannels channels) const;
  [[nodiscard]] Result<UsersEntry> plan_delete(std::span<const std::string_view> names) const;
  [[nodiscard]] Result<UsersEntry> plan_replace(std::span<const std::string_view> lines) const;
  void plan_user(const protocol::User& user, UsersEntry& entry) const;
  [[nodiscard]] Status check_limits(const UsersEntry& entry) const;

  uint64_t changes_ = 0;
  protocol::UserList list_;
  mutable std::optional<Sizes> sizes_;  // cached, because every iteration of the event loop asks
};

}  // namespace chainring::coordinator
