// Sends the list of users to the processes that may have missed a revocation [requests-state-revision]. Those are the
// routers, and the nodes that listen to channels. The list goes ahead of all further replies and messages on a link.
//
// Thread-safety: none; one owner. The transport is not owned and outlives it. Limits: the open links.
#pragma once

#include <memory>
#include <set>

#include "base/world/transport.h"
#include "protocol/users/users.h"

namespace chainring::node {

class RevocationRelay {
 public:
  explicit RevocationRelay(Transport& transport) : transport_(transport) {}

  // The link gets the list of the last revocation, and those of later ones. Either end may have dialled it.
  void add(ConnId link);
  void link_closed(ConnId link) { links_.erase(link); }
  // A right has been revoked.
  void tell(std::shared_ptr<const protocol::Users> users);

 private:
  void send(ConnId link);

  Transport& transport_;
  std::set<ConnId> links_;
  std::shared_ptr<const protocol::Users> users_;  // nullptr before the first revocation
};

}  // namespace chainring::node
