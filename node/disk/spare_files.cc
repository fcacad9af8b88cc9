#include "node/disk/spare_files.h"

namespace chainring::node {

bool has_lost_slots(const ring::Table& table) {
  const auto is_gone = [&](MemberId id) { return table.member(id)->state == protocol::MemberState::gone; };
  return std::ranges::any_of(table.message().ranges, [&](const protocol::TableRange& range) {
    return !range.chain.empty() && std::ranges::all_of(range.chain, is_gone) &&
           protocol::seal_of(table.message().seals, range) == nullptr;
  });
}

bool all_chains_are_whole(const ring::Table& table) {
  const protocol::TableMessage& message = table.message();
  const auto stays = [](const protocol::TableMember& one) { return one.state != protocol::MemberState::gone; };
  const size_t whole = std::min<size_t>(message.copies, std::ranges::count_if(message.members, stays));
  const auto lacks_copies = [&](const auto& range) { return range.next_epoch != 0 || range.chain.size() < whole; };
  return std::ranges::none_of(message.ranges, lacks_copies);
}

bool all_chains_have_logs(const ring::Table& table) {
  const auto has_log = [&](MemberId id) {
    return table.member(id)->state == protocol::MemberState::up &&
           log_status_of(table.message().logs, id).state == protocol::LogState::counts;
  };
  return std::ranges::all_of(table.message().ranges, [&](const protocol::TableRange& range) {
    return std::ranges::any_of(range.chain, has_log);
  });
}

}  // namespace chainring::node
