#include "engine/string/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

namespace chainring::engine {
namespace {

constexpr std::string_view kHyperLogLogMagic = "HYLL";
constexpr size_t kEncodingAt = 4;
constexpr size_t kCardinalityAt = 8;
constexpr size_t kHeaderSize = 16;
static_assert(kHeaderSize >= kBytesBeforePacked);
constexpr char kDense = 0, kSparse = 1;
constexpr uint64_t kStale = uint64_t{1} << 63;  // of the cardinality

constexpr uint32_t kIndexBits = 14;
constexpr uint32_t kRankMax = 64 - kIndexBits + 1;
constexpr size_t kDenseSize = kHeaderSize + kRegisterCount * kRegisterBits / 8;

constexpr size_t kShortRunMax = 64;
constexpr size_t kValueRunMax = 4;
constexpr uint8_t kSparseValueMax = 32;

// MurmurHash64A, whose author gave it to the public domain.
uint64_t murmur_hash(std::string_view text, uint64_t seed) {
  constexpr uint64_t kMultiplier = 0xc6a4a7935bd1e995;
  constexpr int kShift = 47;
  uint64_t hash = seed ^ (text.size() * kMultiplier);
  for (; text.size() >= 8; text.remove_prefix(8)) {
    uint64_t word;
    std::memcpy(&word, text.data(), sizeof word);
    word *= kMultiplier;
    word ^= word >> kShift;
    hash = (hash ^ word * kMultiplier) * kMultiplier;
  }
  if (!text.empty()) {
    uint64_t word = 0;
    std::memcpy(&word, text.data(), text.size());
    hash = (hash ^ word) * kMultiplier;
  }
  hash = (hash ^ hash >> kShift) * kMultiplier;
  return hash ^ hash >> kShift;
}

// A run of equal registers in the sparse form.
struct Run {
  size_t size = 0;    // in bytes
  size_t length = 0;  // in registers
  uint8_t value = 0;
};

// Size 0 when it is cut off.
inline Run run_at(std::string_view text, size_t at) {
  const auto first = static_cast<uint8_t>(text[at]);
  if ((first & 0xc0) != 0x40) {
    // Runs of zeros and of values alternate at random, so a mask is faster than a branch.
    const uint32_t of_value = 0u - (first >> 7u);
    return {1, (first & (0x3fu ^ (of_value & 0x3cu))) + 1, static_cast<uint8_t>(((first >> 2 & 0x1f) + 1) & of_value)};
  }
  if (at + 1 == text.size()) return {};
  return {2, ((first & 0x3fu) << 8 | static_cast<uint8_t>(text[at + 1])) + 1, 0};
}

// Calls visit(index of its first register, run) for each run. Returns false when the text is corrupt.
template <class Visit>
bool for_each_sparse_run(std::string_view text, const Visit& visit) {
  size_t index = 0;
  for (size_t at = kHeaderSize; at < text.size();) {
    const Run run = run_at(text, at);
    if (run.size == 0 || run.length > kRegisterCount - index) return false;
    visit(index, run);
    index += run.length;
    at += run.size;
  }
  return index == kRegisterCount;
}

void append_run(std::string& out, size_t length, uint8_t value) {
  if (length == 0) return;
  if (value > 0) {
    out.push_back(static_cast<char>(0x80 | (value - 1) << 2 | (length - 1)));
  } else if (length <= kShortRunMax) {
    out.push_back(static_cast<char>(length - 1));
  } else {
    out.push_back(static_cast<char>(0x40 | (length - 1) >> 8));
    out.push_back(static_cast<char>(length - 1));
  }
}

uint8_t dense_register(std::string_view text, size_t index) {
  const size_t bit = index * kRegisterBits;
  const size_t at = kHeaderSize + bit / 8;
  const auto low = static_cast<uint8_t>(text[at]);
  const auto high = at + 1 < text.size() ? static_cast<uint8_t>(text[at + 1]) : uint8_t{0};
  return static_cast<uint8_t>((low | high << 8) >> bit % 8 & 0x3f);
}

void set_dense_register(std::string& text, size_t index, uint8_t value) {
  const size_t bit = index * kRegisterBits;
  const size_t at = kHeaderSize + bit / 8;
  const uint32_t shift = bit % 8;
  const auto put = [&](size_t byte, uint32_t mask, uint32_t bits) {
    text[byte] = static_cast<char>((static_cast<uint8_t>(text[byte]) & ~mask) | bits);
  };
  put(at, 0xff & 0x3fu << shift, 0xff & uint32_t{value} << shift);
  if (shift > 8 - kRegisterBits) put(at + 1, 0x3fu >> (8 - shift), uint32_t{value} >> (8 - shift));
}

uint64_t load_cardinality(std::string_view text) {
  uint64_t cardinality;
  std::memcpy(&cardinality, text.data() + kCardinalityAt, sizeof cardinality);
  return cardinality;
}

// The functions sigma and tau of the paper.
double sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double sum = x;
  double weight = 1;
  for (double before = -1; sum != before; weight += weight) {
    before = sum;
    x *= x;
    sum += x * weight;
  }
  return sum;
}

double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  double weight = 1;
  for (double before = -1; sum != before;) {
    before = sum;
    x = std::sqrt(x);
    weight *= 0.5;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

uint64_t estimate_by(const RegisterHistogram& histogram) {
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  constexpr double kCount = kRegisterCount;
  double sum = kCount * tau((kCount - histogram[kRankMax]) / kCount);
  uint32_t value = kRankMax - 1;
  while (sum == 0 && value >= 1 && histogram[value] == 0) --value;
  for (; value >= 1; --value) sum = (sum + histogram[value]) * 0.5;
  sum += kCount * sigma(histogram[0] / kCount);
  return static_cast<uint64_t>(std::llroundl(static_cast<long double>(kAlpha * kCount * kCount / sum)));
}

}  // namespace

HyperLogLog::HyperLogLog(std::string_view text) : original_(text) {
  if (!text.empty()) return;
  changed_ = kHyperLogLogMagic;
  changed_.resize(kHeaderSize);
  changed_[kEncodingAt] = kSparse;
  append_run(changed_, kRegisterCount, 0);
}

std::string& HyperLogLog::text_to_change() {
  if (changed_.empty()) changed_ = original_;
  return changed_;
}

bool HyperLogLog::looks_valid(std::string_view text) {
  if (text.size() < kHeaderSize || !text.starts_with(kHyperLogLogMagic)) return false;
  return text[kEncodingAt] == kSparse || (is_dense(text) && text.size() == kDenseSize);
}

bool HyperLogLog::is_dense(std::string_view text) { return text[kEncodingAt] == kDense; }

std::optional<uint64_t> HyperLogLog::kept_cardinality(std::string_view text) {
  const uint64_t cardinality = load_cardinality(text);
  if ((cardinality & kStale) != 0) return std::nullopt;
  return cardinality;
}

void HyperLogLog::keep_cardinality(uint64_t cardinality) {
  std::memcpy(text_to_change().data() + kCardinalityAt, &cardinality, sizeof cardinality);
}

void HyperLogLog::forget_cardinality() { keep_cardinality(load_cardinality(text()) | kStale); }

HyperLogLog::Change HyperLogLog::add(std::string_view element, size_t sparse_bytes_max) {
  constexpr uint64_t kSeed = 0xadc83b19;
  const uint64_t hash = murmur_hash(element, kSeed);
  const uint64_t rest = hash >> kIndexBits | uint64_t{1} << (kRankMax - 1);
  return raise(hash % kRegisterCount, static_cast<uint8_t>(std::countr_zero(rest) + 1), sparse_bytes_max);
}

HyperLogLog::Change HyperLogLog::raise(size_t index, uint8_t value, size_t sparse_bytes_max) {
  if (!is_dense(text())) return raise_sparse(index, value, sparse_bytes_max);
  if (dense_register(text(), index) >= value) return Change::none;
  set_dense_register(text_to_change(), index, value);
  return Change::done;
}

HyperLogLog::Change HyperLogLog::raise_sparse(size_t index, uint8_t value, size_t sparse_bytes_max) {
  const std::string_view old = text();
  const auto raise_dense = [&] {
    Registers registers{};
    if (!merge(old, registers)) return Change::corrupt;
    make_dense(registers);
    return raise(index, value, sparse_bytes_max);
  };
  if (value > kSparseValueMax) return raise_dense();
  size_t before = kHeaderSize;  // the run before that of the register
  size_t at = kHeaderSize;
  size_t first = 0;
  Run run;
  for (;; at += run.size, first += run.length) {
    if (at >= old.size()) return Change::corrupt;
    run = run_at(old, at);
    if (run.size == 0) return Change::corrupt;
    if (index < first + run.length) break;
    before = at;
  }
  if (run.value >= value) return Change::none;

  std::string runs;
  append_run(runs, index - first, run.value);
  append_run(runs, 1, value);
  append_run(runs, first + run.length - index - 1, run.value);
  if (runs.size() > run.size && old.size() + runs.size() - run.size > sparse_bytes_max) return raise_dense();
  text_to_change().replace(at, run.size, runs);
  join_runs(before);
  forget_cardinality();
  return Change::done;
}

// Joins runs of the same value where one run can hold both. Only those near a change can have become such.
void HyperLogLog::join_runs(size_t from) {
  constexpr int kRunsLookedAt = 5;
  for (int i = 0; i < kRunsLookedAt && from < changed_.size(); ++i) {
    const Run run = run_at(changed_, from);
    if (run.size == 0) return;
    if (run.value > 0 && from + 1 < changed_.size()) {
      const Run next = run_at(changed_, from + 1);
      if (next.value == run.value && run.length + next.length <= kValueRunMax) {
        std::string joined;
        append_run(joined, run.length + next.length, run.value);
        changed_.replace(from, 2, joined);
        continue;
      }
    }
    from += run.size;
  }
}

void HyperLogLog::make_dense(const Registers& registers) {
  std::string& dense = text_to_change();
  dense.resize(kDenseSize);
  dense[kEncodingAt] = kDense;
  pack_registers(registers, &dense[kHeaderSize]);
}

bool HyperLogLog::merge(std::string_view text, Registers& registers) {
  if (is_dense(text)) {
    raise_to_packed(&text[kHeaderSize], registers);
    return true;
  }
  return for_each_sparse_run(text, [&](size_t index, const Run& run) {
    for (size_t i = 0; run.value > 0 && i < run.length; ++i) {
      registers[index + i] = std::max(registers[index + i], run.value);
    }
  });
}

uint64_t HyperLogLog::estimate(const Registers& registers) { return estimate_by(histogram_of(registers)); }

std::optional<uint64_t> HyperLogLog::estimate(std::string_view text) {
  if (is_dense(text)) {
    Registers registers{};
    raise_to_packed(&text[kHeaderSize], registers);
    return estimate(registers);
  }
  RegisterHistogram histogram{};
  const auto count = [&](size_t, const Run& run) { histogram[run.value] += static_cast<uint32_t>(run.length); };
  return for_each_sparse_run(text, count) ? std::optional(estimate_by(histogram)) : std::nullopt;
}

}  // namespace chainring::engine
