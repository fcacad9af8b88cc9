// A frozen string saves the unread pages that are overwritten. A rollback never cuts it below its frozen size.
#include <algorithm>
#include <map>

#include "engine/rdb/type_rdb.h"
#include "engine/snapshot/frozen_value.h"

namespace chainring::engine {
namespace {

class FrozenString final : public FrozenValue {
 public:
  FrozenString(size_t size, QueuedTexts& texts) : texts_(texts), size_(size) {}

  void before_change(const Entry& entry, const ValueChange& change) override {
    const size_t first = std::max(read_, change.offset / kPageBytes * kPageBytes);
    const size_t end = page_end(change.offset + change.payload.size());
    if (first >= end) return;
    texts_.count_copy((end - first) / kPageBytes * (kPageBytes + kMapNodeBytes));
    TextScratch scratch;
    const std::string_view old = entry.text_part(first, end - first, scratch);
    for (size_t at = first; at < end; at += kPageBytes) pages_.try_emplace(at, old.substr(at - first, kPageBytes));
  }

  bool read(const Entry& entry, size_t work, RdbQueue& out) override {
    const size_t end = page_end(read_ + work);
    RdbWriter writer = out.writer(texts_);
    TextScratch scratch;
    while (read_ < end) {
      const size_t unchanged_end = pages_.empty() ? end : std::min(end, pages_.begin()->first);
      if (read_ < unchanged_end) {
        writer.raw(entry.text_part(read_, unchanged_end - read_, scratch));
        read_ = unchanged_end;
      } else {
        writer.raw(pages_.extract(pages_.begin()).mapped());
        read_ += kPageBytes;
      }
    }
    return read_ < size_;
  }

  [[nodiscard]] uint64_t held_bytes() const override { return pages_.size() * (kPageBytes + kMapNodeBytes); }
  bool free_some() override { return erase_last(pages_); }

 private:
  static constexpr size_t kPageBytes = 255;  // a std::string allocates one more

  [[nodiscard]] size_t page_end(size_t offset) const {
    return std::min(size_, (offset + kPageBytes - 1) / kPageBytes * kPageBytes);
  }

  QueuedTexts& texts_;
  const size_t size_;
  size_t read_ = 0;
  std::map<size_t, std::string> pages_;  // by offset
};

}  // namespace

std::unique_ptr<FrozenValue> freeze_string(RdbWriting& out, QueuedTexts& texts) {
  out.begin(RdbForm::string);
  out.writer.length(out.entry.text_size());
  return std::make_unique<FrozenString>(out.entry.text_size(), texts);
}

}  // namespace chainring::engine
