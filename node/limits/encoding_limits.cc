#include "node/limits/encoding_limits.h"

#include <algorithm>

namespace chainring::node {
namespace {

// Every change of a listpack moves what stands behind it. So greater settings count as these.
constexpr int64_t kEntriesMax = 16384;
constexpr int64_t kValueBytesMax = 4096;

}  // namespace

engine::EncodingLimits encoding_limits(const Settings& settings) {
  const auto bounded = [&](Setting id, int64_t max) {
    return static_cast<uint64_t>(std::min(settings.number(id), max));
  };
  engine::EncodingLimits limits;
  limits.hash_max_listpack_entries = bounded(Setting::hash_max_listpack_entries, kEntriesMax);
  limits.hash_max_listpack_value = bounded(Setting::hash_max_listpack_value, kValueBytesMax);
  limits.list_max_listpack_size = std::min(settings.number(Setting::list_max_listpack_size), kEntriesMax);
  limits.set_max_intset_entries = bounded(Setting::set_max_intset_entries, kEntriesMax);
  limits.set_max_listpack_entries = bounded(Setting::set_max_listpack_entries, kEntriesMax);
  limits.set_max_listpack_value = bounded(Setting::set_max_listpack_value, kValueBytesMax);
  limits.zset_max_listpack_entries = bounded(Setting::zset_max_listpack_entries, kEntriesMax);
  limits.zset_max_listpack_value = bounded(Setting::zset_max_listpack_value, kValueBytesMax);
  limits.stream_node_max_bytes = bounded(Setting::stream_node_max_bytes, INT64_MAX);
  limits.stream_node_max_entries = bounded(Setting::stream_node_max_entries, INT64_MAX);
  limits.hll_sparse_max_bytes = bounded(Setting::hll_sparse_max_bytes, INT64_MAX);
  return limits;
}

}  // namespace chainring::node
