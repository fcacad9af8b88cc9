#include "node/serve/request.h"

#include "base/check.h"

namespace chainring::node {

OwnedRequest::OwnedRequest(const Request& request)
    : Request(request), bytes_(payload), slots_(request.slots.begin(), request.slots.end()) {
  payload = bytes_;
  slots = slots_;
  key_hash.reset();  // the placement rules may change
  if (command == nullptr) return;
  const bool whole = parser_.parse(payload) == protocol::RequestParser::State::ready;
  ASSERT(whole, "it was parsed when it came");
  args = parser_.args();
}

}  // namespace chainring::node
