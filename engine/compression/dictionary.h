// What many strings have in common, such as the names in JSON documents. Short strings can be compressed only by it: a
// document of 200 bytes repeats little of itself.
//
// Ownership: counted. Its Owner holds it, and so does each compressed value. Thread-safety: none for dictionaries with
// the same totals; others may be used by different threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

struct ZSTD_CDict_s;
struct ZSTD_DDict_s;

namespace chainring::engine {

// A longer text is compressed in independent pieces of this size, so that a part of it can be read alone.
inline constexpr size_t kCompressedPieceBytes = UINT16_MAX;
inline constexpr size_t kCompressedTextMax = size_t{1} << 20;  // it takes some milliseconds
// A text of several pieces shrinks at most by this factor, on which the estimates of replies rely [reply-fits].
inline constexpr uint64_t kCompressionRatioMax = 256;

class Dictionary;

// A text as its dictionary has compressed it. It owns nothing.
struct CompressedText {
  Dictionary* dictionary = nullptr;
  std::string_view bytes;
  size_t plain_size = 0;
};

// Sums over the dictionaries of one store. Deleted values count until they are freed.
struct CompressionTotals {
  uint64_t dictionary_bytes = 0;  // retired ones included
  uint64_t saved_bytes = 0;       // the lengths of the values, minus their compressed lengths
  uint64_t received_bytes = 0;    // the part of dictionary_bytes that came from other nodes or from logs
  std::vector<Dictionary*> dictionaries;
};

class Dictionary {
 public:
  // Without its owner, a dictionary is retired: it only decompresses the values that still hold it.
  struct Retire {
    void operator()(Dictionary* dictionary) const;
  };
  using Owner = std::unique_ptr<Dictionary, Retire>;
  // Keeps a dictionary alive, as a value does.
  struct Unshare {
    void operator()(Dictionary* dictionary) const;
  };
  using Share = std::unique_ptr<Dictionary, Unshare>;

  // Compressed texts can refer to `content`. The `samples`, which stand one after the other, tell how often each byte
  // occurs. Returns nullptr if they are too few. It takes 5 ms for each MiB of content, and so does the first
  // compress().
  [[nodiscard]] static Owner make(std::string_view content, std::string_view samples, std::span<const size_t> sizes);
  [[nodiscard]] static Owner make_empty() { return Owner(new Dictionary({})); }
  // Makes a retired dictionary from the content() of another. Returns nullptr if the untrusted bytes are malformed.
  [[nodiscard]] static Share parse(std::string_view content);
  Dictionary(const Dictionary&) = delete;
  Dictionary& operator=(const Dictionary&) = delete;

  [[nodiscard]] Share share();
  [[nodiscard]] std::string_view content() const { return content_; }
  // A hash of the content. Logs contain it [log-format].
  [[nodiscard]] static uint64_t id_of(std::string_view content);
  [[nodiscard]] uint64_t id() const { return id_; }
  [[nodiscard]] size_t memory_bytes() const;

  [[nodiscard]] bool is_counted() const { return totals_ != nullptr; }
  // Call it once, before any value holds the dictionary.
  void count_in(std::shared_ptr<CompressionTotals> totals);
  // A value that has become shorter by `saved_bytes` holds the dictionary between these two calls.
  void retain(size_t saved_bytes);
  void release(size_t saved_bytes);

  // Writes what the text becomes to `to`; its size may be greater than the text's. REQUIRES: text.size() <=
  // kCompressedTextMax, and the dictionary is not retired.
  void compress(std::string_view text, std::string& to);
  // Restores at least the bytes from `begin` to before `end`, at their places in `to`, which has `size` bytes.
  // REQUIRES: `compressed` was made by compress() of this dictionary from a text of `size` bytes.
  void decompress(std::string_view compressed, char* to, size_t size, size_t begin = 0, size_t end = SIZE_MAX) const;
  // The same for untrusted bytes. Returns false if they are malformed.
  [[nodiscard]] bool try_decompress(std::string_view compressed, char* to, size_t size, size_t begin = 0,
                                    size_t end = SIZE_MAX) const;

 private:
  explicit Dictionary(std::string_view content);
  ~Dictionary();

  void build_tables();
  void append_piece(std::string_view piece, std::string& to) const;
  [[nodiscard]] bool decompress_piece(std::string_view compressed, char* to, size_t size) const;
  void recount();

  const std::string content_;  // the next two refer to it
  ZSTD_CDict_s* for_compressing_ = nullptr;
  ZSTD_DDict_s* for_decompressing_;
  const uint64_t id_;
  bool is_received_ = false;
  std::shared_ptr<CompressionTotals> totals_;
  size_t counted_bytes_ = 0;
  uint64_t holders_ = 1;
};

}  // namespace chainring::engine
