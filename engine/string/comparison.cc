#include "engine/string/comparison.h"

#include <xxhash.h>

#include <memory>

#include "base/check.h"
#include "base/text.h"

namespace chainring::engine {
namespace {

constexpr size_t kDigestDigits = 16;

uint64_t hash_in_parts(Call& call, std::string_view text) {
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(), XXH3_freeState);
  ASSERT(state != nullptr, "a small allocation succeeds");
  XXH3_64bits_reset(state.get());
  while (!text.empty()) {
    const std::string_view part = text.substr(0, kBytesPerPace);
    XXH3_64bits_update(state.get(), part.data(), part.size());
    text.remove_prefix(part.size());
    call.step(part.size());
  }
  return XXH3_64bits_digest(state.get());
}

}  // namespace

std::optional<Comparison> parse_comparison(const Call& call, size_t at) {
  if (at + 1 >= call.args.size()) return std::nullopt;
  const std::string_view operand = call.args[at + 1];
  if (call.option(at, "ifeq")) return Comparison{.wants_equal = true, .of_digest = false, .operand = operand};
  if (call.option(at, "ifne")) return Comparison{.wants_equal = false, .of_digest = false, .operand = operand};
  if (call.option(at, "ifdeq")) return Comparison{.wants_equal = true, .of_digest = true, .operand = operand};
  if (call.option(at, "ifdne")) return Comparison{.wants_equal = false, .of_digest = true, .operand = operand};
  return std::nullopt;
}

std::optional<bool> compare_string(Call& call, const Entry* entry, const Comparison& comparison) {
  if (entry == nullptr) return !comparison.wants_equal;
  if (!comparison.of_digest) {
    TextScratch scratch;
    return (entry->text(scratch) == comparison.operand) == comparison.wants_equal;
  }
  if (comparison.operand.size() != kDigestDigits) {
    call.reply.error("ERR must be exactly 16 hexadecimal characters");
    return std::nullopt;
  }
  return equals_ignoring_case(comparison.operand, digest_of_string(call, *entry)) == comparison.wants_equal;
}

std::string digest_of_string(Call& call, const Entry& entry) {
  TextScratch scratch;
  const std::string_view text = entry.text(scratch);
  const bool is_short = text.size() <= kBytesPerPace;
  const uint64_t hash = is_short ? XXH3_64bits(text.data(), text.size()) : hash_in_parts(call, text);
  if (is_short) call.step(text.size());
  const std::string digits = hex(hash);
  return std::string(kDigestDigits - digits.size(), '0') + digits;
}

}  // namespace chainring::engine
