// So that frames can go without their magic number. The library is linked statically, as these parts of it demand.
#define ZSTD_STATIC_LINKING_ONLY

#include "engine/compression/dictionary.h"

#include <xxhash.h>
#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <memory>
#include <utility>

#include "base/check.h"
#include "engine/compression/dictionary_trainer.h"

namespace chainring::engine {
namespace {

// Level 1 finds little in a large dictionary, and is hardly faster. Level 5 takes more than twice as long.
constexpr int kLevel = 3;
constexpr unsigned kHashBitsMin = 13, kHashBitsMax = 17;
constexpr size_t kEntropyTablesBytesMax = 4 << 10;
using PieceLength = uint32_t;  // stands before each piece, if there are several

struct FreeContext {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};

void set(ZSTD_CCtx* context, ZSTD_cParameter parameter, int value) {
  const size_t result = ZSTD_CCtx_setParameter(context, parameter, value);
  ASSERT(ZSTD_isError(result) == 0, "a parameter of the library's");
}

// The frames say nothing that is known anyway.
ZSTD_CCtx* compressing() {
  thread_local const std::unique_ptr<ZSTD_CCtx, FreeContext> context = [] {
    std::unique_ptr<ZSTD_CCtx, FreeContext> made(ZSTD_createCCtx());
    set(made.get(), ZSTD_c_format, ZSTD_f_zstd1_magicless);
    set(made.get(), ZSTD_c_contentSizeFlag, 0);
    set(made.get(), ZSTD_c_dictIDFlag, 0);
    set(made.get(), ZSTD_c_forceAttachDict, ZSTD_dictForceAttach);  // or its tables are copied for each long text
    return made;
  }();
  return context.get();
}

ZSTD_DCtx* decompressing() {
  thread_local const std::unique_ptr<ZSTD_DCtx, FreeContext> context = [] {
    std::unique_ptr<ZSTD_DCtx, FreeContext> made(ZSTD_createDCtx());
    const size_t result = ZSTD_DCtx_setParameter(made.get(), ZSTD_d_format, ZSTD_f_zstd1_magicless);
    ASSERT(ZSTD_isError(result) == 0, "a parameter of the library's");
    return made;
  }();
  return context.get();
}

}  // namespace

Dictionary::Dictionary(std::string_view content)
    : content_(content),
      for_decompressing_(ZSTD_createDDict_byReference(content_.data(), content_.size())),
      id_(id_of(content)) {}

Dictionary::~Dictionary() {
  if (totals_ != nullptr) {
    totals_->dictionary_bytes -= counted_bytes_;
    if (is_received_) totals_->received_bytes -= counted_bytes_;
    std::erase(totals_->dictionaries, this);
  }
  ZSTD_freeDDict(for_decompressing_);
}

Dictionary::Owner Dictionary::make(std::string_view content, std::string_view samples, std::span<const size_t> sizes) {
  std::string made(content.size() + kEntropyTablesBytesMax, '\0');
  ZDICT_params_t parameters{};
  parameters.compressionLevel = kLevel;
  const size_t size = ZDICT_finalizeDictionary(made.data(), made.size(), content.data(), content.size(), samples.data(),
                                               sizes.data(), static_cast<unsigned>(sizes.size()), parameters);
  if (ZDICT_isError(size) != 0) return nullptr;
  Owner dictionary(new Dictionary(std::string_view(made).substr(0, size)));
  ASSERT(dictionary->for_decompressing_ != nullptr, "the library has made the content itself");
  return dictionary;
}

Dictionary::Share Dictionary::parse(std::string_view content) {
  if (content.size() > kDictionaryBytesMax + kEntropyTablesBytesMax) return nullptr;
  Share dictionary(new Dictionary(content));
  if (dictionary->for_decompressing_ == nullptr) return nullptr;
  dictionary->is_received_ = true;
  return dictionary;
}

Dictionary::Share Dictionary::share() {
  ++holders_;
  return Share(this);
}

uint64_t Dictionary::id_of(std::string_view content) { return XXH3_64bits(content.data(), content.size()); }

size_t Dictionary::memory_bytes() const {
  return sizeof *this + content_.size() + ZSTD_sizeof_CDict(for_compressing_) + ZSTD_sizeof_DDict(for_decompressing_);
}

// The tables grow with the content, so that a small cache does not pay for large ones.
void Dictionary::build_tables() {
  ZSTD_compressionParameters parameters = ZSTD_getCParams(kLevel, kCompressedPieceBytes, content_.size());
  parameters.hashLog =
      std::clamp(static_cast<unsigned>(std::bit_width(content_.size() / 8)), kHashBitsMin, kHashBitsMax);
  parameters.chainLog = parameters.hashLog - 1;
  for_compressing_ = ZSTD_createCDict_advanced(content_.data(), content_.size(), ZSTD_dlm_byRef, ZSTD_dct_auto,
                                               parameters, ZSTD_defaultCMem);
  ASSERT(for_compressing_ != nullptr, "the library has made the content itself");
  recount();
}

void Dictionary::count_in(std::shared_ptr<CompressionTotals> totals) {
  totals_ = std::move(totals);
  recount();
  totals_->dictionaries.push_back(this);
  if (is_received_) totals_->received_bytes += counted_bytes_;
}

void Dictionary::recount() {
  if (totals_ == nullptr) return;
  const size_t bytes = memory_bytes();
  totals_->dictionary_bytes += bytes - std::exchange(counted_bytes_, bytes);
}

void Dictionary::retain(size_t saved_bytes) {
  ++holders_;
  totals_->saved_bytes += saved_bytes;
}

[[gnu::noinline]] void Dictionary::release(size_t saved_bytes) {
  totals_->saved_bytes -= saved_bytes;
  if (--holders_ == 0) delete this;
}

void Dictionary::Retire::operator()(Dictionary* dictionary) const {
  ZSTD_freeCDict(std::exchange(dictionary->for_compressing_, nullptr));
  dictionary->recount();
  Unshare()(dictionary);
}

void Dictionary::Unshare::operator()(Dictionary* dictionary) const {
  if (--dictionary->holders_ == 0) delete dictionary;
}

void Dictionary::compress(std::string_view text, std::string& to) {
  ASSERT(text.size() <= kCompressedTextMax, "the caller leaves longer texts as they are");
  if (for_compressing_ == nullptr) build_tables();
  to.clear();
  if (text.size() <= kCompressedPieceBytes) return append_piece(text, to);
  for (size_t at = 0; at < text.size(); at += kCompressedPieceBytes) {
    const size_t head = to.size();
    to.append(sizeof(PieceLength), '\0');
    append_piece(text.substr(at, kCompressedPieceBytes), to);
    const auto length = static_cast<PieceLength>(to.size() - head - sizeof(PieceLength));
    std::memcpy(to.data() + head, &length, sizeof length);
  }
  to.resize(std::max(to.size(), text.size() / kCompressionRatioMax));
}

void Dictionary::append_piece(std::string_view piece, std::string& to) const {
  const size_t at = to.size();
  to.resize(at + ZSTD_compressBound(piece.size()));
  ZSTD_CCtx* const context = compressing();
  ZSTD_CCtx_refCDict(context, for_compressing_);
  const size_t size = ZSTD_compress2(context, to.data() + at, to.size() - at, piece.data(), piece.size());
  ASSERT(ZSTD_isError(size) == 0, "there is room for any text");
  to.resize(at + size);
}

void Dictionary::decompress(std::string_view compressed, char* to, size_t size, size_t begin, size_t end) const {
  const bool is_restored = try_decompress(compressed, to, size, begin, end);
  ASSERT(is_restored, "the text comes back as it was");
}

bool Dictionary::try_decompress(std::string_view compressed, char* to, size_t size, size_t begin, size_t end) const {
  if (size <= kCompressedPieceBytes) return decompress_piece(compressed, to, size);
  for (size_t at = 0; at < std::min(size, end); at += kCompressedPieceBytes) {
    PieceLength length = 0;
    if (compressed.size() < sizeof length) return false;
    std::memcpy(&length, compressed.data(), sizeof length);
    if (compressed.size() - sizeof length < length) return false;
    const size_t bytes = std::min(kCompressedPieceBytes, size - at);
    if (at + bytes > begin && !decompress_piece(compressed.substr(sizeof length, length), to + at, bytes)) return false;
    compressed.remove_prefix(sizeof length + length);
  }
  return true;
}

bool Dictionary::decompress_piece(std::string_view compressed, char* to, size_t size) const {
  ZSTD_DCtx* const context = decompressing();
  ZSTD_DCtx_refDDict(context, for_decompressing_);
  return ZSTD_decompressDCtx(context, to, size, compressed.data(), compressed.size()) == size;
}

}  // namespace chainring::engine
