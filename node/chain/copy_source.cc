#include "node/chain/copy_source.h"

#include <algorithm>
#include <utility>

#include "engine/change/copying.h"
#include "node/deduplication/slot_deduplication.h"

namespace chainring::node {

// The end of a stream fits a frame: each answer is a number, a sequence and the length of its reply beside that.
static_assert(SlotDeduplication::kFrameRepliesBytesMax / 10 * 12 < protocol::kFramePayloadMax);

void CopySource::begin(const Key& key, Stream& stream) {
  forget_kept(stream);
  unfinished_.erase(stream.id);
  stream.id = ++last_stream_;
  unfinished_.emplace(stream.id, key);
  stream.next_part = 0;
  stream.walked_bytes = 0;
  stream.follows = false;
  stream.cursor = {};
  stream.caught_up.reset();
}

// [copies-outlast-barriers]
void CopySource::move_kept_to_backlog(Slot slot, Stream& stream) {
  RecordStretch records(stream.kept_after);
  for (; !stream.kept.empty(); stream.kept.pop_front())
    records.push_back(stream.kept.front().head, {stream.kept.front().body});
  backlog_.add_earlier(slot, std::move(records));
  forget_kept(stream);
}

void CopySource::forget_kept(Stream& stream) {
  kept_bytes_ -= std::exchange(stream.kept_bytes, 0);
  stream.kept.clear();
}

CopySource::Streams::iterator CopySource::erase(Streams::iterator at) {
  forget_kept(at->second);
  unfinished_.erase(at->second.id);
  return streams_.erase(at);
}

void CopySource::set_learners(Slot slot, Epoch epoch, std::span<const MemberId> learners) {
  for (auto at = streams_.lower_bound({slot, 0}); at != streams_.end() && at->first.first == slot;) {
    const bool still_learns = std::ranges::find(learners, at->first.second) != learners.end();
    const bool wanted = at->second.epoch == epoch && still_learns;
    if (!wanted && still_learns && at->second.follows) move_kept_to_backlog(slot, at->second);
    at = wanted ? std::next(at) : erase(at);
  }
  for (const MemberId learner : learners) {
    const auto [at, fresh] = streams_.try_emplace({slot, learner});
    if (!fresh) continue;
    at->second.epoch = epoch;
    begin(at->first, at->second);
  }
  if (streams_.empty()) receivers_.clear();
}

bool CopySource::copies(Slot slot) const {
  const auto at = first_of(slot);
  return at != streams_.end() && at->first.first == slot;
}

std::vector<MemberId> CopySource::learners() const {
  std::vector<MemberId> learners;
  for (const auto& [key, stream] : streams_) {
    if (std::find(learners.begin(), learners.end(), key.second) == learners.end()) learners.push_back(key.second);
  }
  std::sort(learners.begin(), learners.end());
  return learners;
}

void CopySource::on_learn(Slot slot, Epoch epoch, MemberId learner, TableVersion since,
                          std::optional<protocol::SlotPosition> offered) {
  const auto at = streams_.find({slot, learner});
  if (at == streams_.end() || at->second.epoch != epoch) return;
  Stream& stream = at->second;
  if (Receiver& receiver = receivers_[learner]; since > receiver.since) receiver = {since, {}};
  if (since == 0) receivers_[learner].dictionaries = {};
  const bool is_repeated = since != 0 && stream.requested_since >= since;
  if (offered || !is_repeated) stream.offered = offered;
  if (!stream.offered && stream.caught_up) begin(at->first, stream);
  if (!is_repeated && std::exchange(stream.requested_since, since) != 0) begin(at->first, stream);
}

[[gnu::noinline]] void CopySource::applied(const protocol::RecordHead& head, const RecordBody& body,
                                           const std::function<void(MemberId)>& follower) {
  const Slot slot = head.slot;
  const size_t bytes = sizeof(StoredRecord) + body.bytes.size();
  for (auto at = streams_.lower_bound({slot, 0}); at != streams_.end() && at->first.first == slot; ++at) {
    Stream& stream = at->second;
    if (!stream.follows) {
      // A catch-up has to send this record too, so it gains only by the second half.
      if (stream.caught_up) owe(at->first.second, 2 * bytes);
      if (stream.next_part == 0) continue;  // before the first part there is nothing to update
      owe(at->first.second, body.ops.size());
      send_ops(at->first, stream, body.ops);
      continue;
    }
    if (stream.kept_bytes + bytes > lag_bytes_max() || kept_bytes_ + bytes > kKeptBytesInAllMax) {
      begin(at->first, stream);
      continue;
    }
    stream.kept.push_back({head, std::string(body.bytes)});
    stream.kept_bytes += bytes;
    kept_bytes_ += bytes;
    follower(at->first.second);
  }
}

// A learner that lags by more than its copy has cost is better served by a new copy.
size_t CopySource::lag_bytes_max(size_t copy_bytes) const {
  return std::clamp(std::min(copy_bytes, backlog_.bytes_max()), kLagBytesMin, kKeptBytesInAllMax);
}

void CopySource::owe(MemberId learner, size_t bytes) {
  size_t& owed = receivers_.at(learner).owed_bytes;
  owed = std::min(owed + bytes, kOwedBytesMax);
}

// Only whole parts count, because work() sends no less.
size_t CopySource::owed_bytes(MemberId learner) const {
  const auto at = receivers_.find(learner);
  return at == receivers_.end() ? 0 : at->second.owed_bytes / kPartBytes * kPartBytes;
}

size_t CopySource::owed_bytes() const {
  size_t bytes = 0;
  for (const auto& [learner, receiver] : receivers_) bytes += owed_bytes(learner);
  return bytes;
}

// The walk can wait for room on the link. The ops of records cannot, since they have to be sent in their order.
void CopySource::send_ops(const Key& key, Stream& stream, std::string_view ops) {
  size_t& unpaced_bytes = unpaced_bytes_[key.second];
  if (unpaced_bytes > lag_bytes_max(stream.walked_bytes)) return begin(key, stream);
  std::string changes;
  content_.copy_ops(key.first, stream.cursor, ops, changes);
  unpaced_bytes += changes.size();
  // A frame for each record would cost the learner more than the batches of a chain cost its members.
  std::string* const unsent =
      stream.last_message < messages_taken_ ? nullptr : &messages_[stream.last_message - messages_taken_].payload;
  if (unsent == nullptr || unsent->size() + changes.size() > kPartBytes) return send_parts(key, stream, changes, 0);
  unsent->append(changes);
  bytes_sent_ += changes.size();
}

void CopySource::acknowledged(Slot slot, Epoch epoch, MemberId from, Sequence applied) {
  const auto at = streams_.find({slot, from});
  if (at == streams_.end() || at->second.epoch != epoch) return;
  Stream& stream = at->second;
  backlog_.release(slot, applied);
  while (!stream.kept.empty() && stream.kept.front().head.sequence <= applied) {
    const size_t bytes = stream.kept.front().bytes();
    stream.kept_bytes -= bytes;
    kept_bytes_ -= bytes;
    stream.kept_after = protocol::position_of(stream.kept.front().head);
    stream.kept.pop_front();
  }
}

const Fifo<StoredRecord>* CopySource::kept(Slot slot, MemberId learner) const {
  const auto at = streams_.find({slot, learner});
  return at == streams_.end() ? nullptr : &at->second.kept;
}

void CopySource::link_up(MemberId learner, const std::function<bool(Slot)>& frozen) {
  if (const auto at = receivers_.find(learner); at != receivers_.end()) at->second.dictionaries = {};
  for (auto& [key, stream] : streams_) {
    if (key.second != learner || frozen(key.first)) continue;
    if (stream.follows) {
      move_kept_to_backlog(key.first, stream);
      stream.requested_since = 0;  // the learner says on the new link how far it has got
    }
    begin(key, stream);
  }
}

bool CopySource::may_send(Slot slot, const Stream& stream) const {
  const bool awaits_backlog =
      backlog_.is_filling() && stream.next_part == 0 && stream.offered && !backlog_.continues(slot, *stream.offered);
  return stream.requested_since != 0 && !stream.follows && !awaits_backlog;
}

void CopySource::work(size_t bytes_max, const std::function<size_t(MemberId)>& room,
                      const std::function<bool(Slot)>& frozen, const std::function<SlotSummary(Slot)>& summary) {
  has_work_ = false;
  if (unfinished_.empty()) return unpaced_bytes_.clear();
  std::erase_if(unpaced_bytes_, [&](const auto& changes) { return room(changes.first) != 0; });
  uint64_t enough = bytes_sent_ + bytes_max;
  std::map<MemberId, uint64_t> full_at;  // by member: the value of bytes_sent_ at which its link is full
  const auto has_room = [&](MemberId member) {
    const auto [at, fresh] = full_at.try_emplace(member, 0);
    if (fresh) {
      const size_t bytes = room(member);
      at->second = bytes == 0 ? 0 : bytes_sent_ + bytes;
    }
    return bytes_sent_ < at->second;
  };
  std::string ops;
  for (auto at = unfinished_.begin(); at != unfinished_.end() && bytes_sent_ < enough;) {
    const Key key = (at++)->second;
    if (has_work_ && !has_room(key.second)) {
      if (std::ranges::none_of(receivers_, [&](const auto& one) { return has_room(one.first); })) break;
      continue;
    }
    if (frozen(key.first)) continue;
    Stream& stream = streams_.at(key);
    while (may_send(key.first, stream) && bytes_sent_ < enough && has_room(key.second)) {
      send_next(key, stream, summary, ops);
      // The elements of a large value may cost the learner much more time than as many bytes of small keys.
      if (!stream.cursor.parts.empty()) enough = bytes_sent_;
    }
    has_work_ = has_work_ || may_send(key.first, stream);
  }
  has_work_ = has_work_ || (any() && bytes_sent_ >= enough);  // among the streams that were not looked at
}

void CopySource::send_next(const Key& key, Stream& stream, const std::function<SlotSummary(Slot)>& summary,
                           std::string& scratch) {
  const uint64_t sent_before = bytes_sent_;
  if (stream.next_part != 0 || !send_missed(key, stream, summary)) {
    send_keys(key, stream, scratch);
    if (stream.cursor.at_end()) send_end(key, stream, summary(key.first));
  }
  size_t& owed = receivers_.at(key.second).owed_bytes;
  owed -= std::min<uint64_t>(owed, bytes_sent_ - sent_before);
}

// Sends the next records from the backlog. Returns false when the slot has to be copied instead.
bool CopySource::send_missed(const Key& key, Stream& stream, const std::function<SlotSummary(Slot)>& summary) {
  const std::optional<protocol::SlotPosition> from = stream.caught_up ? stream.caught_up : stream.offered;
  if (!from || !backlog_.continues(key.first, *from)) {
    if (stream.caught_up) begin(key, stream);
    stream.offered.reset();
    return false;
  }
  if (!stream.caught_up) stream.last_missed = backlog_.position(key.first).sequence;
  protocol::SlotPosition reached = *from;
  std::string records;
  size_t rated_bytes = 0;
  backlog_.for_each_after(key.first, *from, [&](const protocol::RecordHead& head, std::string_view body) {
    ByteWriter{records}(head);
    records.append(body);
    if (head.sequence <= stream.last_missed) rated_bytes = records.size();
    reached = protocol::position_of(head);
    return records.size() < kPartBytes;
  });
  stream.caught_up = reached;
  backlog_.release(key.first, reached.sequence);
  const bool has_all = reached.sequence == backlog_.position(key.first).sequence;
  const uint64_t sent_before = bytes_sent_;
  if (!records.empty()) {
    const std::string front = encode(protocol::CatchUp{key.first, stream.epoch, stream.id, *from});
    messages_.push_back({key.second, ChainMessage::Way::dialled, protocol::FrameType::catch_up, front + records});
    bytes_sent_ += front.size() + records.size();
  }
  // A log lacks long replies and pub/sub messages, so the usual end of a copy brings them.
  if (has_all) send_end(key, stream, summary(key.first));
  unrated_bytes_ += bytes_sent_ - sent_before - rated_bytes;
  return true;
}

void CopySource::send_keys(const Key& key, Stream& stream, std::string& scratch) {
  scratch.clear();
  stream.cursor.dictionaries = &receivers_.at(key.second).dictionaries;
  const uint32_t keys = content_.copy_out(key.first, stream.cursor, kPartBytes, scratch);
  for (const std::string& dictionary : stream.cursor.dictionaries->take_unsent()) {
    const std::string front = encode(protocol::CopyPart{.stream = protocol::CopyPart::kDictionaryStream});
    messages_.push_back({key.second, ChainMessage::Way::dialled, protocol::FrameType::copy_part, front + dictionary});
    bytes_sent_ += front.size() + dictionary.size();
  }
  stream.walked_bytes += scratch.size();
  send_parts(key, stream, scratch, keys);
}

void CopySource::send_parts(const Key& key, Stream& stream, std::string_view ops, uint32_t keys) {
  if (ops.empty() && stream.next_part != 0) return;
  do {
    const size_t size = engine::whole_ops(ops, engine::kCopyPieceBytes);
    protocol::CopyPart part{key.first, stream.epoch, stream.id, stream.next_part++, keys};
    keys = 0;
    stream.last_message = messages_taken_ + messages_.size();
    ChainMessage& message = messages_.emplace_back();
    message.to = key.second;
    message.type = protocol::FrameType::copy_part;
    ByteWriter writer(message.payload);
    writer(part);
    writer.raw(ops.substr(0, size));
    bytes_sent_ += message.payload.size();
    ops.remove_prefix(size);
  } while (!ops.empty());
}

void CopySource::send_end(const Key& key, Stream& stream, SlotSummary summary) {
  protocol::CopyEnd end;
  end.slot = key.first;
  end.epoch = stream.epoch;
  end.stream = stream.id;
  end.part = stream.next_part++;
  end.summary = std::move(summary);
  end.written_in = backlog_.position(key.first).epoch;
  messages_.push_back({key.second, ChainMessage::Way::dialled, protocol::FrameType::copy_end, encode(end)});
  messages_.back().payload.append(mailboxes_.copy(key.first));  // [messages-kept]
  bytes_sent_ += messages_.back().payload.size();
  stream.follows = true;
  stream.kept_after = backlog_.position(key.first);
  receivers_.at(key.second).owed_bytes = 0;
  unfinished_.erase(stream.id);
}

std::vector<ChainMessage> CopySource::take_messages() {
  messages_taken_ += messages_.size();
  return std::exchange(messages_, {});
}

}  // namespace chainring::node
