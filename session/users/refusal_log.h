// The latest refusals and failed logins at this process, for ACL LOG.
//
// Thread-safety: none; owned by the Clients. Limits: acllog-max-len entries.
#pragma once

#include "session/client/backend.h"

namespace chainring::session {

class RefusalLog {
 public:
  RefusalLog(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  void note(const Client& client, const protocol::Denial& denial);
  void note_failed_login(const Client& client, std::string_view user);

 private:
  const Environment env_;
  Connections& connections_;
};

}  // namespace chainring::session
