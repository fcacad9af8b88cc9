#include "base/world/background_disk.h"

#include <algorithm>

#include "base/text.h"

namespace chainring {

std::shared_ptr<const BackgroundDisk::Job> BackgroundDisk::submit(std::function<Status(Disk&)> work, Kind kind) {
  auto job = std::make_shared<Job>();
  job->work = std::move(work);
  job->kind = kind;
  enqueue(job);
  return job;
}

// The least is what a new coordinator reserves [owned-space]. Larger clusters tend to have more locks.
uint64_t coordinators_reserve(uint64_t data_bytes) {
  return std::clamp(data_bytes / 8, uint64_t{16} << 20, uint64_t{256} << 20);
}

Status check_room(const Disk& disk, uint64_t bytes) {
  if (disk.free_bytes() >= bytes) return {};
  return {ErrorCode::resource_exhausted, concat("the disk has less than ", bytes >> 20, " MiB free")};
}

struct FileWriter::File {
  std::string name;
  std::string unfinished_name;
  std::unique_ptr<DiskFile> open = nullptr;
  size_t unsynced_bytes = 0;
  uint64_t size = 0;
  Status status = {};

  [[nodiscard]] bool is_in_place() const { return name == unfinished_name; }
};

FileWriter::FileWriter(BackgroundDisk& disk, std::string name, std::string unfinished_name)
    : disk_(disk), file_(std::make_shared<File>(File{std::move(name), std::move(unfinished_name)})) {
  submit(0, [](Disk& on, File& file) {
    auto opened = on.open(file.unfinished_name);
    if (!opened) return opened.status();
    file.open = *std::move(opened);
    return file.is_in_place() ? Status() : file.open->truncate(0);
  });
}

FileWriter::~FileWriter() {
  if (!finished_)
    submit(0, [](Disk&, File&) { return Status(ErrorCode::unavailable, "writing the file was aborted"); });
}

// Syncs on the way keep the last one short, and those of a coordinator on the same disk, too.
void FileWriter::append(std::string bytes, uint64_t reserve) {
  const size_t size = bytes.size();
  submit(size, [owned = std::move(bytes), reserve](Disk& disk, File& file) {
    Status written = reserve == 0 ? Status() : check_room(disk, owned.size() + reserve);
    if (written.ok()) written = file.is_in_place() ? file.open->write_at(file.size, owned) : file.open->append(owned);
    file.size += owned.size();
    file.unsynced_bytes += owned.size();
    if (!written.ok() || file.unsynced_bytes < kBacklogBytesMax) return written;
    file.unsynced_bytes = 0;
    return file.open->sync();
  });
}

void FileWriter::finish(std::function<Status(Disk&)> before_rename) {
  finished_ = true;
  submit(0, [prepare = std::move(before_rename)](Disk& disk, File& file) {
    Status status = std::exchange(file.open, nullptr)->sync();
    if (file.is_in_place()) return status;
    if (status.ok() && prepare) status = prepare(disk);
    if (status.ok()) status = disk.rename(file.unfinished_name, file.name);
    return status.ok() ? disk.sync_directory() : status;
  });
}

void FileWriter::submit(size_t bytes, std::function<Status(Disk&, File&)> work) {
  auto unless_failed = [file = file_, step = std::move(work)](Disk& disk) {
    if (!file->status.ok()) return file->status;
    file->status = step(disk, *file);
    if (!file->status.ok()) {
      file->open.reset();
      if (!file->is_in_place()) static_cast<void>(disk.remove(file->unfinished_name));
    }
    return file->status;
  };
  backlog_bytes_ += bytes;
  jobs_.emplace_back(disk_.submit(std::move(unless_failed)), bytes);
}

void FileWriter::collect() {
  for (; !jobs_.empty() && jobs_.front().first->done; jobs_.pop_front()) {
    status_ = jobs_.front().first->status;
    backlog_bytes_ -= jobs_.front().second;
  }
}

bool FileWriter::has_room() {
  collect();
  return backlog_bytes_ < kBacklogBytesMax;
}

bool FileWriter::idle() {
  collect();
  return jobs_.empty();
}

}  // namespace chainring
