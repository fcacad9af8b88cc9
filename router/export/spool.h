// A queue of bytes that overflows into temporary files [backup-spool]. It leaves the disk as much free space as it
// takes, beside the coordinator's reserve. A disk that is missing, full or failing only makes the queue shorter.
//
// Thread-safety: none; one owner. The disk is not owned and outlives it. Units: bytes.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/world/background_disk.h"

namespace chainring::router {

class Spool {
 public:
  // The bytes of one or more calls of push().
  struct Chunk {
    std::string bytes;
    bool continues = false;  // as the last of these calls has said; if so, all of them have
  };
  static constexpr size_t kChunkBytes = size_t{1} << 20;
  static constexpr size_t kMemoryMin = 4 * kChunkBytes;

  // `disk` may be null. The names of the files begin with `prefix`. REQUIRES: memory_max >= kMemoryMin.
  Spool(BackgroundDisk* disk, std::string prefix, size_t memory_max);
  ~Spool();
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;

  // Removes the files whose names begin with `prefix`.
  static void remove_files(BackgroundDisk& disk, std::string prefix);

  // It always takes the bytes. The caller asks for no more while there is no room.
  void push(std::string_view bytes, bool continues);
  // Returns nothing while the spool is empty, or the disk has not read the next chunk yet.
  [[nodiscard]] std::optional<Chunk> pop();
  // Moves chunks to the disk and back. After an error, a chunk is lost.
  [[nodiscard]] Status work();

  [[nodiscard]] bool empty() const { return front_.empty() && files_.empty() && back_.empty(); }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }
  [[nodiscard]] size_t memory_max() const { return memory_max_; }
  [[nodiscard]] bool has_room() const { return memory_bytes_ < memory_max_; }
  [[nodiscard]] bool is_full() const { return !has_room() && job_ == nullptr; }  // as of work(), until the next pop()
  [[nodiscard]] bool waits_for_disk() const { return job_ != nullptr; }
  // Why the disk takes no more.
  [[nodiscard]] const Status& refusal() const { return refusal_; }

 private:
  struct File {
    std::string name;
    std::deque<std::pair<size_t, bool>> chunks = {};  // the size of each, and whether it continues
    uint64_t read_bytes = 0;
  };

  [[nodiscard]] Status end_job();
  void begin_writing();
  void begin_reading();

  BackgroundDisk* const disk_;
  const std::string prefix_;
  const size_t memory_max_;
  // The queue consists of these three, in this order.
  std::deque<Chunk> front_;
  std::deque<File> files_;
  std::deque<Chunk> back_;
  // One job at a time writes the last file, or reads from the first one. The chunks belong to it meanwhile.
  std::shared_ptr<const BackgroundDisk::Job> job_;
  std::shared_ptr<std::deque<Chunk>> job_chunks_ = std::make_shared<std::deque<Chunk>>();
  bool job_writes_ = false;
  uint64_t files_made_ = 0;
  uint64_t bytes_ = 0;
  size_t memory_bytes_ = 0;
  Status refusal_;
};

}  // namespace chainring::router
