// Describes a key by all that a follower has to have of it. Thread-safety: none.
#pragma once

#include <algorithm>
#include <string>

#include "base/text.h"
#include "engine/database.h"
#include "engine/keyspace/key_store.h"
#include "engine/script/catalogue.h"
#include "engine/script/host.h"
#include "engine/stream/stream.h"

namespace chainring::engine {

// What a comparison of streams leaves out, because engine/translation/stream_commands.h says that it is lost.
struct StreamLosses {
  bool greatest_deleted = false;
  bool pending_without_message = false;
  bool counters_beyond_limits = false;
};

inline std::string describe_group(const Stream& stream, const StreamGroup& group, const StreamLosses& losses) {
  const auto added = static_cast<int64_t>(std::min<uint64_t>(stream.counters.entries_added, INT64_MAX));
  std::string text = concat("\ngroup ", group.name, ' ', StreamIdText(group.last_id).view(), " read ",
                            losses.counters_beyond_limits ? std::min(group.entries_read, added) : group.entries_read);
  for (const auto& consumer : group.consumers()) append_text(text, " consumer ", consumer->name);
  const auto counts = [&](const StreamId& id) { return !losses.pending_without_message || stream.contains(id); };
  for (auto at = group.pending().first(); at != group.pending().end(); at = group.pending().next(at)) {
    const StreamGroup::Pending& one = group.pending()[at];
    if (!counts(one.id)) continue;
    append_text(text, " pending ", StreamIdText(one.id).view(), ' ', one.consumer_name(), ' ', one.delivered_at(), ' ',
                one.deliveries);
  }
  for (auto at = group.released().first(); at != group.released().end(); at = group.released().next(at)) {
    const StreamId id = group.released()[at].id.entry;
    if (counts(id)) append_text(text, " released ", StreamIdText(id).view());
  }
  return text;
}

inline std::string describe_stream(const Stream& stream, const StreamLosses& losses) {
  auto [last, added, deleted] = stream.counters;
  if (losses.counters_beyond_limits) added = std::min<uint64_t>(added, INT64_MAX);
  std::string text = concat("last ", StreamIdText(last).view(), " added ", added);
  if (!losses.greatest_deleted) append_text(text, " deleted ", StreamIdText(deleted).view());
  for (StreamReader reader(stream, {}, kGreatestStreamId); reader.next();) {
    append_text(text, ' ', StreamIdText(reader.id()).view());
    reader.each_field([&](std::string_view name, std::string_view value) { append_text(text, ' ', name, '=', value); });
  }
  for (const auto& group : stream.groups()) text += describe_group(stream, *group, losses);
  return text;
}

inline std::string describe_key(Database& database, uint8_t db, std::string_view key, const StreamLosses& losses,
                                Slot slot = 0) {
  const Entry* const entry = database.store().find(database.store().key_in(slot, key, db));
  if (entry == nullptr) return "absent";
  const std::string head = concat(type_name(entry->type()), " until ", entry->deadline(), ": ");
  TextScratch scratch;
  if (entry->type() == ValueType::string) return concat(head, entry->text(scratch));
  if (entry->type() == ValueType::stream)
    return head + describe_stream(*static_cast<const Stream*>(entry->value().data), losses);
  return concat(head, entry->elements(), " elements, digest ", type_ops(entry->type()).digest(entry->value()));
}

// Lets scripts use every key, since all are in one slot.
struct OneSlotHost final : ScriptHost {
  [[nodiscard]] const Catalogue& catalogue() const override { return loaded; }
  [[nodiscard]] protocol::UserRef user() const override { return nullptr; }
  [[nodiscard]] Status admit(std::string_view, uint8_t) override { return {}; }
  [[nodiscard]] bool out_of_memory() const override { return false; }
  Catalogue loaded;
};

}  // namespace chainring::engine
