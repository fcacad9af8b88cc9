#include "tests/support/sim_disk.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace chainring::testing {
namespace {

constexpr uint64_t kBlockBytes = 512;

Status no_power() { return {ErrorCode::io_error, "the simulated disk has no power"}; }
Status no_space() { return {ErrorCode::resource_exhausted, "the simulated disk is full"}; }

}  // namespace

void SimDisk::Inode::write_back(uint64_t block, uint64_t bytes_max) {
  const uint64_t offset = block * kBlockBytes;
  if (!image || offset >= data.size()) return;
  const std::string_view bytes = std::string_view(data).substr(offset, bytes_max);
  image->resize(std::max<size_t>(image->size(), offset + bytes.size()));
  image->replace(offset, bytes.size(), bytes);
}

class SimDisk::File final : public DiskFile {
 public:
  File(SimDisk& disk, std::shared_ptr<Inode> inode) : disk_(disk), inode_(std::move(inode)), life_(disk.life_) {}

  Status append(std::string_view bytes) override {
    if (inode_->image) return write_at(inode_->data.size(), bytes);
    Status status = usable();
    if (status.ok() && disk_.is_full_) status = no_space();
    if (!status) {
      if (life_ == disk_.life_) inode_->data += bytes.substr(0, bytes.size() / 2);
      return status;
    }
    inode_->data += bytes;
    return {};
  }

  Status write_at(uint64_t offset, std::string_view bytes) override {
    if (life_ != disk_.life_ || disk_.changes_ > disk_.power_cut_) return no_power();
    Inode& inode = *inode_;
    Status status = usable();
    if (status.ok() && disk_.is_full_ && (disk_.copies_on_write_ || offset + bytes.size() > inode.size()))
      status = no_space();
    if (!status) bytes = bytes.substr(0, bytes.size() / 2);
    if (disk_.is_full_) bytes = bytes.substr(0, inode.size() - std::min(inode.size(), offset));
    if (!inode.image) inode.image = inode.data.substr(0, inode.durable) + inode.durable_cut;
    const uint64_t end = offset + bytes.size();
    inode.data.resize(std::max<size_t>(inode.data.size(), end));
    inode.data.replace(offset, bytes.size(), bytes);
    for (uint64_t block = offset / kBlockBytes; block * kBlockBytes < end; ++block) inode.dirty_blocks.insert(block);
    return status;
  }

  Status reserve(uint64_t size) override {
    if (Status status = usable(); !status) return status;
    if (disk_.is_full_ && size > inode_->size()) return no_space();
    inode_->reserved = std::max(inode_->reserved, size);
    return {};
  }

  Status sync() override {
    if (Status status = usable(); !status) return status;
    if (disk_.syncs_++ == disk_.failing_sync_) {
      inode_->poisoned = true;
      inode_->dirty_blocks.clear();
      return {ErrorCode::io_error, "the simulated disk failed to sync"};
    }
    for (const uint64_t block : std::exchange(inode_->dirty_blocks, {})) inode_->write_back(block, kBlockBytes);
    if (inode_->image) inode_->image->resize(inode_->data.size());
    if (inode_->poisoned) return {};
    inode_->durable = inode_->data.size();
    inode_->durable_cut.clear();
    return {};
  }

  Status truncate(uint64_t size) override {
    if (Status status = usable(); !status) return status;
    ASSERT(size <= inode_->data.size(), "no code here lengthens a file by truncation");
    if (size < inode_->durable) {
      inode_->durable_cut.insert(0, inode_->data, size, inode_->durable - size);
      inode_->durable = size;
    }
    inode_->data.resize(size);
    return {};
  }

  Result<uint64_t> size() const override {
    if (life_ != disk_.life_) return no_power();
    return inode_->size();
  }

 private:
  Status usable() { return life_ == disk_.life_ ? disk_.change() : no_power(); }

  SimDisk& disk_;
  std::shared_ptr<Inode> inode_;
  const uint64_t life_;
};

Status SimDisk::change() { return ++changes_ > power_cut_ ? no_power() : Status(); }

Result<std::unique_ptr<DiskFile>> SimDisk::open(std::string_view name) {
  auto found = names_.find(name);
  if (found == names_.end()) {
    if (Status status = change(); !status) return status;
    found = names_.emplace(std::string(name), std::make_shared<Inode>()).first;
    unsynced_names_.push_back(NameChange{{}, std::string(name), found->second});
  }
  return std::unique_ptr<DiskFile>(std::make_unique<File>(*this, found->second));
}

Result<std::string> SimDisk::read_part(std::string_view name, uint64_t offset, size_t bytes_max) const {
  const auto found = names_.find(name);
  if (found == names_.end()) return Status(ErrorCode::not_found, concat("no file ", name));
  const std::string& data = found->second->data;
  return data.substr(std::min<size_t>(offset, data.size()), bytes_max);
}

Result<std::vector<std::string>> SimDisk::list() const {
  std::vector<std::string> names;
  for (const auto& [name, inode] : names_) names.push_back(name);
  return names;
}

Status SimDisk::rename(std::string_view from, std::string_view to) {
  if (Status status = change(); !status) return status;
  const auto found = names_.find(from);
  if (found == names_.end()) return {ErrorCode::not_found, concat("no file ", from)};
  unsynced_names_.push_back(NameChange{std::string(from), std::string(to), found->second});
  apply(unsynced_names_.back(), names_);
  return {};
}

Status SimDisk::remove(std::string_view name) {
  if (Status status = change(); !status) return status;
  if (!names_.contains(name)) return {ErrorCode::not_found, concat("no file ", name)};
  unsynced_names_.push_back(NameChange{std::string(name), {}, nullptr});
  apply(unsynced_names_.back(), names_);
  return {};
}

Status SimDisk::sync_directory() {
  if (Status status = change(); !status) return status;
  ++directory_syncs_;
  durable_names_ = names_;
  unsynced_names_.clear();
  return {};
}

void SimDisk::apply(const NameChange& change, Names& names) const {
  if (!change.removed.empty()) names.erase(change.removed);
  if (!change.set.empty()) names[change.set] = change.inode;
}

void SimDisk::crash(Random& random) {
  for (const NameChange& change : unsynced_names_) {
    if (random.percent(50)) apply(change, durable_names_);
  }
  for (auto& [name, inode] : durable_names_) crash_file(*inode, random);
  restart();
}

void SimDisk::crash_file(Inode& inode, Random& random) {
  if (inode.image) {
    const bool keeps_all = random.percent(25);
    for (const uint64_t block : inode.dirty_blocks) {
      const uint64_t kept = keeps_all || random.percent(50) ? kBlockBytes
                            : random.percent(50)            ? 0
                                                            : random.below(kBlockBytes);
      inode.write_back(block, kept);
      lost_bytes_ += kBlockBytes - kept;
    }
    return;
  }
  const uint64_t unsynced = inode.data.size() - inode.durable;
  if (!inode.durable_cut.empty() && random.percent(50)) {  // the crash undoes the truncation and all later writes
    lost_bytes_ += unsynced;
    inode.data.resize(inode.durable);
    inode.data += inode.durable_cut;
    return;
  }
  if (unsynced == 0 || random.percent(25)) return;
  const uint64_t kept = random.percent(33) ? 0 : random.below(unsynced + 1);
  lost_bytes_ += unsynced - kept;
  inode.data.resize(inode.durable + kept);
  if (kept == 0 || random.percent(50)) return;
  // Blocks reach the disk in any order: one block before the end of the surviving bytes is lost.
  const uint64_t first = inode.durable + random.below(kept);
  const uint64_t size = std::min<uint64_t>(kBlockBytes - first % kBlockBytes, inode.data.size() - first);
  inode.data.replace(first, size, size, '\0');
  lost_bytes_ += size;
}

void SimDisk::crash_keeping(uint64_t unsynced_bytes) {
  durable_names_ = names_;
  for (auto& [name, inode] : durable_names_) {
    if (inode->image) continue;
    const uint64_t unsynced = inode->data.size() - inode->durable;
    const uint64_t kept = std::min(unsynced, unsynced_bytes);
    lost_bytes_ += unsynced - kept;
    inode->data.resize(inode->durable + kept);
  }
  restart();
}

uint64_t SimDisk::free_bytes() const {
  uint64_t free = changes_ < power_cut_ && !is_full_ ? capacity_ : 0;
  for (const auto& [name, inode] : names_) free -= std::min<uint64_t>(free, inode->size());
  return free;
}

void SimDisk::wipe() {
  durable_names_.clear();
  restart();
}

void SimDisk::restart() {
  unsynced_names_.clear();
  names_ = durable_names_;
  for (auto& [name, inode] : names_) {
    if (inode->image) inode->data = *std::exchange(inode->image, std::nullopt);
    inode->dirty_blocks.clear();
    inode->durable = inode->data.size();
    inode->durable_cut.clear();
    inode->poisoned = false;
  }
  ++life_;
  power_cut_ = failing_sync_ = UINT64_MAX;
}

const std::string& SimDisk::contents(std::string_view name) const {
  const auto found = names_.find(name);
  ASSERT(found != names_.end(), "tests look only into files that are there");
  return found->second->data;
}

void SimDisk::replace_contents(std::string_view name, std::string bytes) {
  const auto found = names_.find(name);
  ASSERT(found != names_.end(), "tests damage only files that are there");
  Inode& inode = *found->second;
  inode = Inode{std::move(bytes), 0, {}, false, inode.reserved};
  inode.durable = inode.data.size();
}

SimDisk::Files SimDisk::files() const {
  Files files;
  for (const auto& [name, inode] : names_) files[name] = inode->data;
  return files;
}

void SimDisk::restore(const Files& files) {
  durable_names_.clear();
  for (const auto& [name, bytes] : files) durable_names_[name] = std::make_shared<Inode>(Inode{bytes, 0, {}, false});
  restart();
}

}  // namespace chainring::testing
