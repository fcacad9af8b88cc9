#include "node/member/node_state.h"

#include <utility>

#include "node/limits/encoding_limits.h"

namespace chainring::node {

NodeState::NodeState(Settings initial, Transport& network, Random& source, Log& lines, Owner& node)
    : settings(std::move(initial)),
      transport(network),
      random(source),
      log(lines),
      owner(node),
      identity(session::own_identity(session::PeerRole::node, settings, random)),
      store(owner, random, scripts.catalogue()) {
  apply_settings();
}

void NodeState::apply_settings() {
  store.set_encoding_limits(encoding_limits(settings));
  const auto policy = engine::parse_policy(settings.text(Setting::maxmemory_policy));
  ASSERT(policy.has_value(), "the setting takes no other text");
  const auto number = [&](Setting setting) { return static_cast<uint32_t>(settings.number(setting)); };
  store.memory.set_eviction({*policy, number(Setting::maxmemory_samples), number(Setting::lfu_log_factor),
                             number(Setting::lfu_decay_time), settings.number(Setting::compress_strings) != 0});
}

MemberId NodeState::member_of(Incarnation incarnation) const {
  for (const protocol::TableMember& member : table.message().members) {
    if (member.incarnation == incarnation && member.state != protocol::MemberState::gone) return member.id;
  }
  return kNoMember;
}

ConnId NodeState::link_from(Incarnation incarnation) const {
  const auto at = dialled_by.find(incarnation);
  return at == dialled_by.end() ? kNoConn : at->second;
}

std::string_view NodeState::busy_error(Slot slot, Micros came_at) const {
  if (!store.busy.any()) return {};
  const Micros threshold = settings.number(Setting::busy_reply_threshold) * kMicrosPerMilli;
  if (threshold == 0) return {};
  const bool waits_long = came_at + request_timeout() / 4 * 3 <= now.mono;
  return store.runs.busy_error(slot, waits_long ? now.mono : now.mono - threshold);
}

std::string NodeState::missing_script(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                                      Micros came_at) const {
  return store.database() == nullptr ? std::string() : scripts.missing(command, args, *store.database(), came_at);
}

}  // namespace chainring::node
