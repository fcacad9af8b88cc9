#include "node/disk/disk_fiber.h"

#include <deque>

#include "base/text.h"

namespace chainring::node {
namespace {

constexpr size_t kElementsPerTurn = 6000;  // some 2 ms
constexpr size_t kReadBytes = size_t{1} << 20;
constexpr size_t kReadsAhead = 3;
constexpr Micros kDiskPatience = 60 * kMicrosPerSecond;

struct PartRead {
  std::shared_ptr<const BackgroundDisk::Job> job;
  std::shared_ptr<std::string> bytes;
};

PartRead read_part(BackgroundDisk& on, const std::string& name, uint64_t offset) {
  const auto bytes = std::make_shared<std::string>();
  const auto read = [name, offset, bytes](Disk& disk) {
    Result<std::string> part = disk.read_part(name, offset, kReadBytes);
    if (part) bytes->swap(*part);
    return part.status();
  };
  return {on.submit(read), bytes};
}

}  // namespace

void DiskFiber::start(std::function<void()> work) {
  if (fiber_.emplace().start(std::move(work), kElementsPerTurn)) fiber_.reset();
}

Status DiskFiber::advance() {
  if (fiber_->is_ready()) {
    if (fiber_->resume(kElementsPerTurn)) fiber_.reset();
  } else if (view_.now.mono - waits_since_ > kDiskPatience) {
    return {ErrorCode::io_error, concat("the disk has not answered for ", kDiskPatience / kMicrosPerSecond, " s")};
  }
  return {};
}

void DiskFiber::cancel() {
  if (fiber_) fiber_->cancel();
  fiber_.reset();
}

Micros DiskFiber::next_tick() const {
  if (!fiber_) return kNever;
  return view_.now.mono + (fiber_->is_ready() ? 0 : BackgroundDisk::kPollInterval);
}

void DiskFiber::await(const std::function<bool()>& done) {
  waits_since_ = view_.now.mono;
  fiber_->wait_until(done);
}

Status DiskFiber::run(std::function<Status(Disk&)> job, BackgroundDisk::Kind kind) {
  if (disk_ == nullptr) return {ErrorCode::unavailable, "dir is not writable"};
  const auto submitted = disk_->submit(std::move(job), kind);
  await([&] { return submitted->done.load(); });
  return submitted->status;
}

Result<std::set<std::string>> DiskFiber::list() {
  const auto names = std::make_shared<std::set<std::string>>();
  const Status outcome = run([names](Disk& disk) {
    const auto listed = disk.list();
    if (listed) names->insert(listed->begin(), listed->end());
    return listed.status();
  });
  if (!outcome.ok()) return outcome;
  return *names;
}

DiskFiber::FileBytes DiskFiber::read(std::string name) {
  return [this, file = std::move(name), reads = std::deque<PartRead>(),
          offset = uint64_t{0}]() mutable -> Result<std::string> {
    for (; reads.size() < kReadsAhead; offset += kReadBytes) reads.push_back(read_part(*disk_, file, offset));
    await([&] { return reads.front().job->done.load(); });
    const PartRead first = reads.front();
    reads.pop_front();
    if (!first.job->status.ok()) return first.job->status;
    bytes_read_ += first.bytes->size();
    return std::move(*first.bytes);
  };
}

}  // namespace chainring::node
