#include "tests/sim/caches/cache_writer.h"

#include <cstdint>
#include <string_view>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr uint64_t kCachedTtlMost = 800;  // milliseconds
constexpr uint64_t kRestingKeysRead = 6;

}  // namespace

void CacheWriter::opened() { set_up({"SELECT", concat(keys_.database)}); }

void CacheWriter::call() {
  const std::string_view family = keys_.draw_family(random_);
  const uint64_t choice = random_.below(100);
  if (choice < 2 && world_time_ < flushes_until_) {
    named_.clear();
    is_read_ = false;
    return send(choice == 0 ? Command{"FLUSHDB"}
                            : Command{"SWAPDB", concat(keys_.database), concat(keys_.database + 1)});
  }
  if (choice < 70) return write(CachedKeys::draw(family, world_time_, random_));
  std::vector<std::string> keys(4);
  for (std::string& key : keys) key = CachedKeys::draw(family, world_time_, random_, kRestingKeysRead);
  read(std::move(keys));
}

void CacheWriter::write(const std::string& key) {
  const std::string value = concat("v", notebook_.calls++);
  const uint64_t choice = random_.below(100);
  named_ = {key};
  is_read_ = false;
  written_ = value;
  ttl_ = 0;
  if (choice < 10) {
    written_.reset();
    return send({"DEL", key});
  }
  if (choice < 25) {
    ttl_ = 1 + static_cast<Millis>(random_.below(kCachedTtlMost));
    return send({"SET", key, value, "PX", concat(ttl_)});
  }
  if (choice < 35) return send({"EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", key, value});
  if (choice >= 45 || CachedKeys::is_lock(key)) return send({"SET", key, value});
  named_.push_back(CachedKeys::draw(CachedKeys::kFamilies[0], world_time_, random_));
  send({"MSET", key, value, named_.back(), value});
}

void CacheWriter::read(std::vector<std::string> keys) {
  named_ = keys;
  is_read_ = true;
  keys.insert(keys.begin(), "MGET");
  send(keys);
}

void CacheWriter::last_call(size_t left) {
  std::vector<std::string> keys;
  for (uint64_t i = 0; i < CachedKeys::kPerFamily; ++i) keys.push_back(concat(CachedKeys::kFamilies.at(left), i));
  read(std::move(keys));
}

void CacheWriter::take_reply(const protocol::ReplyValue& reply) {
  if (reply.kind == protocol::ReplyValue::Kind::error) {
    if (!notebook_.keys_may_go || !says_out_of_memory(reply)) static_cast<void>(accepts(reply));
    return;
  }
  const std::vector<CacheBook::Value> values =
      is_read_ ? CachedKeys::values_in(reply) : std::vector(named_.size(), written_);
  for (size_t i = 0; i < values.size(); ++i) book_.note(named_.at(i), {values[i], asked_at_, world_time_});
  // A new leader counts the TTL of a lock from the beginning, so only a read shows that a lock has expired.
  if (!is_read_ && !named_.empty() && ttl_ != 0 && !CachedKeys::is_lock(named_[0]))
    book_.note_expiry(named_[0], written_.value(), world_time_ + ttl_ * kMicrosPerMilli + kExpirySkew);
}

}  // namespace chainring::sim
