#include "node/disk/log_writer.h"

#include "base/check.h"
#include "base/world/log_frame.h"

namespace chainring::node {
namespace {

// Freeing a whole file can keep the disk from all syncs for 50 ms. The name goes first, so no crash leaves a part of
// it.
Status remove_in_steps(Disk& disk, const std::string& name) {
  constexpr uint64_t kStepBytes = uint64_t{1} << 20;
  const Result<std::unique_ptr<DiskFile>> file = disk.open(name);
  Status status = disk.remove(name);
  if (status.ok()) status = disk.sync_directory();
  const Result<uint64_t> size = file ? (*file)->size() : file.status();
  for (uint64_t left = size ? *size : 0; status.ok() && left > kStepBytes; left -= kStepBytes)
    status = (*file)->truncate(left - kStepBytes);
  return status;
}

}  // namespace

// The files since an open(). After a failure nothing more is written, because nobody knows what the file has then.
struct LogWriter::Stream {
  std::unique_ptr<DiskFile> file;
  FramePlace end;
  uint64_t synced = 0;
  Status status;

  Status append(std::string& frame, uint8_t type) {
    finish_log_frame(frame, end, synced, type);
    end.position += frame.size();
    return file->append(frame);
  }
  Status sync() {
    synced = end.position;
    return file->sync();
  }
};

LogWriter::Submitted& LogWriter::submit(std::function<Status(Disk&, Stream&)> work, Kind kind) {
  auto job = [stream = stream_, step = std::move(work)](Disk& disk) {
    if (stream->status.ok()) stream->status = step(disk, *stream);
    return stream->status;
  };
  return jobs_.emplace_back(Submitted{disk_.submit(std::move(job), kind)});
}

void LogWriter::open(uint64_t room, Micros now) {
  ASSERT(stream_ == nullptr && is_idle(), "the jobs of the last stream must not report into this one");
  stream_ = std::make_shared<Stream>();
  status_ = {};
  synced_marks_ = 0;
  opened_at_ = syncing_ = ++flushed_;  // the gap
  batch_.assign(kBatchHeadBytes, '\0');
  create_file(room, now);
  first_file_ = name_.number;
}

// Closing a file may wait for the disk, so a job does that.
void LogWriter::abandon() {
  syncing_ = flushed_ = position();
  batch_ = std::string();
  jobs_.push_back({disk_.submit([stream = std::exchange(stream_, nullptr)](Disk&) {
    stream->file.reset();
    return stream->status;
  })});
}

void LogWriter::begin_file(Micros now) {
  ASSERT(bytes_since_sync() == 0, "a file is complete on the disk before the next one has a name");
  create_file(0, now);
}

void LogWriter::create_file(uint64_t room, Micros now) {
  ++name_.number;
  if (!files_.empty()) files_.back().ended_at = now;
  files_.push_back({name_.number, 0});
  file_begins_at_ = flushed_;
  const auto create = [head = LogFileHead{kLogFormat, name_, flushed_}, needed = room + reserve_](Disk& disk,
                                                                                                  Stream& stream) {
    if (Status fits = check_room(disk, needed); !fits.ok()) return fits;
    Result<std::unique_ptr<DiskFile>> file = disk.open(head.name.text());
    if (!file) return file.status();
    stream.file = *std::move(file);
    stream.end = {head.name.frame_seed(), 0};
    stream.synced = 0;
    std::string frame = std::string(kLogFrameHeaderBytes, '\0') + encode(head);
    Status status = stream.append(frame, kLogHeadFrame);
    if (status.ok()) status = stream.sync();
    return status.ok() ? disk.sync_directory() : status;
  };
  submit(create, sync_kind_).at = now;
}

void LogWriter::flush(Millis time) {
  static_assert(kBatchHeadBytes == kLogFrameHeaderBytes + sizeof(Millis));
  constexpr size_t kReservedBatchBytesMax = size_t{512} << 10;
  const size_t bytes = unflushed_bytes();
  if (bytes == 0) return;
  flushed_ += bytes;
  files_.back().bytes += bytes;
  encode(time).copy(batch_.data() + kLogFrameHeaderBytes, sizeof(Millis));
  submit([frame = std::exchange(batch_, {}), reserve = reserve_](Disk& disk, Stream& stream) mutable {
    Status fits = check_room(disk, frame.size() + reserve);
    return fits.ok() ? stream.append(frame, kLogBatchFrame) : fits;
  });
  batch_.reserve(std::min(bytes + bytes / 2 + kBatchHeadBytes, kReservedBatchBytesMax));
  batch_.assign(kBatchHeadBytes, '\0');
}

void LogWriter::sync(Millis time, uint64_t marks, Micros now) {
  flush(time);
  if (std::exchange(syncing_, flushed_) == flushed_) return;
  Submitted& submitted = submit([](Disk&, Stream& stream) { return stream.sync(); }, sync_kind_);
  submitted = {submitted.job, now, flushed_, marks};
}

void LogWriter::check_files(size_t count) {
  const size_t all = files_.size() + inherited_files_.size();
  for (count = std::min(count, all); count > 0; --count) {
    const size_t index = checks_++ % all;
    if (index >= files_.size()) {
      const auto& [name, size] = *std::next(inherited_files_.begin(), static_cast<ptrdiff_t>(index - files_.size()));
      if (size != 0) check_file(name, size - 1);
    } else if (files_[index].number >= first_file_) {
      LogFileName name = name_;
      name.number = files_[index].number;
      check_file(name.text(), files_[index].bytes);
    }
  }
}

// Fails the log unless the file has a byte at this offset.
void LogWriter::check_file(std::string name, uint64_t offset) {
  submit([text = std::move(name), offset](Disk& disk, Stream&) {
    const Result<std::string> last = disk.read_part(text, offset, 1);
    // Other errors, such as a lack of descriptors, say nothing about the file.
    const bool is_lost = last ? last->empty() : last.status().code() == ErrorCode::not_found;
    return is_lost ? Status(ErrorCode::corrupt, text + " was removed or shortened") : Status();
  });
}

std::vector<LogFileName> LogWriter::files_since(Micros time) const {
  std::vector<LogFileName> names;
  for (const File& file : files_) {
    if (file.ended_at >= time) names.emplace_back(name_).number = file.number;
  }
  return names;
}

void LogWriter::remove_files(uint64_t first, uint64_t last) {
  std::erase_if(files_, [&](const File& file) {
    const bool goes = file.number >= first && file.number <= last;
    if (!goes) return false;
    to_remove_.push_back(file.number);
    bytes_in_removal_ += file.bytes;
    return true;
  });
}

// Removing a file takes a while, so the syncs go on beside it. A file that cannot be removed is left to the next
// process.
void LogWriter::collect(Micros now) {
  constexpr Micros kAveragedSyncs = 8;
  for (; !jobs_.empty() && jobs_.front().job->done; jobs_.pop_front()) {
    const Submitted& done = jobs_.front();
    status_ = done.job->status;
    if (!status_.ok() || done.syncs_to == 0) continue;
    synced_ = done.syncs_to;
    synced_marks_ = done.marks;
    last_sync_took_ = now - done.at;
    usual_sync_takes_ += (last_sync_took_ - usual_sync_takes_) / (usual_sync_takes_ == 0 ? 1 : kAveragedSyncs);
  }
  if (removal_ && removal_->done) removal_.reset();
  if (!removal_ && to_remove_.empty()) bytes_in_removal_ = 0;
  if (removal_ || to_remove_.empty()) return;
  LogFileName name = name_;
  name.number = to_remove_.front();
  to_remove_.pop_front();
  const auto remove = [text = name.text(), is_awaited = sync_kind_ == Kind::awaited](Disk& disk) {
    return is_awaited ? remove_in_steps(disk, text) : disk.remove(text);
  };
  removal_ = disk_.submit(remove, Kind::aside);
}

bool LogWriter::has_ended_sync() const {
  return std::ranges::any_of(jobs_, [](const Submitted& one) { return one.at != kNever && one.job->done; });
}

Micros LogWriter::syncing_since() const {
  const auto oldest = std::ranges::find_if(jobs_, [](const Submitted& one) { return one.at != kNever; });
  return oldest == jobs_.end() ? kNever : oldest->at;
}

uint64_t LogWriter::bytes_in_files() const {
  uint64_t bytes = 0;
  for (const File& file : files_) bytes += file.bytes;
  return bytes;
}

}  // namespace chainring::node
