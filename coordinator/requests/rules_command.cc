#include "coordinator/requests/rules_command.h"

#include <variant>

#include "base/text.h"
#include "coordinator/report/states.h"
#include "protocol/reply.h"

namespace chainring::coordinator {
namespace {

using NamedFigure = std::pair<std::string_view, std::variant<uint64_t, std::string_view>>;

std::string figures_reply(std::initializer_list<NamedFigure> figures) {
  std::string reply;
  protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
  writer.map(figures.size());
  for (const auto& [name, value] : figures) {
    writer.bulk(name);
    const uint64_t* const number = std::get_if<uint64_t>(&value);
    number != nullptr ? writer.integer(static_cast<int64_t>(*number)) : writer.bulk(std::get<std::string_view>(value));
  }
  return reply;
}

RulesState state_of_rules(const RingState& ring) {
  if (ring.rules_change().since == 0) return RulesState::idle;
  if (ring.is_moving_keys()) return RulesState::moving;
  return ring.holds_keys_back() ? RulesState::checking : RulesState::counting;
}

}  // namespace

std::optional<RulesEntry> parse_rules_request(std::span<const std::string_view> args, bool of_locks) {
  if (args.size() != 2 && (args.size() != 3 || of_locks)) return std::nullopt;
  const bool adds = equals_ignoring_case(args[0], "add");
  if (!adds && !equals_ignoring_case(args[0], "remove")) return std::nullopt;
  RulesEntry entry{adds ? RulesVerb::add : RulesVerb::remove, std::string(args[1])};
  if (args.size() == 2) return entry;
  const bool plans = equals_ignoring_case(args[2], "plan");
  if (!plans && !equals_ignoring_case(args[2], "move")) return std::nullopt;
  entry.phase = plans ? protocol::RulesPhase::plan : protocol::RulesPhase::prepare;
  return entry;
}

std::string plan_reply(const protocol::MoveEstimate& estimate) {
  return figures_reply({{"keys", estimate.keys},
                        {"bytes", estimate.bytes},
                        {"largest_slot", uint64_t{estimate.largest_slot}},
                        {"largest_slot_bytes", estimate.largest_slot_bytes},
                        {"largest_key_bytes", estimate.largest_key_bytes},
                        {"direct_clients", estimate.direct_clients},
                        {"evicted_bytes", estimate.evicted_bytes},
                        {"misfit", estimate.misfit}});
}

std::string rules_status_reply(const RingState& ring, const RulesCheck::Progress& progress) {
  return figures_reply({{"state", state_name(state_of_rules(ring))},
                        {"keys", ring.key_move().keys},
                        {"keys_moved", progress.keys_moved},
                        {"slots_left", uint64_t{progress.slots_left}},
                        {"obstacle", progress.obstacle}});
}

}  // namespace chainring::coordinator
