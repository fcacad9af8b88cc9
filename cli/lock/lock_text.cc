#include "cli/lock/lock_text.h"

#include <algorithm>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "base/text_table.h"
#include "base/utf8.h"

namespace chainring::cli {
namespace {

constexpr Millis kMillisPerMinute = 60 * kMillisPerSecond, kMillisPerHour = 60 * kMillisPerMinute;
constexpr Millis kMillisPerYear = 366 * 24 * kMillisPerHour;
constexpr std::pair<std::string_view, Millis> kDurationUnits[] = {
    {"ms", 1}, {"s", kMillisPerSecond}, {"m", kMillisPerMinute}, {"h", kMillisPerHour}};

std::string or_dash(const std::string& text) { return text.empty() ? "-" : text; }

// A TTL can be too long to be counted in microseconds.
std::string lock_time_text(Millis time) {
  if (time < 0) return "none";
  return time > kMillisPerYear ? "over a year" : duration_text(time * kMicrosPerMilli);
}

}  // namespace

LockReport parse_lock_info(std::string name, const client::RedisReply& reply) {
  LockReport lock;
  lock.name = std::move(name);
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    const std::string& field = reply.elements[i].text;
    const client::RedisReply& value = reply.elements[i + 1];
    if (field == "owner") lock.owner = value.text;
    if (field == "token") lock.token = value.integer;
    if (field == "ttl_ms") lock.ttl = value.integer;
    if (field == "held_ms") lock.held = value.integer;
    if (field == "client") lock.client = value.integer;
    if (field == "address") lock.address = value.text;
    if (field == "holders") lock.holders = value.integer;
    if (field == "waiters") lock.waiters = value.integer;
    if (field == "pinned_ms") lock.pinned = value.integer;
  }
  return lock;
}

std::string lock_table(const std::vector<LockReport>& locks) {
  TextTable table({"NAME", "OWNER", "TOKEN", "TTL", "HELD", "CLIENT", "WAITERS"});
  for (const LockReport& lock : locks) {
    table.add({lock.name, lock.holders > 1 ? concat('(', lock.holders, " holders)") : or_dash(lock.owner),
               concat(lock.token), lock.pinned > 0 ? "pinned" : lock_time_text(lock.ttl), lock_time_text(lock.held),
               or_dash(lock.address), concat(lock.waiters)});
  }
  return table.text();
}

std::string to_text(const LockReport& lock) {
  std::string out;
  append_text(out, "owner:   ", printable(or_dash(lock.owner)), '\n');
  append_text(out, "token:   ", lock.token, '\n');
  append_text(out, "ttl:     ", lock_time_text(lock.ttl), '\n');
  append_text(out, "held:    ", lock_time_text(lock.held), '\n');
  append_text(out, "client:  ", lock.client == 0 ? "-" : concat(lock.client), '\n');
  append_text(out, "address: ", printable(or_dash(lock.address)), '\n');
  append_text(out, "holders: ", lock.holders, '\n');
  append_text(out, "waiters: ", lock.waiters, '\n');
  if (lock.pinned > 0)
    append_text(out, "pinned:  for ", lock_time_text(lock.pinned),
                ", by a guarded write or transaction that has not ended\n");
  return out;
}

std::optional<Millis> parse_duration(std::string_view text) {
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::optional<int64_t> count = parse_int(text.substr(0, digits));
  for (const auto& [unit, length] : kDurationUnits) {
    if (count && text.substr(digits) == unit && *count <= kMillisPerYear / length) return *count * length;
  }
  return std::nullopt;
}

}  // namespace chainring::cli
