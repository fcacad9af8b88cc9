#include "node/disk/map_file.h"

#include "base/settings/worker_name.h"
#include "base/text.h"
#include "node/disk/copy_name.h"

namespace chainring::node {
namespace {

using protocol::ClusterFiles;

uint64_t serial_of_file(const std::pair<const uint64_t, StoredMap>& file) { return file.second.serial; }

// Whether the node has used this name with another number of workers, so that no running process has it.
bool is_former_name(const NodeView& view, std::string_view name) {
  const int64_t workers = view.settings.number(Setting::workers);
  const std::optional<WorkerName> self = workers > 1 ? parse_worker_name(view.identity.id) : std::nullopt;
  if (!self) return worker_number(name, view.identity.id) != 0;
  return name == self->parent || worker_number(name, self->parent) > workers;
}

// Whether a cluster that is recovered from this map would load the copy.
bool is_loaded_by(const protocol::TableMessage& table, const CopyName& copy) {
  if (copy.kind == CopyName::Kind::log) return !table.ranges.empty();
  if (copy.kind == CopyName::Kind::sealed) return std::ranges::count(table.seals, copy.id, &protocol::Seal::id) != 0;
  return std::ranges::count(table.members, copy.id, &protocol::TableMember::incarnation) != 0;
}

// The move of keys that a recovery from this map would begin; 0: none.
TableVersion prepared_move(const protocol::TableMessage& table) {
  return table.move.phase == protocol::RulesPhase::prepare ? table.rules_change : 0;
}

bool is_of(uint64_t cluster_id, const ClusterFiles& files) {
  return ClusterFiles::prefix_of(files.cluster_id) == ClusterFiles::prefix_of(cluster_id);
}

bool have_keys_of(uint64_t cluster_id, std::span<const ClusterFiles> found) {
  return std::ranges::any_of(found, [&](const auto& files) { return files.has_keys && is_of(cluster_id, files); });
}

protocol::TableStatement statement_of_file(const NodeView& view, const StoredMap& map) {
  return {.wire_version = std::max(map.wire_version, oldest_spoken(view.version.release().newest)),
          .name = view.identity.id,
          .incarnation = view.identity.incarnation,
          .lease_us = map.lease_us,
          .table = map.table,
          .token_generation = map.token_generation,
          .is_from_disk = map.table.version != 0,
          .newest_users = map.users,
          .settings = map.settings,
          .scripts = map.scripts,
          .users = map.user_list};
}

}  // namespace

void MapFile::work() {
  if (disk_ == nullptr) return;
  if (!fiber_.is_running()) return plan();
  const Status stuck = fiber_.advance();
  if (!fiber_.is_running()) return plan();
  if (stuck.ok()) return;
  log_.warning(concat("the cluster map could not be read or written: ", stuck.message()));
  fiber_.cancel();
  has_timed_out_ = true;
}

void MapFile::close(Micros deadline) {
  closes_by_ = std::min(deadline, view_.now.mono + kWriteEvery);
  next_write_at_ = 0;
  work();
}

void MapFile::plan() {
  if (!has_read()) return fiber_.start([this] { read_files(); });
  if (view_.table.version() != 0 && !std::exchange(has_warned_, true)) warn_of_other_clusters();
  if (view_.now.mono >= next_listing_at_ && closes_by_ == 0) {
    next_listing_at_ = view_.now.mono + kWriteEvery;
    if (has_warned_ && std::ranges::any_of(other_clusters(), &ClusterFiles::has_keys))
      return fiber_.start([this] { list_again(); });
  }
  const auto stored = stored_.find(view_.identity.cluster_id);
  const bool hurries = !has_failed_ && stored != stored_.end() && is_urgent(stored->second);
  if (view_.now.mono < next_write_at_ && !hurries) return;
  if (refused_) return fiber_.start([this, map = *refused_] { write(map); });
  // The settings of the cluster come with the first lease.
  if (view_.self == kNoMember || view_.lease.length() == 0) return;
  const bool is_wanted = view_.settings.flag(Setting::appendonly) || saves_slots();
  const bool has_table = stored != stored_.end() && stored->second.table.version != 0;
  const bool is_due = stored == stored_.end() ? view_.users.is_in_use : is_outdated(stored->second);
  if (is_due || hurries || (is_wanted && !has_table)) {
    fiber_.start([this, with_table = is_wanted || has_table] { write(newest_map(with_table)); });
  } else if (has_table && lacks_shared(stored->second)) {
    fiber_.start([this] { amend(); });
  } else if (has_table && !is_wanted) {
    fiber_.start([this] { remove_unless_copies_remain(); });
  }
}

bool MapFile::saves_slots() const {
  const protocol::TableMessage& table = view_.table.message();
  const auto is_saved_here = [&](const protocol::TableRange& range) {
    return view_.seal_of(range) != nullptr && ring::contains(range.chain, view_.self);
  };
  const bool has_seal = !table.seals.empty() && std::ranges::any_of(table.ranges, is_saved_here);
  return is_final_ || (has_seal && view_.settings.flag(Setting::save_on_stop));
}

// Whether a crash would now hide keys, or bring back a right that was taken away.
bool MapFile::is_urgent(const StoredMap& stored) const {
  if (stored.table.version == 0) return saves_slots();
  if (stored.table.ranges.empty() && view_.table.has_ranges()) return true;  // a recovery needs a map with slots
  if (stored.table.rules != view_.table.message().rules) return true;
  if (prepared_move(stored.table) != prepared_move(view_.table.message())) return true;
  const auto is_complete_in = [&](const protocol::TableMessage& table) {
    return log_status_of(table.logs, view_.self).state == protocol::LogState::complete;
  };
  if (is_complete_in(stored.table) != is_complete_in(view_.table.message())) return true;  // for an import
  return (has_keys_ && !stored.has_keys) || stored.user_list.revision < view_.kept_users.revoked_at ||
         (stored.table.version != view_.table.version() && saves_slots());
}

// A disk that refuses writes holds no move up, like a log that is behind [rules-after-logs].
bool MapFile::lacks_move() const {
  const TableVersion move = prepared_move(view_.table.message());
  if (move == 0 || disk_ == nullptr || has_failed_ || !view_.settings.flag(Setting::appendonly)) return false;
  const auto stored = stored_.find(view_.identity.cluster_id);
  return stored == stored_.end() || prepared_move(stored->second.table) != move;
}

bool MapFile::is_outdated(const StoredMap& stored) const {
  if (stored.serial != serial_ || stored.users.merged_with(view_.users) != stored.users) return true;
  if (stored.wire_version != view_.version.current()) return true;
  if (stored.table.version == 0) return false;
  return stored.table.version != view_.table.version() || stored.token_generation < view_.token_generation;
}

bool MapFile::lacks_shared(const StoredMap& stored) const {
  const protocol::ScriptsVersion& scripts = view_.kept_scripts.version;
  return stored.settings.version() != view_.kept_settings.version() ||
         (scripts.revision != 0 && stored.scripts.version != scripts);
}

// The node may not have the users and scripts of its earlier process yet, and the file must not forget them meanwhile.
StoredMap MapFile::newest_map(bool with_table) const {
  const auto stored = stored_.find(view_.identity.cluster_id);
  const bool is_first = stored == stored_.end();
  StoredMap map{.wire_version = view_.version.current(),
                .serial = serial_,
                .lease_us = view_.lease.length(),
                .users = is_first ? view_.users : stored->second.users.merged_with(view_.users)};
  map.table.cluster_id = view_.identity.cluster_id;
  if (!with_table) return map;
  map.token_generation = view_.token_generation;
  map.table = view_.table.message();
  map.settings = view_.kept_settings;
  map.user_list = view_.kept_users;
  map.has_keys = has_keys_ || have_keys_of(map.table.cluster_id, found_.files);
  map.scripts = is_first || view_.kept_scripts.version.revision != 0 ? view_.kept_scripts : stored->second.scripts;
  return map;
}

std::vector<ClusterFiles> MapFile::other_clusters() const {
  std::vector<ClusterFiles> others;
  for (const ClusterFiles& files : found_.files) {
    if (!is_of(view_.identity.cluster_id, files)) others.push_back(files);
  }
  return others;
}

void MapFile::warn_of_other_clusters() {
  for (const ClusterFiles& other : other_clusters()) {
    if (!other.has_keys) continue;
    log_.warning(concat(other.directory, " has the data of cluster ", hex(other.cluster_id),
                        ", but the coordinators run cluster ", hex(view_.identity.cluster_id),
                        ". This node leaves these files as they are. `chainring status` shows the way to that data"));
  }
}

void MapFile::add_to(protocol::DiskReport& report) const {
  if (view_.self != kNoMember) return;
  for (const auto& [cluster_id, map] : stored_) {
    if (map.table.version != 0) report.maps.push_back({cluster_id, map.table.version, map.is_refused});
  }
}

// The mark outlasts this process, because the version of the coordinators' map may catch up with that of the file.
void MapFile::on_refusal(const protocol::MapRefusal& refusal) {
  const auto stored = stored_.find(refusal.cluster_id);
  if (stored == stored_.end() || view_.self != kNoMember || std::exchange(is_refused_, true)) return;
  log_.error(concat("the coordinators refuse this node, because they have never had the cluster map ",
                    stored->second.table.version, " in ", map_file_name(view_.identity.id, refusal.cluster_id),
                    ". Their directories have been put back to an earlier state. This node loads nothing until "
                    "`chainring recover` has replaced them: see docs/operations/recovery.md"));
  if (!std::exchange(stored->second.is_refused, true)) refused_ = stored->second;
}

// DiskCopies reports a directory that cannot be listed.
void MapFile::read_files() {
  if (const Result<std::set<std::string>> present = fiber_.list()) {
    for (const std::string& name : *present) {
      if (const auto cluster_id = cluster_of_map_file(name, view_.identity.id)) read_file(name, *cluster_id);
    }
    note_files(*present);
  }
  found_.is_unread = false;
  if (stored_.empty()) return;
  const StoredMap& last = std::ranges::max_element(stored_, {}, serial_of_file)->second;
  serial_ = last.serial + 1;
  for (const auto& [cluster_id, map] : stored_)
    found_.maps.insert(&map == &last ? found_.maps.begin() : found_.maps.end(), statement_of_file(view_, map));
  former_users_ = {last.table.cluster_id, last.users};
  if (last.table.version == 0) return;
  log_.info(concat("found cluster map ", last.table.version, " of cluster ", hex(last.table.cluster_id), " in ",
                   view_.settings.text(Setting::dir)));
}

// An operator may have moved the files of another cluster away. The listing may also show files that this process has
// just begun. They have no map yet, but that is no reason to suspect keys in them.
void MapFile::list_again() {
  const bool had_keys = have_keys_of(view_.identity.cluster_id, found_.files);
  if (const Result<std::set<std::string>> present = fiber_.list()) note_files(*present);
  for (ClusterFiles& files : found_.files) {
    if (is_of(view_.identity.cluster_id, files)) files.has_keys &= had_keys;
  }
  next_listing_at_ = view_.now.mono + kWriteEvery;
}

void MapFile::note_files(const std::set<std::string>& names) {
  std::map<uint64_t, ClusterFiles> by_prefix;
  for (const std::string& name : names) {
    const auto parsed = CopyName::parse(name);
    if (!parsed) continue;
    const CopyName& copy = parsed->first;
    const bool is_own = copy.node == view_.identity.id;
    if (!is_own && !is_former_name(view_, copy.node)) continue;
    const auto map = std::ranges::find_if(stored_, [&](const auto& one) { return copy.is_of_cluster(one.first); });
    const bool is_known = map != stored_.end();
    const uint64_t named = copy.kind == CopyName::Kind::sealed ? copy.id >> 32 << 32 : copy.scope;
    ClusterFiles& files = by_prefix[ClusterFiles::prefix_of(named)];
    files.cluster_id = std::max(files.cluster_id, is_known ? map->first : named);
    files.directory = view_.settings.text(Setting::dir);
    files.has_keys |= !is_own || !is_known || map->second.has_keys;
    files.has_map |= is_own && is_known && is_loaded_by(map->second.table, copy);
    files.is_of_other_workers |= !is_own;
  }
  found_.files.clear();
  for (const auto& [prefix, files] : by_prefix)
    found_.files.insert(files.has_keys ? found_.files.begin() : found_.files.end(), files);
  if (found_.files.size() > kClustersMax) found_.files.resize(kClustersMax);
}

void MapFile::read_file(const std::string& name, uint64_t cluster_id) {
  const auto bytes = std::make_shared<std::string>();
  const Status read = fiber_.run([name, bytes](Disk& disk) {
    Result<std::string> all = disk.read(name);
    if (all) bytes->swap(*all);
    return all.status();
  });
  if (const WireVersion version = version_of_map_file(*bytes); version > view_.version.release().newest) {
    misfit_ = {ErrorCode::invalid_argument, concat(name, ": ", view_.version.check(version).message())};
    return;
  }
  Result<StoredMap> map = read.ok() ? parse_map_file(*bytes) : Result<StoredMap>(read);
  if (!map || map->table.cluster_id != cluster_id) {
    former_users_ = {cluster_id, {.is_in_use = true}};  // the file may have told of users
    return log_.warning(concat("ignoring the cluster map in ", name, ": ",
                               map ? "it is from another cluster than its name says" : map.status().message()));
  }
  stored_[cluster_id] = *std::move(map);
  if (stored_.size() > kClustersMax) stored_.erase(std::ranges::min_element(stored_, {}, serial_of_file));
}

void MapFile::write(const StoredMap& map) {
  next_write_at_ = view_.now.mono + kWriteEvery;
  const uint64_t cluster_id = map.table.cluster_id;
  FileWriter writer(*disk_, map_file_name(view_.identity.id, cluster_id), concat(view_.identity.id, ".unfinished-map"));
  std::string bytes = map_file_bytes(map);
  file_bytes_ = bytes.size();
  amendment_room_ = 0;
  writer.append(std::move(bytes));
  writer.finish();
  fiber_.await([&] { return writer.idle(); });
  const bool had_failed = std::exchange(has_failed_, !writer.status().ok());
  if (!has_failed_) {
    stored_[cluster_id] = map;
    refused_.reset();
    amendment_room_ = file_bytes_;
  } else if (!had_failed) {
    log_.warning(concat("the cluster map could not be written, and this is tried again: ", writer.status().message()));
  }
}

// The file is rewritten when it would double, and after any failure, because its end is then unknown.
void MapFile::amend() {
  StoredMap map = newest_map(true);
  StoredMap& stored = stored_[map.table.cluster_id];
  const MapAmendment amendment{map.settings, protocol::ScriptsChange::between(stored.scripts, map.scripts)};
  const std::string bytes = map_amendment_bytes(stored, file_bytes_, amendment);
  const uint64_t room = std::exchange(amendment_room_, 0);
  if (bytes.size() > room || stored.lease_us != map.lease_us) return write(map);
  next_write_at_ = view_.now.mono + kWriteEvery;
  const std::string name = map_file_name(view_.identity.id, map.table.cluster_id);
  const Status appended = fiber_.run([name, bytes, expected = file_bytes_](Disk& disk) {
    const Result<std::unique_ptr<DiskFile>> file = disk.open(name);
    if (!file) return file.status();
    const Result<uint64_t> size = (*file)->size();
    if (!size || *size != expected) return Status(ErrorCode::corrupt, "the file has changed");
    const Status written = (*file)->append(bytes);
    return written.ok() ? (*file)->sync() : written;
  });
  if (!appended.ok()) return write(map);
  file_bytes_ += bytes.size();
  amendment_room_ = room - bytes.size();
  stored.settings = std::move(map.settings);
  stored.scripts = std::move(map.scripts);
}

// Old copies stay until the cluster no longer needs them [old-logs-stay], and a recovery from them needs the map.
void MapFile::remove_unless_copies_remain() {
  next_write_at_ = view_.now.mono + kWriteEvery;
  const uint64_t cluster_id = view_.identity.cluster_id;
  const auto is_own_copy = [&](const std::string& name) {
    const auto copy = CopyName::parse(name);
    return copy && copy->first.node == view_.identity.id && copy->first.is_of_cluster(cluster_id);
  };
  const Result<std::set<std::string>> present = fiber_.list();
  if (!present || std::ranges::any_of(*present, is_own_copy) || saves_slots()) return;
  if (const StoredMap note = newest_map(false); note.users.is_in_use) return write(note);
  const std::string name = map_file_name(view_.identity.id, cluster_id);
  if (!present->contains(name) || fiber_.run([name](Disk& disk) { return disk.remove(name); }).ok()) {
    stored_.erase(cluster_id);
    next_write_at_ = 0;  // a save may begin at any time
  }
}

}  // namespace chainring::node
