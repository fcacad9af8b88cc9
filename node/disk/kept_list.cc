#include "node/disk/kept_list.h"

#include "base/text.h"
#include "node/disk/name_parts.h"

namespace chainring::node {
namespace {

std::string kept_list_name(const NodeView& view, TableVersion loss) {
  return concat(view.identity.id, '-', hex(view.identity.cluster_id), '-', loss, ".kept");
}

// The losses for which this node has a list among these files.
std::set<TableVersion> listed_losses(const NodeView& view, const std::set<std::string>& files) {
  std::set<TableVersion> losses;
  for (const std::string& file : files) {
    std::string_view rest = file;
    TableVersion loss = 0;
    if (take_suffix(rest, ".kept") && take_last_number(rest, 10, loss) && file == kept_list_name(view, loss))
      losses.insert(loss);
  }
  return losses;
}

Status write_kept_list(Disk& disk, const std::string& unfinished, const std::string& name, std::string_view lines) {
  const Result<std::unique_ptr<DiskFile>> file = disk.open(unfinished);
  if (!file) return file.status();
  Status written = (*file)->truncate(0);
  if (written.ok()) written = (*file)->append(lines);
  if (written.ok()) written = (*file)->sync();
  if (written.ok()) written = disk.rename(unfinished, name);
  return written.ok() ? disk.sync_directory() : written;
}

}  // namespace

void read_kept_list(DiskFiber& fiber, const NodeView& view, Inventory& inventory) {
  for (const protocol::TableStatement& map : view.on_disk.maps) {
    if (map.table.cluster_id == view.identity.cluster_id) inventory.known_loss = map.table.last_loss;
  }
  if (view.table.message().last_loss == 0) return;
  const Result<std::set<std::string>> present = fiber.list();
  const std::set<TableVersion> losses = present ? listed_losses(view, *present) : std::set<TableVersion>();
  if (losses.empty()) return;
  inventory.known_loss = std::max(inventory.known_loss, *losses.rbegin());
  inventory.revise_kept_at = 0;
  const Result<std::string> lines = fiber.read(kept_list_name(view, *losses.rbegin()))();
  for (auto& [name, copy] : inventory.copies) {
    const bool is_own = name.node == view.identity.id && name.is_of_cluster(view.identity.cluster_id);
    if (is_own && (!lines || lines->find(name.file(*copy.files.begin())) != std::string::npos))
      copy.kept = Inventory::Kept::by_predecessor;
  }
}

void revise_kept_list(DiskFiber& fiber, const NodeView& view, Inventory& inventory) {
  inventory.revise_kept_at = view.now.mono + kMicrosPerSecond;
  const Result<std::set<std::string>> present = fiber.list();
  if (!present) return;
  std::string lines;
  for (auto& [name, copy] : inventory.copies) {
    if (copy.kept == Inventory::Kept::no) continue;
    for (const uint64_t number : std::exchange(copy.files, {})) {
      if (!present->contains(name.file(number))) continue;
      copy.files.insert(number);
      append_text(lines, name.file(number), '\n');
    }
  }
  std::erase_if(inventory.copies, [](const auto& one) { return one.second.files.empty(); });
  std::set<TableVersion> outdated = listed_losses(view, *present);
  if (lines.empty()) {
    inventory.revise_kept_at = kNever;
  } else if (outdated.erase(inventory.known_loss) == 0) {
    const std::string unfinished = concat(view.identity.id, ".unfinished-list");
    const std::string list = kept_list_name(view, inventory.known_loss);
    if (!fiber.run([=](Disk& disk) { return write_kept_list(disk, unfinished, list, lines); }).ok()) return;
  }
  for (const TableVersion loss : outdated)
    static_cast<void>(fiber.run([list = kept_list_name(view, loss)](Disk& disk) { return disk.remove(list); }));
}

}  // namespace chainring::node
