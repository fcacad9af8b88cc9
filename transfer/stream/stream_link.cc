#include "transfer/stream/stream_link.h"

#include <array>
#include <utility>

#include "base/quantity.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/coordinator_survey.h"
#include "io/real_clock.h"
#include "protocol/wire/stream_messages.h"
#include "transfer/import_requests.h"
#include "transfer/router_client.h"
#include "transfer/sync_stream.h"

namespace chainring::transfer {
namespace {

// A router sends a PING every two seconds, unless it waits for a node in the middle of a segment.
constexpr Millis kStreamSilenceMax = 15'000;
// A router that is cut off from its nodes keeps sending PING, while another one may have segments.
constexpr Micros kSegmentWaitMax = 20 * kMicrosPerSecond;
constexpr Micros kRepeatAcknowledgementEvery = kMicrosPerSecond;
constexpr size_t kStreamReplyBytesMax = 4096;
constexpr size_t kNamedFlushesMax = 100;
constexpr std::string_view kNoCluster = "0000000000000000";  // the id of a stream begins with that of its cluster

Status malformed_stream(std::string_view what) {
  return {ErrorCode::corrupt, concat("the stream is malformed: ", what)};
}

}  // namespace

std::string history_of(std::string_view id) { return std::string(id.substr(0, protocol::kStreamHistoryDigits)); }

uint64_t weight_of(std::span<const std::string_view> words) {
  constexpr uint64_t kCommandBytes = 192, kArgumentBytes = 64;  // docs/limits.md
  uint64_t weight = kCommandBytes;
  for (const std::string_view word : words) weight += kArgumentBytes + word.size();
  return weight;
}

Status Segment::read_bytes(const TakeBytes& take) const {
  for (const engine::RdbSource source = SpillBuffer(commands).take();;) {
    const Result<std::string> piece = source();
    if (!piece || piece->empty()) return piece.status();
    if (Status taken = take(*piece); !taken.ok()) return taken;
  }
}

Status Segment::read(const TakeCommand& take) const {
  CommandReader reader;
  Status taken;  // the reader would add an offset to it, and drop its kind
  const Status fed = read_bytes([&](std::string_view bytes) {
    return reader.feed(bytes, [&](std::span<const std::string_view> words) { return taken = take(words); });
  });
  return taken.ok() ? fed : taken;
}

StreamLink::StreamLink(client::RedisClient router, std::string info)
    : router_(std::move(router)), info_(std::move(info)), told_at_(io::read_mono()), heard_at_(told_at_) {}

Result<StreamLink> StreamLink::over(Result<client::RedisClient> router) {
  if (!router) return router.status();
  const Result<client::RedisReply> info = router->command({"INFO", "server", "replication"});
  if (!info) return info.status();
  if (client::info_field(info->text, "chainring_role") != "router")
    return Status(ErrorCode::invalid_argument, "it is not a router of Chainring");
  if (client::info_field(info->text, "stream_id").starts_with(kNoCluster))
    return Status(ErrorCode::unavailable, "it has no cluster map yet");
  if (const auto said = router->command({"REPLCONF", "capa", "eof", "capa", "cuts"}); !said) return said.status();
  return StreamLink(*std::move(router), info->text);
}

std::string StreamLink::told(std::string_view field) const { return client::info_field(info_, field); }

Millis StreamLink::source_time() const {
  const std::optional<int64_t> then = parse_int(told("server_time_usec"));
  return then ? (*then + io::read_mono() - told_at_) / kMicrosPerMilli : io::read_clocks().wall;
}

Result<bool> StreamLink::exchange(Millis wait, Millis silence_max) {
  if (!failure_.ok()) return failure_;
  const size_t before = input_.size();
  std::string_view unsent = output_;
  if (const Result<bool> moved = router_.exchange(unsent, input_, wait); !moved) return failure_ = moved.status();
  output_.erase(0, output_.size() - unsent.size());
  const Micros now = io::read_mono();
  if (input_.size() > before) heard_at_ = now;
  if (now - heard_at_ < silence_max * kMicrosPerMilli) return input_.size() > before;
  return failure_ = Status(ErrorCode::outcome_unknown,
                           concat("it has sent nothing for ", duration_text(silence_max * kMicrosPerMilli)),
                           ErrorKind::no_answer);
}

Status StreamLink::begin(const CutPlace& from, const GoesOn& goes_on) {
  const std::string id = from.id.empty() ? "?" : from.id, cut = from.id.empty() ? "-1" : concat(from.cut);
  protocol::append_request(output_, std::array<std::string_view, 3>{"PSYNC", id, cut});
  while (!input_.contains("\r\n")) {
    if (input_.size() > kStreamReplyBytesMax) return malformed_stream("the reply to PSYNC does not end");
    if (Status wanted = goes_on(); !wanted.ok()) return wanted;
    if (const Result<bool> came = exchange(kPollEvery, kRouterSilenceMax); !came) return came.status();
    input_.erase(0, input_.find_first_not_of('\n'));  // they keep the connection alive
  }
  const std::string line = input_.substr(0, input_.find("\r\n"));
  input_.erase(0, line.size() + protocol::kLineEndBytes);
  if (line.starts_with('-')) return client::error_of_reply(std::string_view(line).substr(1));
  const std::vector<std::string_view> words = split_exactly(line, ' ');
  needs_snapshot_ = words.size() == 3 && words[0] == "+FULLRESYNC" && parse_uint(words[2]);
  if (!needs_snapshot_ && line != concat("+CONTINUE ", from.id))
    return malformed_stream(concat("the reply to PSYNC is ", printable(line)));
  place_ = needs_snapshot_ ? CutPlace{std::string(words[1]), *parse_uint(words[2])} : from;
  open_.from = place_.cut;
  if (!needs_snapshot_) acknowledge(place_.cut);
  return {};
}

Status StreamLink::receive_snapshot(const TakeBytes& write) {
  for (SyncStream stream;;) {
    const Result<std::string> piece = stream.feed(std::exchange(input_, {}));
    if (!piece) return piece.status();
    if (Status written = write(*piece); !written.ok() || stream.whole()) return written;
    if (const Result<bool> came = exchange(kPollEvery, kRouterSilenceMax); !came) return came.status();
  }
}

void StreamLink::acknowledge(uint64_t cut) {
  acknowledged_at_ = io::read_mono();
  if (!std::exchange(acknowledged_, cut)) heard_at_ = segment_at_ = acknowledged_at_;  // the source has waited for this
  if (output_.size() > kStreamReplyBytesMax) return;
  protocol::append_request(output_, std::array<std::string_view, 3>{"REPLCONF", "ACK", concat(cut)});
  static_cast<void>(exchange(0, kStreamSilenceMax));  // next() reports a failure
}

void StreamLink::keep_alive() {
  if (acknowledged_ && io::read_mono() >= acknowledged_at_ + kRepeatAcknowledgementEvery) acknowledge(*acknowledged_);
}

Result<std::optional<Segment>> StreamLink::next(Millis wait) {
  keep_alive();
  for (const Micros until = io::read_mono() + kPollEvery * kMicrosPerMilli; closed_.empty();) {
    if (input_.empty()) {
      const Result<bool> came = io::read_mono() < until ? exchange(std::exchange(wait, 0), kStreamSilenceMax) : false;
      if (!came) return came.status();
      const bool is_late = !is_within_multi_ && io::read_mono() > segment_at_ + kSegmentWaitMax;
      if (!*came && is_late) {
        return failure_ =
                   Status(ErrorCode::outcome_unknown,
                          concat("it has sent no segment for ", duration_text(kSegmentWaitMax)), ErrorKind::no_answer);
      }
      if (!*came) return std::optional<Segment>();
    }
    Status fed = reader_.feed(std::exchange(input_, {}),
                              [this](std::span<const std::string_view> words) { return take(words); });
    if (!fed.ok()) return failure_ = fed;
  }
  std::optional<Segment> segment = std::move(closed_.front());
  closed_.pop_front();
  place_.cut = segment->next;
  segment_at_ = io::read_mono();
  return segment;
}

Status StreamLink::take(std::span<const std::string_view> words) {
  const auto is = [&](std::string_view name) { return equals_ignoring_case(words[0], name); };
  if (is_within_multi_) {
    is_within_multi_ = !is("exec") && !is("discard");
    if (is_within_multi_) add_command(words);
    if (!is("discard")) return {};
    segment_at_ = io::read_mono();
    Segment fresh;
    fresh.from = open_.from;
    fresh.functions = std::move(open_.functions);
    open_ = std::move(fresh);
  } else if (is("multi")) {
    is_within_multi_ = true;
  } else if (is("replconf")) {
    return words.size() > 2 && equals_ignoring_case(words[1], "cut") ? end_segment(words) : Status();
  } else if (is("function") && words.size() == 4) {
    open_.functions = words[2];
  } else if (!is("ping")) {
    return malformed_stream(concat("the command ", quoted_name(words[0]), " stands between two segments"));
  }
  return {};
}

void StreamLink::add_command(std::span<const std::string_view> words) {
  const auto is = [&](std::string_view name) { return equals_ignoring_case(words[0], name); };
  if (words.size() > 1 && words[1] == kStandbyNoteKey) {
    if (words.size() > 2 && is("set")) open_.standby_note = words[2];
    if (words.size() == 2 || is("set")) return;
  }
  if (words.size() == 2 && is("select")) db_ = words[1];
  if (open_.flushes.size() < kNamedFlushesMax) {
    if (is("flushall")) open_.flushes.emplace_back("FLUSHALL");
    if (is("flushdb")) open_.flushes.push_back(concat("FLUSHDB in database ", printable(db_)));
    if (is("swapdb")) open_.flushes.push_back(printable(join_with(" ", words)));
  }
  encoded_.clear();
  protocol::append_request(encoded_, words);
  open_.commands.append(encoded_);
  open_.weight += weight_of(words);
}

// REPLCONF CUT number TIME milliseconds TOKENS bound. A later release may add pairs.
Status StreamLink::end_segment(std::span<const std::string_view> words) {
  for (size_t i = 1; i + 1 < words.size(); i += 2) {
    const uint64_t number = parse_uint(words[i + 1]).value_or(0);
    if (equals_ignoring_case(words[i], "cut")) open_.next = number;
    if (equals_ignoring_case(words[i], "time")) open_.time = static_cast<Millis>(number);
    if (equals_ignoring_case(words[i], "tokens")) open_.token_bound = number;
  }
  if (open_.next <= open_.from) return malformed_stream("its cut numbers do not rise");
  closed_.push_back(std::exchange(open_, {}));
  open_.from = closed_.back().next;
  return {};
}

}  // namespace chainring::transfer
