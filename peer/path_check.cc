#include "peer/path_check.h"

#include <string>

#include "protocol/wire/messages.h"

namespace chainring::peer {

void send_padded(Transport& transport, ConnId conn, protocol::FrameType type) {
  protocol::send_frame(transport, conn, type, protocol::Ping{}, std::string(kLargePingBytes, '\0'));
}

PathCheck check_path(std::string_view input) {
  // The input is not consumed during the check. A path that delivers this much is used without waiting for the answer.
  constexpr size_t kInputBytesMax = size_t{1} << 20;
  if (input.size() > kInputBytesMax) return PathCheck::passed;
  protocol::Frame frame;
  for (; !input.empty(); input.remove_prefix(frame.size)) {
    const protocol::FrameState state = protocol::parse_frame(input, frame);
    if (state == protocol::FrameState::need_more) return PathCheck::advances;
    if (state == protocol::FrameState::error || frame.type == protocol::FrameType::unheard) return PathCheck::failed;
    if (frame.type == protocol::FrameType::large_pong) return PathCheck::passed;
  }
  return frame.type == protocol::FrameType::busy ? PathCheck::advances : PathCheck::waits;
}

}  // namespace chainring::peer
