// Keeps large bytes without copying them, since a copy of 100 MB would stop the event loop.
//
// Requests and replies pass through a process as views. The owner of large memory *offers* it. Whoever has to keep a
// view makes SharedBytes of it, which find the owner by the view's address. So the layers between them need not know.
//
// Thread-safety: none; memory is offered, shared and freed by one thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace chainring {

// Up to this size, a copy is cheaper than a share.
inline constexpr size_t kUnsharedBytesMax = size_t{16} << 10;
// Up to this size, a copy does not hold up the event loop. So it is preferred to a share that would waste memory.
inline constexpr size_t kCopiedBytesMax = size_t{1} << 20;

// About the memory that SharedBytes take in a queue, beside their bytes.
inline constexpr size_t kQueuedShareBytes = 128;

// The base of an owner of offered memory. REQUIRES: a shared_ptr owns it, and while there is another one, bytes of
// which a view was given out neither change nor move.
class OfferedMemory : public std::enable_shared_from_this<OfferedMemory> {
 public:
  OfferedMemory(const OfferedMemory&) = delete;
  OfferedMemory& operator=(const OfferedMemory&) = delete;

  // nullptr when the bytes are not within offered memory.
  [[nodiscard]] static std::shared_ptr<const OfferedMemory> owner_of(std::string_view bytes);
  [[nodiscard]] size_t offered_bytes() const { return memory_.size(); }
  [[nodiscard]] bool contains(std::string_view bytes) const;

 protected:
  explicit OfferedMemory(std::string_view memory);
  ~OfferedMemory();

 private:
  const std::string_view memory_;
};

// Takes the string over, and offers it if it is large.
[[nodiscard]] std::shared_ptr<const std::string> offer(std::string bytes);

// Bytes that do not change: a share of offered memory, all of which it keeps alive, or else a copy.
class SharedBytes {
 public:
  SharedBytes() = default;
  explicit SharedBytes(std::string_view bytes) { assign(bytes); }
  // Shares offered memory however small a part of it the bytes are. Whoever keeps them for long calls shrink_to_fit().
  [[nodiscard]] static SharedBytes borrow(std::string_view bytes);

  // *Common* bytes wait for many readers. Their owner counts its memory once, so they are never replaced by a copy.
  [[nodiscard]] static SharedBytes common(std::shared_ptr<const void> owner, std::string_view bytes);
  [[nodiscard]] bool is_common() const { return share_ != nullptr && share_->owner_bytes == 0; }
  // REQUIRES for both: is_common().
  [[nodiscard]] SharedBytes another_share() const { return common(share_->owner, share_->bytes); }
  [[nodiscard]] size_t share_count() const { return static_cast<size_t>(share_->owner.use_count()); }
  // Appends `next` and returns true, if both are common and `next` follows directly in the memory of the same owner.
  [[nodiscard]] bool try_extend(const SharedBytes& next);

  // REQUIRES: it is empty.
  void assign(std::string_view bytes) {
    if (bytes.size() > kUnsharedBytesMax) return share(bytes);
    copy_.append(bytes);
  }
  // Replaces a share by a copy if the bytes are less than three quarters of the memory that they keep alive.
  // Invalidates view().
  void shrink_to_fit();
  // A little storage is kept for the next assign().
  void clear() {
    copy_.clear();
    if (copy_.capacity() > kReusedBytesMax || share_) free_storage();
  }

  [[nodiscard]] std::string_view view() const { return share_ ? share_->bytes : std::string_view(copy_); }
  operator std::string_view() const { return view(); }  // as of std::string
  [[nodiscard]] size_t size() const { return view().size(); }

 private:
  static constexpr size_t kReusedBytesMax = 4096;
  struct Share {
    std::shared_ptr<const void> owner;
    std::string_view bytes;
    size_t owner_bytes = 0;  // 0 for common bytes
  };
  void share(std::string_view bytes);
  void free_storage();

  std::string copy_;
  std::unique_ptr<Share> share_;
};

}  // namespace chainring
