#include "engine/generic/key_pages.h"

#include <xxhash.h>

#include <cmath>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "protocol/split_replies.h"

namespace chainring::engine {
namespace {

constexpr size_t kNameSets = 256;

// The sets get different shares of the names. Otherwise they would all grow during the same reply.
size_t name_set_of(uint64_t hash) { return static_cast<size_t>(std::sqrt(hash % (kNameSets * kNameSets))); }

}  // namespace

std::optional<uint64_t> take_next_page(std::string_view& reply) {
  std::string_view rest = reply;
  const std::optional<int64_t> position = protocol::take_number(':', rest);
  if (!position || *position <= 0 || rest.empty()) return std::nullopt;
  reply = rest;
  return static_cast<uint64_t>(*position);
}

void append_names(std::string& names, std::string_view more, size_t bytes_max) {
  constexpr size_t kRegrownBytesMax = size_t{32} << 20;
  if (names.size() > kRegrownBytesMax && names.size() + more.size() > names.capacity()) names.reserve(bytes_max);
  names.append(more);
}

UniqueNames::UniqueNames(uint64_t era) : first_era_(era), seen_(era % 2 == 1 ? kNameSets : 0) {}

bool UniqueNames::begins_again(uint64_t era) {
  if (era == first_era_ || !seen_.empty()) return false;
  seen_.resize(kNameSets);
  return true;
}

std::string_view UniqueNames::filter(std::string_view reply) {
  std::string_view rest = reply;
  if (seen_.empty() || !protocol::take_number('*', rest)) return reply;
  filtered_.clear();
  size_t count = 0;
  while (const std::optional<std::string_view> name = protocol::take_bulk(rest)) {
    const XXH128_hash_t hash = XXH3_128bits(name->data(), name->size());
    if (!seen_[name_set_of(hash.low64)].emplace(hash.low64, hash.high64).second) continue;
    protocol::ReplyWriter(filtered_, protocol::RespVersion::resp2).bulk(*name);
    ++count;
  }
  return filtered_.insert(0, concat('*', count, "\r\n"));
}

}  // namespace chainring::engine
