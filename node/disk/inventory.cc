#include "node/disk/inventory.h"

namespace chainring::node {

void Inventory::forget_ended_seals(const ring::Table& table) {
  const std::vector<protocol::Seal>& seals = table.message().seals;
  std::erase_if(loaded, [&](const auto& one) {
    const protocol::TableRange& range = table.range(one.first);
    return range.epoch != one.second.epoch || protocol::seal_of(seals, range) == nullptr;
  });
  const auto has_ended = [&](Epoch epoch) { return std::ranges::count(seals, epoch, &protocol::Seal::epoch) == 0; };
  std::erase_if(searched, has_ended);
  for (auto& [name, copy] : copies) std::erase_if(copy.searched, has_ended);
}

bool DiskSituation::has_predecessor(const protocol::TableRange& range) const {
  return std::ranges::any_of(range.chain, [&](MemberId id) { return table.member(id)->name == node; });
}

bool DiskSituation::is_of_chain(const CopyName& name, const protocol::TableRange& range) const {
  const protocol::Seal* const seal = seal_of(range);
  if (name.kind == CopyName::Kind::sealed) return seal != nullptr && seal->epoch == name.scope && seal->id == name.id;
  return std::ranges::any_of(range.chain, [&](MemberId id) { return table.member(id)->incarnation == name.id; });
}

bool DiskSituation::may_count(const CopyName& name) const {
  const auto is_writer = [&](MemberId id) { return table.member(id)->incarnation == name.id; };
  return std::ranges::any_of(table.message().ranges, [&](const protocol::TableRange& range) {
    return is_of_chain(name, range) || std::ranges::any_of(range.next_chain, is_writer);
  });
}

}  // namespace chainring::node
