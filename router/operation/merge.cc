#include "router/operation/merge.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "engine/generic/key_pages.h"
#include "protocol/resp.h"

namespace chainring::router {
namespace {

constexpr size_t kUsualRepliesBytes = 2048;  // of all legs together

constexpr std::string_view kSenseless = "-ERR unexpected reply from a node\r\n";

constexpr std::string_view kExceedsBudget =
    "OOM the reply is larger than the memory that this router has for its clients; ask for less at once";

// Only a memory budget sets a limit below that of the protocol.
std::string too_long(size_t bytes_max) {
  return protocol::error_reply(bytes_max < protocol::kReplyBytesMax ? kExceedsBudget : protocol::errors::kReplyTooLong);
}

bool is_error(std::string_view reply) { return reply.starts_with('-') || reply.starts_with('!'); }

bool is_null(std::string_view reply) { return reply == "_\r\n" || reply == "$-1\r\n"; }

}  // namespace

SplitMerge::SplitMerge(Kind kind, bool write, size_t keys, size_t reply_bytes_max)
    : kind_(kind),
      write_(write),
      reply_bytes_max_(reply_bytes_max),
      leg_of_key_(keys, kNoLeg),
      kept_(kUsualRepliesBytes),
      missing_(keys) {
  legs_.reserve(std::min<size_t>(keys, kPlaceCount));
}

void SplitMerge::fail(std::string_view error) {
  if (error_.empty()) error_ = error;
}

void SplitMerge::keep(uint32_t leg, std::string_view values) {
  if (!error_.empty()) return;
  reply_bytes_ += values.size();
  if (reply_bytes_ > reply_bytes_max_) {
    shared_.clear();
    kept_.release();
    fail(too_long(reply_bytes_max_));
  } else if (values.size() > kCopiedBytesMax) {
    legs_[leg].reply = shared_.emplace_back(values).view();
  } else {
    auto* const copy = static_cast<char*>(kept_.allocate(values.size(), 1));
    legs_[leg].reply = {copy, values.copy(copy, values.size())};
  }
}

void SplitMerge::add(uint32_t leg, Ending ending, std::string_view reply) {
  ASSERT(missing_ >= legs_[leg].keys, "each leg ends once");
  missing_ -= legs_[leg].keys;
  if (ending != Ending::replied || is_error(reply)) {
    // MISCONF [log-brakes], NOPERM and TRYAGAIN say that nothing was executed, like the error for a leg that was given
    // up.
    given_up_ = given_up_ || ending == Ending::not_run || reply.starts_with("-MISCONF ") ||
                reply.starts_with("-NOPERM ") || reply.starts_with("-TRYAGAIN ");
    unknown_ = unknown_ || ending == Ending::unknown;
    return fail(reply);
  }
  executed_ = true;
  if (kind_ == Kind::values) {
    keep(leg, reply);
    if (error_.empty() && protocol::take_number('*', legs_[leg].reply) != static_cast<int64_t>(legs_[leg].keys))
      fail(kSenseless);
  } else if (kind_ == Kind::sum) {
    const std::optional<int64_t> count = protocol::take_number(':', reply);
    if (!count) return fail(kSenseless);
    sum_ += *count;
  } else if (kind_ == Kind::marks) {
    const std::optional<std::string> mark = text_of_reply(reply);
    if (!mark) return fail(kSenseless);
    keep(leg, *mark);
  }
}

bool SplitMerge::merge(WorkShare share) {
  ASSERT(complete(), "all legs have ended");
  if (kind_ != Kind::values || !error_.empty()) return true;
  if (merged_.empty()) {
    merged_.reserve(reply_bytes_);  // the headers of the legs leave room for that of the result
    protocol::ReplyWriter(merged_, protocol::RespVersion::resp2).array(leg_of_key_.size());
  }
  for (share.copy(uncopied_, merged_); !share.is_used_up(); share.copy(uncopied_, merged_)) {
    if (next_key_ == leg_of_key_.size()) return true;
    const std::optional<std::string_view> value = protocol::take_reply(legs_[leg_of_key_[next_key_++]].reply);
    if (!value) {
      fail(kSenseless);
      return true;
    }
    uncopied_ = *value;
    share.spend(WorkShare::kKeyBytes);
  }
  return false;
}

std::string SplitMerge::take() {
  std::string out;
  protocol::ReplyWriter writer(out, protocol::RespVersion::resp2);  // these replies are the same in both versions
  if (!error_.empty()) {
    if (!write_ || !(unknown_ || (given_up_ && executed_))) return std::move(error_);
    writer.error(protocol::errors::kOutcomeUnknown);
    return out;
  }
  if (kind_ == Kind::ok) writer.ok();
  if (kind_ == Kind::sum) writer.integer(sum_);
  if (kind_ == Kind::marks) {
    std::vector<std::string_view> marks(legs_.size());
    std::ranges::transform(legs_, marks.begin(), &Leg::reply);
    writer.bulk(encode(marks));
  }
  if (kind_ != Kind::values) return out;
  kept_.release();
  return std::move(merged_);
}

bool WideMerge::fail(std::string_view error) {
  body_ = error;
  failed_ = true;
  return false;
}

bool WideMerge::add(std::string_view reply, uint32_t slots, Random& random) {
  if (reply.empty()) return fail(kSenseless);
  if (is_error(reply)) return fail(reply);
  switch (kind_) {
    case Kind::choice:
      if (is_null(reply)) return true;
      weight_ += slots;
      if (random.below(weight_) < slots) body_ = reply;
      return true;
    case Kind::sum:
    case Kind::any:
    case Kind::concat:
      break;
  }
  const std::optional<int64_t> count = protocol::take_number(kind_ == Kind::concat ? '*' : ':', reply);
  if (!count || *count < 0) return fail(kSenseless);
  if (body_.size() + reply.size() > reply_bytes_max_) return fail(too_long(reply_bytes_max_));
  sum_ += static_cast<uint64_t>(*count);
  engine::append_names(body_, reply, reply_bytes_max_);  // of an integer's reply nothing is left
  return true;
}

std::string WideMerge::take() {
  if (failed_) return std::move(body_);
  std::string out;
  protocol::ReplyWriter writer(out, version_);
  switch (kind_) {
    case Kind::sum:
      writer.integer(static_cast<int64_t>(sum_));
      break;
    case Kind::any:
      if (sum_ > 0) writer.ok();
      if (sum_ == 0) writer.error(protocol::errors::kNotBusy);
      break;
    case Kind::choice:
      if (body_.empty()) writer.null();
      writer.raw(body_);
      break;
    case Kind::concat:
      writer.array(sum_);
      return std::move(body_.insert(0, out));
  }
  return out;
}

void NodeFigures::add(std::string_view section, std::string_view text, std::string_view host) {
  if (section == kSlotStats) return add_slots(text);
  if (section == kPassedOn) return answers_.push_back(std::string(text));
  std::map<std::string, int64_t, std::less<>>* figures = nullptr;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;  // it is a heading or an empty line
    const std::string_view name = line.substr(0, colon);
    const std::string_view value = line.substr(colon + 1);
    if (section == "keyspace") {
      add_database(name, value);
    } else if (const std::optional<int64_t> number = parse_int(value)) {
      if (name == "total_system_memory" && !hosts_.emplace(host).second) continue;
      if (figures == nullptr) figures = &sections_[std::string(section)];
      const auto known = figures->find(name);
      int64_t& figure = known != figures->end() ? known->second : (*figures)[std::string(name)];
      const bool is_no_sum = name.starts_with("number_of_") || name == "active_defrag_running";
      figure = is_no_sum ? std::max(figure, *number) : figure + *number;
    }
  }
}

void NodeFigures::add_database(std::string_view name, std::string_view fields) {
  if (!name.starts_with("db")) return;
  const std::optional<uint64_t> index = parse_uint(name.substr(2));
  if (!index || *index > UINT8_MAX) return;
  Keyspace found;
  int64_t average = 0;
  while (!fields.empty()) {
    const size_t end = std::min(fields.find(','), fields.size());
    const std::string_view field = fields.substr(0, end);
    fields.remove_prefix(std::min(end + 1, fields.size()));
    const size_t equals = field.find('=');
    if (equals == std::string_view::npos) continue;
    const int64_t value = parse_int(field.substr(equals + 1)).value_or(0);
    const std::string_view key = field.substr(0, equals);
    if (key == "keys") found.keys = value;
    if (key == "expires") found.expires = value;
    if (key == "avg_ttl") average = value;
    if (key == "subexpiry") found.subexpiry = value;
  }
  Keyspace& sum = keyspace_[static_cast<uint32_t>(*index)];
  sum.keys += found.keys;
  sum.expires += found.expires;
  sum.subexpiry += found.subexpiry;
  sum.ttl_sum += static_cast<double>(average) * static_cast<double>(found.expires);
}

// All members of a chain answer reads, so the figures of a slot come from several nodes.
void NodeFigures::add_slots(std::string_view encoded) {
  const auto told = decode<protocol::SlotFiguresList>(encoded);
  if (!told) return;
  slots_.resize(kSlotCount, protocol::SlotFigures{protocol::kNoSlot});
  for (const protocol::SlotFigures& one : told->slots) {
    if (one.slot >= kSlotCount) continue;
    protocol::SlotFigures& sum = slots_[one.slot];
    sum.slot = one.slot;
    sum.keys += one.keys;
    sum.cpu_us += one.cpu_us;
    sum.bytes_in += one.bytes_in;
    sum.bytes_out += one.bytes_out;
  }
}

std::vector<protocol::SlotFigures> NodeFigures::slots() const {
  std::vector<protocol::SlotFigures> all;
  std::copy_if(slots_.begin(), slots_.end(), std::back_inserter(all),
               [](const protocol::SlotFigures& one) { return one.slot != protocol::kNoSlot; });
  return all;
}

const std::map<std::string, int64_t, std::less<>>* NodeFigures::section(std::string_view name) const {
  const auto found = sections_.find(name);
  return found == sections_.end() ? nullptr : &found->second;
}

std::optional<std::string> text_of_reply(std::string_view reply) {
  protocol::ReplyValue value;
  if (protocol::parse_reply(reply, value).state != protocol::ReplyExtent::State::ready) return std::nullopt;
  if (value.kind != protocol::ReplyValue::Kind::bulk) return std::nullopt;
  return std::move(value.text);
}

}  // namespace chainring::router
