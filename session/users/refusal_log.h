// The latest refusals and failed logins at this process, for ACL LOG. It also counts the refusals for INFO.
//
// Thread-safety: none; owned by the Clients. Limits: acllog-max-len entries. Long names are cut as in the slow log.
#pragma once

#include <deque>
#include <functional>

#include "session/client/backend.h"

namespace chainring::session {

class RefusalLog {
 public:
  // An event is counted in an equal entry if that is among the latest kMergedEntriesMax, and has been counted in within
  // kMergeInterval. These are the numbers of Redis.
  static constexpr size_t kMergedEntriesMax = 10;
  static constexpr Millis kMergeInterval = 60'000;

  struct Event {
    std::string_view reason;   // "command", "key", "channel" or "auth"
    std::string_view context;  // "toplevel", "multi" or "lua"
    std::string object;
    std::string user;
    bool operator==(const Event&) const = default;
  };
  struct Entry {
    Event event;
    uint64_t id = 0;
    uint64_t count = 0;
    Millis created_at = 0;  // by the wall clock
    Millis updated_at = 0;
    std::string client = {};  // the line of CLIENT LIST at the latest event
  };
  using Describe = std::function<std::string(const Client&)>;

  // Each process has other ids, so that those of several routers can stand in one log.
  RefusalLog(const Environment& env, Connections& connections, uint64_t first_id, Describe describe)
      : env_(env), connections_(connections), describe_(std::move(describe)), next_id_(first_id) {}

  void note(const Client& client, const protocol::Denial& denial);
  // A script of the client has made a forbidden call.
  void note_in_script(const Client& client, const protocol::Denial& denial);
  // The password is never kept. Neither is the name if it seems to be the password [no-secret-logged].
  void note_failed_login(const Client& client, std::string_view user, std::string_view password);

  void clear() { entries_.clear(); }
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // the newest first

 private:
  void note_denial(const Client& client, const protocol::Denial& denial, std::string_view context);
  void add(const Client& client, Event event);

  const Environment env_;
  Connections& connections_;
  const Describe describe_;
  std::deque<Entry> entries_;
  uint64_t next_id_;
};

}  // namespace chainring::session
