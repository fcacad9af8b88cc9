#include "router/export/cut_reader.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "router/export/router_spools.h"

namespace chainring::router {
namespace {

// A node takes some tenths of a millisecond for a usual reply.
constexpr uint32_t kUsualReplyBytes = 256 << 10;
// A reply that took longer has mostly waited for the network.
constexpr Micros kReplyWorkMax = 3 * kMicrosPerMilli;
// A head that has nothing to send is asked so often, because writes may give it old values at any time.
constexpr Micros kAskIdleHeadEvery = 10 * kMicrosPerMilli;

// The head has served clients for `busy` of the last `period`. An idle head rests as long as its reply took. One that
// is busy for a tenth of its time rests ten times as long.
Micros rest_after_reply(Micros took, uint64_t busy, Micros period) {
  constexpr uint64_t kRestsMax = 10;
  const uint64_t percent = 100 * busy / static_cast<uint64_t>(std::max<Micros>(period, 1));
  return std::min(took, kReplyWorkMax) * static_cast<Micros>(std::clamp<uint64_t>(percent, 1, kRestsMax));
}

bool covers_each_slot_once(std::vector<protocol::SlotRange> ranges) {
  std::ranges::sort(ranges, {}, &protocol::SlotRange::first);
  uint32_t next = 0;
  for (const protocol::SlotRange& range : ranges) {
    if (range.first != std::exchange(next, range.last + 1U)) return false;
  }
  return next == kSlotCount;
}

}  // namespace

CutReader::CutReader(Services& services, const ExportOptions& options)
    : services_(services),
      options_(options),
      attempt_(services.random.next()),
      cut_(services.links.cut() + 1),
      map_(protocol::backup_map(services.table.message())),
      records_(make_spool(services.clients, concat(hex(attempt_), "-short"))),
      long_keys_(make_spool(services.clients, concat(hex(attempt_), "-long"))) {
  std::set<MemberId> members;
  for (const protocol::TableRange& range : services.table.message().ranges) {
    if (!range.chain.empty()) members.insert(range.chain.front());
  }
  for (const MemberId member : members) {
    const Lane* const lane = services.links.member_lane(member);
    heads_.push_back({member, services.table.member(member)->name, lane == nullptr ? kNoConn : lane->conn(),
                      services.links.keep_link(member)});
  }
}

Lane* CutReader::lane_of(const Head& head) const {
  Lane* const lane = services_.links.member_lane(head.member);
  return lane != nullptr && lane->open() && lane->conn() == head.conn ? lane : nullptr;
}

void CutReader::abandon() {
  if (step_ == Step::end) return;
  for (const Head& head : heads_) {
    if (Lane* const lane = lane_of(head))
      lane->post(protocol::FrameType::backup_request, protocol::BackupRequest{attempt_, Step::end});
  }
}

void CutReader::fail(const Head& head, std::string_view why) {
  if (!failure_.ok()) return;
  std::string text = concat("node ", head.name, ' ', why);
  if (const Spool& spool = records_->is_full() ? *records_ : *long_keys_; spool.is_full())
    append_text(text, " (the receiver is behind, and the router's spool is full: ", spool.refusal().message(), ')');
  failure_ = {ErrorCode::unavailable, std::move(text)};
}

void CutReader::on_reply(const Lane& lane, const protocol::BackupReply& reply, Micros now) {
  const auto head = std::ranges::find(heads_, lane.member(), &Head::member);
  if (reply.attempt != attempt_ || head == heads_.end()) return;
  const std::optional<Micros> asked_at = std::exchange(head->asked_at, std::nullopt);
  if (!asked_at) return;
  if (!reply.error.empty()) fail(*head, reply.error);
  head->is_complete = reply.is_complete;
  head->is_urgent = reply.is_urgent;
  const uint64_t busy = reply.requests_us - std::exchange(head->requests_us, reply.requests_us);
  head->ask_at = now + (reply.is_urgent ? 0 : rest_after_reply(now - *asked_at, busy, now - head->answered_at));
  head->answered_at = work_at_ = now;
  if (step_ == Step::cut) covered_.insert(covered_.end(), reply.slots.begin(), reply.slots.end());
  if (step_ == Step::read) take_keys(*head, reply);
  if (reply.records.empty() && reply.long_part.empty()) head->ask_at = now + kReplyWorkMax;
}

void CutReader::take_keys(Head& head, const protocol::BackupReply& reply) {
  head.has_long = reply.has_long;
  keys_ += reply.keys;
  deadline_ops_.append(reply.deadline_ops);
  hashes_with_deadlines_ += reply.hashes_with_deadlines;
  if (!reply.records.empty()) records_->push(reply.records, false);
  if (sends_long_ != head.member) return;
  const bool was_within = std::exchange(pushed_within_long_, reply.is_within_long);
  if (!reply.long_part.empty() || was_within != reply.is_within_long)
    long_keys_->push(reply.long_part, reply.is_within_long);
  if (!reply.is_within_long) sends_long_ = kNoMember;
}

Status CutReader::work(Micros now) {
  for (const Head& head : heads_) {
    if (lane_of(head) == nullptr && !(has_cut() && head.is_complete)) fail(head, "has no link to the router");
  }
  if (failure_.ok()) failure_ = records_->work();
  if (failure_.ok()) failure_ = long_keys_->work();
  if (failure_.ok() && step_ != Step::end && std::ranges::all_of(heads_, &Head::is_complete)) next_step();
  if (!failure_.ok()) return failure_;
  const bool waits_for_disk = records_->waits_for_disk() || long_keys_->waits_for_disk();
  work_at_ = now + (waits_for_disk ? BackgroundDisk::kPollInterval : kAskIdleHeadEvery);
  for (Head& head : heads_) {
    if (!head.is_complete && !head.asked_at) ask(head, now);
  }
  return {};
}

void CutReader::next_step() {
  if (step_ == Step::cut && !covers_each_slot_once(std::exchange(covered_, {}))) {  // [backup-coverage]
    failure_ = {ErrorCode::unavailable, "some slots are not served, or are changing their nodes"};
    return;
  }
  step_ = static_cast<Step>(static_cast<uint8_t>(step_) + 1);
  if (step_ == Step::end) return;
  for (Head& head : heads_) {
    head.is_complete = false;
    head.ask_at = head.answered_at = -kAskIdleHeadEvery;
  }
}

void CutReader::ask(Head& head, Micros now) {
  protocol::BackupRequest request{attempt_, step_};
  if (step_ == Step::arm) {
    request.cut = cut_;
    request.map = map_;
    request.is_followed = options_.is_followed;
    request.tells_deadlines = options_.tells_deadlines;
  } else if (step_ == Step::read) {
    request.saved_bytes = records_->has_room() ? reply_bytes_max() : 0;
    request.read_bytes = wanted(head, *records_);
    request.long_bytes = has_long_turn(head) ? wanted(head, *long_keys_) : 0;
  }
  const bool is_idle = step_ != Step::arm && request.read_bytes + request.long_bytes == 0;
  if (const Micros due = is_idle ? head.answered_at + kAskIdleHeadEvery : head.ask_at; now < due) {
    work_at_ = std::min(work_at_, due);
    return;
  }
  if (request.long_bytes > 0) sends_long_ = head.member;
  head.asked_at = now;
  lane_of(head)->post(protocol::FrameType::backup_request, request);
}

// [backup-spool]. Keys that have not changed can wait in their node, so they are read at the pace of the receiver.
uint32_t CutReader::wanted(const Head& head, const Spool& spool) const {
  if (!spool.has_room()) return 0;
  // The long key of one head may hold up that of another.
  const bool is_urgent = &spool == records_.get() ? head.is_urgent : std::ranges::any_of(heads_, &Head::is_urgent);
  if (is_urgent) return reply_bytes_max();
  return spool.bytes() < Spool::kChunkBytes ? kUsualReplyBytes : 0;
}

bool CutReader::has_long_turn(const Head& head) const {
  if (sends_long_ != kNoMember) return sends_long_ == head.member;
  const auto goes_first = [](const Head& other) { return other.has_long && other.is_urgent; };
  return head.has_long && (head.is_urgent || std::ranges::none_of(heads_, goes_first));
}

uint32_t CutReader::reply_bytes_max() const {
  return static_cast<uint32_t>(
      std::clamp<size_t>(records_->memory_max() / heads_.size(), kUsualReplyBytes, protocol::BackupRequest::kBytesMax));
}

std::optional<std::string> CutReader::take() {
  const bool takes_long = taken_within_long_ || records_->empty() || long_keys_->bytes() > records_->bytes();
  std::optional<Spool::Chunk> chunk = (takes_long ? long_keys_ : records_)->pop();
  if (!chunk) return std::nullopt;
  taken_within_long_ = chunk->continues;
  work_at_ = 0;
  return std::move(chunk->bytes);
}

}  // namespace chainring::router
