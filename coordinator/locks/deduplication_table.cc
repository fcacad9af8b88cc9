#include "coordinator/locks/deduplication_table.h"

#include <utility>

#include "base/check.h"
#include "protocol/reply.h"

namespace chainring::coordinator {
namespace {

size_t counted_bytes(const LockReply& reply) { return reply.resp.size() + DeduplicationTable::kAnswerOverheadBytes; }

}  // namespace

std::string LockReply::render(protocol::RespVersion version, Millis now) const {
  if (token == 0) return resp;
  std::string out;
  protocol::ReplyWriter writer(out, version);
  writer.array(2);
  writer.id(token);
  writer.integer(std::max<Millis>(0, deadline - now));
  return out;
}

void DeduplicationTable::keep(Sender& sender, uint64_t number, LockReply reply) {
  const size_t bytes = counted_bytes(reply);
  if (!sender.answers.emplace(number, std::move(reply)).second) return;
  sender.bytes += bytes;
  bytes_ += bytes;
}

void DeduplicationTable::forget_below(Sender& sender, uint64_t number) {
  sender.answered_below = std::max(sender.answered_below, number);
  while (!sender.answers.empty() && sender.answers.begin()->first < sender.answered_below) {
    const size_t bytes = counted_bytes(sender.answers.begin()->second);
    sender.bytes -= bytes;
    bytes_ -= bytes;
    sender.answers.erase(sender.answers.begin());
  }
}

// Forgets all answers of the sender that wrote longest ago. REQUIRES: there are answers of senders other than `newest`.
void DeduplicationTable::forget_oldest(const Sender& newest) {
  Sender* oldest = nullptr;
  for (auto& [id, sender] : senders_) {
    if (&sender == &newest || sender.answers.empty()) continue;
    if (oldest == nullptr || sender.last_index < oldest->last_index) oldest = &sender;
  }
  ASSERT(oldest != nullptr, "answers are counted");
  forget_below(*oldest, oldest->answers.rbegin()->first + 1);
}

void DeduplicationTable::forget_oldest_sender() {
  const auto oldest = std::min_element(senders_.begin(), senders_.end(), [](const auto& a, const auto& b) {
    return a.second.last_index < b.second.last_index;
  });
  const auto& [id, sender] = *oldest;
  note_forgotten(id, sender.answered_below);
  if (!sender.answers.empty()) note_forgotten(id, sender.answers.rbegin()->first + 1);
  bytes_ -= sender.bytes;
  senders_.erase(oldest);
}

void DeduplicationTable::note_forgotten(Incarnation sender, uint64_t number) {
  if (number == 0) return;
  marks_[place_of(sender)] = {std::max(forgotten_below(sender), number), now_ + kForgottenFor};
}

DeduplicationTable::Found DeduplicationTable::find(Incarnation sender, uint64_t number, protocol::Sent sent) const {
  const bool may_have_run = sent == protocol::Sent::again && number < forgotten_below(sender);
  const Found unknown{may_have_run ? Verdict::expired : Verdict::fresh, nullptr};
  const auto known = senders_.find(sender);
  if (known == senders_.end()) return unknown;
  const auto answer = known->second.answers.find(number);
  if (answer != known->second.answers.end()) return {Verdict::known, &answer->second};
  return number < known->second.answered_below ? Found{Verdict::expired, nullptr} : unknown;
}

void DeduplicationTable::record(Incarnation sender, uint64_t number, uint64_t answered_below, uint64_t index,
                                LockReply reply, Overflow overflow) {
  ASSERT(sender != 0 && number != 0, "only numbered writes are remembered");
  if (senders_.size() == kSendersMax && !senders_.contains(sender)) forget_oldest_sender();
  Sender& known = senders_[sender];
  known.last_index = index;
  keep(known, number, std::move(reply));
  forget_below(known, answered_below);
  // The newest answer is kept, however long it is.
  while (overflow == Overflow::drops_oldest && known.answers.size() > 1 &&
         (known.answers.size() > kAnswersMax || known.bytes > kAnswerBytesMax)) {
    forget_below(known, known.answers.begin()->first + 1);
  }
  while (bytes_ > kAllAnswerBytesMax && bytes_ > known.bytes) forget_oldest(known);
}

const std::map<uint64_t, LockReply>& DeduplicationTable::of(Incarnation sender) const {
  static const std::map<uint64_t, LockReply> kNone;
  const auto known = senders_.find(sender);
  return known == senders_.end() ? kNone : known->second.answers;
}

uint64_t DeduplicationTable::answered_below(Incarnation sender) const {
  const auto known = senders_.find(sender);
  return known == senders_.end() ? 0 : known->second.answered_below;
}

size_t DeduplicationTable::bytes_of(Incarnation sender, uint64_t first) const {
  const auto known = senders_.find(sender);
  if (known == senders_.end()) return 0;
  const std::map<uint64_t, LockReply>& answers = known->second.answers;
  if (answers.empty() || first <= answers.begin()->first) return known->second.bytes;
  size_t bytes = 0;
  for (auto at = answers.lower_bound(first); at != answers.end(); ++at) bytes += counted_bytes(at->second);
  return bytes;
}

void DeduplicationTable::forget_answers(Incarnation sender) {
  const auto known = senders_.find(sender);
  if (known == senders_.end()) return;
  known->second.answers.clear();
  bytes_ -= std::exchange(known->second.bytes, 0);
}

void DeduplicationTable::write(ByteWriter& out) const {
  out(now_);
  out.varint(senders_.size());
  for (const auto& [id, sender] : senders_) {
    out(id, sender.answered_below, sender.last_index);
    out.varint(sender.answers.size());
    for (const auto& [number, reply] : sender.answers) out(number, reply);
  }
  const auto count = std::count_if(marks_.begin(), marks_.end(), [&](const Mark& mark) { return lasts(mark); });
  out.varint(static_cast<uint64_t>(count));
  for (size_t place = 0; place < kForgottenPlaces; ++place) {
    if (!lasts(marks_[place])) continue;
    out.varint(place);
    out(marks_[place].below, marks_[place].until);
  }
}

size_t DeduplicationTable::snapshot_bytes() const {
  constexpr size_t kNumbersOfSender = 4, kBytesOfMark = 18;
  return (2 + senders_.size() * kNumbersOfSender) * sizeof(uint64_t) + kForgottenPlaces * kBytesOfMark + bytes_;
}

void DeduplicationTable::read(ByteReader& in) {
  *this = DeduplicationTable();
  in(now_);
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    Incarnation id = 0;
    in(id);
    Sender& sender = senders_[id];
    in(sender.answered_below, sender.last_index);
    for (uint64_t answers = in.varint(); answers > 0 && !in.failed(); --answers) {
      uint64_t number = 0;
      LockReply reply;
      in(number, reply);
      keep(sender, number, std::move(reply));
    }
  }
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const uint64_t place = in.varint();
    if (place >= kForgottenPlaces) return in.fail();
    in(marks_[place].below, marks_[place].until);
  }
}

}  // namespace chainring::coordinator
