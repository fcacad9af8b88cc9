#include "router/export/spool.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"

namespace chainring::router {
namespace {

// The sync keeps dirty pages from piling up before the next sync of a coordinator on the same disk.
Status write_chunks(Disk& disk, const std::string& name, const std::deque<Spool::Chunk>& chunks) {
  const auto file = disk.open(name);
  if (!file) return file.status();
  for (const Spool::Chunk& chunk : chunks) {
    if (Status written = (*file)->append(chunk.bytes); !written.ok()) return written;
  }
  return (*file)->sync();
}

}  // namespace

Spool::Spool(BackgroundDisk* disk, std::string prefix, size_t memory_max)
    : disk_(disk), prefix_(std::move(prefix)), memory_max_(memory_max) {
  if (disk == nullptr) refusal_ = {ErrorCode::unavailable, "the router cannot write to its dir"};
}

Spool::~Spool() {
  if (!files_.empty()) remove_files(*disk_, prefix_);
}

void Spool::remove_files(BackgroundDisk& disk, std::string prefix) {
  disk.submit([beginning = std::move(prefix)](Disk& on) {
    const auto names = on.list();
    if (!names) return names.status();
    for (const std::string& name : *names) {
      if (name.starts_with(beginning)) static_cast<void>(on.remove(name));
    }
    return Status();
  });
}

void Spool::push(std::string_view bytes, bool continues) {
  if (back_.empty() || back_.back().bytes.size() + bytes.size() > kChunkBytes ||
      (continues && !back_.back().continues)) {
    // A string that grew by doubling could take twice its size.
    const size_t room = back_.empty() ? bytes.size() : kChunkBytes;
    back_.emplace_back().bytes.reserve(room);
  }
  back_.back().bytes.append(bytes);
  back_.back().continues = continues;
  bytes_ += bytes.size();
  memory_bytes_ += bytes.size();
}

std::optional<Spool::Chunk> Spool::pop() {
  std::deque<Chunk>& chunks = front_.empty() && files_.empty() ? back_ : front_;
  if (chunks.empty()) return std::nullopt;
  Chunk chunk = std::move(chunks.front());
  chunks.pop_front();
  bytes_ -= chunk.bytes.size();
  memory_bytes_ -= chunk.bytes.size();
  if (disk_ != nullptr) refusal_ = {};  // the disk gets another try
  return chunk;
}

Status Spool::work() {
  if (job_ != nullptr) {
    if (!job_->done) return {};
    if (Status ended = end_job(); !ended.ok()) return ended;
  }
  size_t unwritten = 0;
  for (const Chunk& chunk : back_) unwritten += chunk.bytes.size();
  const bool must_write = refusal_.ok() && unwritten > 0 && (unwritten >= memory_max_ / 2 || !has_room());
  const bool must_read = front_.empty() && !files_.empty();
  if (must_write && !(must_read && job_writes_)) {
    begin_writing();
  } else if (must_read) {
    begin_reading();
  }
  return {};
}

void Spool::begin_writing() {
  File& file = files_.emplace_back(File{concat(prefix_, files_made_++, ".tmp")});
  for (const Chunk& chunk : back_) file.chunks.emplace_back(chunk.bytes.size(), chunk.continues);
  job_chunks_->swap(back_);
  job_writes_ = true;
  const uint64_t needed = memory_bytes_ + bytes_ + coordinators_reserve(bytes_);
  job_ = disk_->submit([name = file.name, chunks = job_chunks_, needed](Disk& disk) {
    Status status = check_room(disk, needed);
    if (status.ok()) status = write_chunks(disk, name, *chunks);
    if (!status.ok()) static_cast<void>(disk.remove(name));
    return status;
  });
}

void Spool::begin_reading() {
  job_writes_ = false;
  job_ = disk_->submit([file = files_.front(), chunks = job_chunks_](Disk& disk) -> Status {
    const auto [size, continues] = file.chunks.front();
    Result<std::string> bytes = disk.read_part(file.name, file.read_bytes, size);
    if (!bytes) return bytes.status();
    if (bytes->size() != size) return {ErrorCode::corrupt, concat("the file ", file.name, " is too short")};
    chunks->push_back({*std::move(bytes), continues});
    if (file.chunks.size() == 1) static_cast<void>(disk.remove(file.name));
    return {};
  });
}

Status Spool::end_job() {
  Status status = std::exchange(job_, nullptr)->status;
  std::deque<Chunk> chunks = std::exchange(*job_chunks_, {});
  if (job_writes_ && status.ok()) {
    for (const Chunk& chunk : chunks) memory_bytes_ -= chunk.bytes.size();
  } else if (job_writes_) {
    refusal_ = std::exchange(status, {});
    files_.pop_back();
    std::move(chunks.rbegin(), chunks.rend(), std::front_inserter(back_));
  } else if (status.ok()) {
    const size_t size = front_.emplace_back(std::move(chunks.front())).bytes.size();
    memory_bytes_ += size;
    files_.front().read_bytes += size;
    files_.front().chunks.pop_front();
    if (files_.front().chunks.empty()) files_.pop_front();
  }
  return status;
}

}  // namespace chainring::router
