#include "ring/explain.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/lock_keys.h"

namespace chainring::ring {
namespace {

// What decides the slot.
std::string reason_of(const Table& table, std::string_view key) {
  if (table.placement().is_unsharded()) return "sharding no, which keeps all keys in one slot";
  std::vector<std::string> patterns = table.message().rules;
  if (!key.empty() && protocol::PlacementRules::compile(patterns)->tag_of(key).empty())
    return "its home, because no rule spreads it";
  std::erase_if(patterns, protocol::concerns_home);
  for (size_t count = 1; count <= patterns.size(); ++count) {
    const auto rules =
        protocol::PlacementRules::compile({patterns.begin(), patterns.begin() + static_cast<long>(count)});
    if (rules.ok() && rules->tag_of(key) != key && protocol::PlacementRules().tag_of(key) == key) {
      return concat("the rule ", patterns[count - 1], ", by '", rules->tag_of(key), "'");
    }
  }
  const std::string_view tag = protocol::PlacementRules().tag_of(key);
  if (tag == key && key.size() > protocol::kPlacementKeyBytesMax) {
    return concat("the whole key, because no rule applies to a key of more than ", protocol::kPlacementKeyBytesMax,
                  " bytes");
  }
  return tag == key ? "the whole key" : concat("its tag '", tag, "'");
}

}  // namespace

void explain_key(const Table& table, std::string_view key, std::string_view reads, MemberId reader,
                 protocol::ReplyWriter& reply) {
  if (table.is_lock(key)) {
    reply.map(1);
    reply.bulk("kept by");
    return reply.bulk("the coordinators, as a lock");
  }
  const Slot slot = table.placement().slot_of(key);
  const protocol::TableRange& range = table.range(slot);
  const auto name_of = [&table](MemberId id) {
    const protocol::TableMember* const member = table.member(id);
    return member == nullptr ? std::string("?") : member->name;
  };
  reply.map(8);
  reply.bulk("slot");
  reply.integer(slot);
  reply.bulk("placed by");
  reply.bulk(reason_of(table, key));
  reply.bulk("chain");
  reply.array(range.chain.size());
  for (const MemberId id : range.chain) reply.bulk(name_of(id));
  reply.bulk("epoch");
  reply.id(range.epoch);
  reply.bulk("node");
  const protocol::TableMember* const head = range.chain.empty() ? nullptr : table.member(range.chain.front());
  reply.bulk(head == nullptr ? "none" : concat(head->name, ' ', head->host, ':', head->port));
  reply.bulk("reads");
  reply.bulk(reads);
  reply.bulk("reader");
  reply.bulk(reader == kNoMember ? "none" : name_of(reader));
  reply.bulk("moves to");
  reply.array(range.goal.size());
  for (const MemberId id : range.goal) reply.bulk(name_of(id));
}

}  // namespace chainring::ring
