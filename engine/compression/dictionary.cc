// So that frames can go without their magic number. The library is linked statically, as these parts of it demand.
#define ZSTD_STATIC_LINKING_ONLY

#include "engine/compression/dictionary.h"

#include <zdict.h>
#include <zstd.h>

#include <memory>
#include <utility>

#include "base/check.h"

namespace chainring::engine {
namespace {

constexpr int kLevel = 1;  // higher ones gain one byte in a hundred, and take some hundred KiB
constexpr size_t kContentBytesMax = 16 << 10;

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
    : for_compressing_(ZSTD_createCDict(content.data(), content.size(), kLevel)),
      for_decompressing_(ZSTD_createDDict(content.data(), content.size())),
      memory_bytes_(sizeof *this + ZSTD_sizeof_CDict(for_compressing_) + ZSTD_sizeof_DDict(for_decompressing_)) {
  ASSERT(for_compressing_ != nullptr && for_decompressing_ != nullptr, "the library has made the content itself");
}

Dictionary::~Dictionary() {
  ZSTD_freeCDict(for_compressing_);
  ZSTD_freeDDict(for_decompressing_);
}

// Up to half of the texts become the content, and the others tell how often which byte occurs.
Dictionary* Dictionary::make(std::string_view texts, std::span<const size_t> sizes) {
  size_t of_content = 0, content_bytes = 0;
  while (of_content < sizes.size() / 2 && content_bytes + sizes[of_content] <= kContentBytesMax) {
    content_bytes += sizes[of_content++];
  }
  const std::string_view counted = texts.substr(content_bytes);
  const std::span<const size_t> counted_sizes = sizes.subspan(of_content);
  std::string made(kContentBytesMax + (4 << 10), '\0');
  ZDICT_params_t parameters{};
  parameters.compressionLevel = kLevel;
  const size_t size =
      ZDICT_finalizeDictionary(made.data(), made.size(), texts.data(), content_bytes, counted.data(),
                               counted_sizes.data(), static_cast<unsigned>(counted_sizes.size()), parameters);
  if (ZDICT_isError(size) != 0) return nullptr;
  return new Dictionary(std::string_view(made).substr(0, size));
}

void Dictionary::compress(std::string_view text, std::string& to) const {
  ASSERT(text.size() <= kCompressedTextMax, "the caller leaves longer texts as they are");
  to.resize(ZSTD_compressBound(text.size()));
  ZSTD_CCtx* const context = compressing();
  ZSTD_CCtx_refCDict(context, for_compressing_);
  const size_t size = ZSTD_compress2(context, to.data(), to.size(), text.data(), text.size());
  ASSERT(ZSTD_isError(size) == 0, "there is room for any text");
  to.resize(size);
}

void Dictionary::decompress(std::string_view compressed, char* to, size_t size) const {
  ZSTD_DCtx* const context = decompressing();
  ZSTD_DCtx_refDDict(context, for_decompressing_);
  const size_t made = ZSTD_decompressDCtx(context, to, size, compressed.data(), compressed.size());
  ASSERT(made == size, "the text comes back as it was");
}

void Dictionary::retire() {
  ZSTD_freeCDict(std::exchange(for_compressing_, nullptr));
  release();
}

}  // namespace chainring::engine
