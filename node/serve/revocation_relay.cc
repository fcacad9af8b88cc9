#include "node/serve/revocation_relay.h"

#include <utility>

#include "protocol/wire/frame.h"

namespace chainring::node {

void RevocationRelay::add(ConnId link) {
  if (links_.insert(link).second) send(link);
}

void RevocationRelay::tell(std::shared_ptr<const protocol::Users> users) {
  users_ = std::move(users);
  for (const ConnId link : links_) send(link);
}

// The frame is not sent in pieces, which later frames could pass.
void RevocationRelay::send(ConnId link) {
  if (users_ != nullptr) protocol::send_frame(transport_, link, protocol::FrameType::users, users_->list());
}

}  // namespace chainring::node
