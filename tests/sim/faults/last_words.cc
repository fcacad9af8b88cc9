#include "tests/sim/faults/last_words.h"

#include <algorithm>
#include <array>
#include <optional>

#include "protocol/wire/transaction_messages.h"

namespace chainring::sim {
namespace {

using protocol::FrameType;

// Few turns tell of an outcome, so it is expected twice as often.
constexpr std::array kTypes = {FrameType::records, FrameType::prepare, FrameType::vote,
                               FrameType::outcome, FrameType::outcome, FrameType::write_reply};

// Of `outcome` only the news that a transaction was committed counts.
bool has_frame(std::string_view output, FrameType type) {
  protocol::Frame frame;
  for (; protocol::parse_frame(output, frame) == protocol::FrameState::ready; output.remove_prefix(frame.size)) {
    if (frame.type != type) continue;
    if (type != FrameType::outcome) return true;
    protocol::Outcome outcome;
    if (std::string_view cut; frame.split(outcome, cut) && outcome.committed) return true;
  }
  return false;
}

}  // namespace

void LastWords::expect(HostId node, Random& random, Micros now) {
  node_ = node;
  type_ = kTypes[random.below(kTypes.size())];
  until_ = now + kMicrosPerSecond;
}

bool LastWords::are(HostId node, const std::vector<std::string_view>& outputs, Micros now) const {
  return node == node_ && now <= until_ && outputs.size() > 1 &&
         std::any_of(outputs.begin(), outputs.end(), [this](std::string_view one) { return has_frame(one, type_); });
}

}  // namespace chainring::sim
