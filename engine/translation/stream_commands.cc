#include "engine/translation/stream_commands.h"

#include "engine/rdb/rdb_format.h"
#include "engine/stream/changes.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kGreatestIdText = "18446744073709551615-18446744073709551615";
constexpr StreamId kLeastEntryId{0, 1};

// ARGV: the group, its last id, and how many entries it has read.
constexpr std::string_view kSetGroupScript =
    "local how='CREATE' "
    "for _,group in ipairs(redis.call('XINFO','GROUPS',KEYS[1])) do if group[2]==ARGV[1] then how='SETID' end end "
    "redis.call('XGROUP',how,KEYS[1],ARGV[1],ARGV[2],'ENTRIESREAD',ARGV[3])";

// For a stream without a greatest deleted id. The receiver may have one, which XSETID can lower only to 0-1. ARGV: the
// last id, the number of added entries, and the greatest possible id.
constexpr std::string_view kSetLastIdScript =
    "local info=redis.call('XINFO','STREAM',KEYS[1]) "
    "for i=1,#info,2 do "
    "if info[i]=='max-deleted-entry-id' and info[i+1]~='0-0' then "
    "redis.call('XSETID',KEYS[1],ARGV[3],'MAXDELETEDID','0-1') "
    "if ARGV[1]=='0-0' then ARGV[1]='0-1' end "
    "end end "
    "redis.call('XSETID',KEYS[1],ARGV[1],'ENTRIESADDED',ARGV[2])";

// ARGV: the group, the stand-in, and each id with its number of deliveries. acl_check_cmd() raises an error for an
// unknown command, which no statistic counts.
constexpr std::string_view kReleaseScript =
    "local c,k,g=redis.call,KEYS[1],ARGV[1] "
    "local nack=not redis.VALKEY_VERSION_NUM and pcall(redis.acl_check_cmd,'XNACK',k,g,'FAIL','IDS','1','0-1') "
    "for i=3,#ARGV,2 do "
    "if nack then c('XNACK',k,g,'FAIL','IDS',1,ARGV[i],'RETRYCOUNT',ARGV[i+1],'FORCE') "
    "else c('XCLAIM',k,g,ARGV[2],0,ARGV[i],'TIME',0,'RETRYCOUNT',ARGV[i+1],'FORCE','JUSTID') end "
    "end";

std::string id_word(const StreamId& id) { return std::string(StreamIdText(id).view()); }
std::string count_word(uint64_t count) { return concat(std::min<uint64_t>(count, INT64_MAX)); }

OwnedWords id_words(const std::vector<StreamId>& ids) {
  OwnedWords words;
  for (const StreamId& id : ids) words.add(StreamIdText(id).view());
  return words;
}

// XSETID refuses an id below the greatest deleted one that the stream has, so that is lowered first.
void send_counters(const Stream::Counters& counters, KeyCommands& to) {
  const StreamId deleted = std::min(counters.max_deleted_id, counters.last_id);
  if (deleted != StreamId{}) to.send({"XSETID", to.key, kGreatestIdText, "MAXDELETEDID", id_word(deleted)});
  to.send({"XSETID", to.key, id_word(counters.last_id), "ENTRIESADDED", count_word(counters.entries_added)});
}

void send_groups(const Stream& stream, KeyCommands& to) {
  for (const auto& group : stream.groups()) {
    to.send(
        {"XGROUP", "CREATE", to.key, group->name, id_word(group->last_id), "ENTRIESREAD", concat(group->entries_read)});
    for (const auto& consumer : group->consumers())
      to.send({"XGROUP", "CREATECONSUMER", to.key, group->name, consumer->name});
  }
}

Status translate_stream_append(std::string_view payload, KeyCommands& to) {
  ByteReader reader(payload);
  StreamAppend append;
  reader(append);
  const uint64_t fields = reader.varint();
  const std::vector<std::string_view> texts = remaining_texts(reader);
  if (reader.failed() || texts.empty() || texts.size() != 2 * fields) return malformed_op();
  to.send({"XADD", to.key, StreamIdText(append.id).view()}, texts);
  return {};
}

void send_trim(const StreamId& through, KeyCommands& to) {
  const std::optional<StreamId> first = id_behind(through);
  first ? to.send({"XTRIM", to.key, "MINID", id_word(*first)}) : to.send({"XTRIM", to.key, "MAXLEN", "0"});
}

void send_count(const Stream::Counters& counters, KeyCommands& to) {
  if (std::min(counters.max_deleted_id, counters.last_id) != StreamId{}) return send_counters(counters, to);
  to.run(kSetLastIdScript, {id_word(counters.last_id), count_word(counters.entries_added), kGreatestIdText});
}

// One XCLAIM takes the entries that follow each other and have the same number of deliveries.
void send_delivery(const Delivery& delivery, KeyCommands& to) {
  for (auto at = delivery.entries.begin(); at != delivery.entries.end();) {
    const uint64_t deliveries = at->deliveries;
    OwnedWords ids;
    for (; at != delivery.entries.end() && at->deliveries == deliveries; ++at) ids.add(StreamIdText(at->id).view());
    in_batches(ids.views(), [&](CommandWords batch) {
      to.send({"XCLAIM", to.key, delivery.group, delivery.consumer, "0"}, batch,
              {"TIME", concat(delivery.delivered), "RETRYCOUNT", count_word(deliveries), "FORCE", "JUSTID"});
    });
  }
}

void send_release(Release release, KeyCommands& to) {
  std::ranges::sort(release.entries, {}, &Release::Entry::rank);
  OwnedWords words;
  for (const auto& [entry, rank] : release.entries) {
    words.add(StreamIdText(entry.id).view());
    words.add(count_word(entry.deliveries));
  }
  in_batches(words.views(),
             [&](CommandWords batch) { to.run(kReleaseScript, {release.group, kRdbStandInPrefix}, batch); });
}

// Passes the whole payload to send().
template <class Payload, class Send>
Status with_payload(const Op& op, const Send& send) {
  ByteReader reader(op.payload);
  Payload payload;
  reader(payload);
  if (!reader.complete()) return malformed_op();
  send(payload);
  return {};
}

StreamOp stream_op_of(const Op& op) { return static_cast<StreamOp>(static_cast<uint8_t>(op.code) % kOpsPerType); }

}  // namespace

// Only XGROUP makes a stream without entries.
void StreamCommands::begin(const Op& put, std::unique_ptr<Stream> described, Millis deadline, KeyCommands& to) {
  to.send({"XGROUP", "CREATE", to.key, "", "0", "MKSTREAM"});
  to.send({"XGROUP", "DESTROY", to.key, ""});
  const bool has_counters = described->counters != Stream::Counters{};
  if (has_counters) send_counters(described->counters, to);
  send_groups(*described, to);
  if (deadline != kNoDeadline) to.expire_at(deadline);
  if (has_counters) filled_[{put.db, std::string(put.key)}] = {std::move(described), deadline, {}};
}

// XADD needs a lower last id. For the first block that may be 0-0, which only a new stream can have again.
Status StreamCommands::add_block(const Op& op, KeyCommands& to) {
  const auto found = filled_.find(KeyName{op.db, op.key});
  if (found == filled_.end()) return untranslatable_op();
  auto& [described, deadline, top] = found->second;
  ByteReader reader(op.payload);
  StreamId id;
  reader(id);
  Stream block;
  if (reader.failed() || !block.put_block(id, reader.rest())) return malformed_op();
  if (block.top_id() <= top) return {};  // a walk sends a block again if it has many pending entries
  const bool is_first = top == StreamId{};
  if (is_first) {
    to.send({"DEL", to.key});
  } else {
    if (described->counters.max_deleted_id > top)
      to.send({"XSETID", to.key, kGreatestIdText, "MAXDELETEDID", id_word(kLeastEntryId)});
    to.send({"XSETID", to.key, id_word(top)});
  }
  for (StreamReader entries(block, *id_behind(top), kGreatestStreamId); entries.next();) {
    OwnedWords fields;
    entries.each_field([&](std::string_view name, std::string_view value) {
      fields.add(name);
      fields.add(value);
    });
    to.send({"XADD", to.key, id_word(entries.id())}, fields.views());
  }
  top = block.top_id();
  send_counters(described->counters, to);
  if (is_first) send_groups(*described, to);
  if (is_first && deadline != kNoDeadline) to.expire_at(deadline);
  return {};
}

Status StreamCommands::translate(const Op& op, KeyCommands& to) {
  switch (stream_op_of(op)) {
    case StreamOp::append:
      return translate_stream_append(op.payload, to);
    case StreamOp::block:
      return add_block(op, to);
    case StreamOp::erase:
      return with_payload<std::vector<StreamId>>(
          op, [&](const std::vector<StreamId>& ids) { to.send_batches("XDEL", id_words(ids).views()); });
    case StreamOp::trim:
      return with_payload<StreamId>(op, [&](const StreamId& through) { send_trim(through, to); });
    case StreamOp::count:
      return with_payload<Stream::Counters>(op, [&](const Stream::Counters& counters) { send_count(counters, to); });
    default:
      return translate_group_op(op, to);
  }
}

// XREADGROUP names its consumer before it moves the group, so it seldom needs the script.
Status StreamCommands::translate_group_op(const Op& op, KeyCommands& to) {
  switch (stream_op_of(op)) {
    case StreamOp::set_group:
      return with_payload<GroupChange>(op, [&](const GroupChange& change) {
        const std::string last = id_word(change.last_id);
        const std::string read = concat(change.entries_read);
        if (!note_group(op, change.group)) return to.run(kSetGroupScript, {change.group, last, read});
        to.send({"XGROUP", "SETID", to.key, change.group, last, "ENTRIESREAD", read});
      });
    case StreamOp::drop_group:
      forget({op.db, op.key});
      return with_payload<NamedGroup>(
          op, [&](const NamedGroup& named) { to.send({"XGROUP", "DESTROY", to.key, named.group}); });
    case StreamOp::set_consumer:
      return with_payload<ConsumerChange>(op, [&](const ConsumerChange& change) {
        note_group(op, change.group);
        to.send({"XGROUP", "CREATECONSUMER", to.key, change.group, change.consumer});
      });
    case StreamOp::drop_consumer:
      return with_payload<NamedConsumer>(op, [&](const NamedConsumer& named) {
        to.send({"XGROUP", "DELCONSUMER", to.key, named.group, named.consumer});
      });
    case StreamOp::deliver:
      return with_payload<Delivery>(op, [&](const Delivery& delivery) { send_delivery(delivery, to); });
    case StreamOp::acknowledge:
      return with_payload<Acknowledgement>(op, [&](const Acknowledgement& done) {
        in_batches(id_words(done.ids).views(), [&](CommandWords ids) { to.send({"XACK", to.key, done.group}, ids); });
      });
    case StreamOp::release:
      return with_payload<Release>(op, [&](const Release& release) { send_release(release, to); });
    default:
      return untranslatable_op();
  }
}

bool StreamCommands::note_group(const Op& op, std::string_view group) {
  auto found = groups_.find(KeyName{op.db, op.key});
  if (found == groups_.end()) {
    if (groups_.size() == kKnownStreamsMax) groups_.clear();
    found = groups_.try_emplace({op.db, std::string(op.key)}).first;
  }
  return !found->second.emplace(group).second;
}

void StreamCommands::forget(KeyName key) {
  if (const auto found = groups_.find(key); found != groups_.end()) groups_.erase(found);
  if (const auto found = filled_.find(key); found != filled_.end()) filled_.erase(found);
}

void StreamCommands::forget_all() {
  groups_.clear();
  filled_.clear();
}

}  // namespace chainring::engine
