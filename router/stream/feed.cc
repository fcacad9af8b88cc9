#include "router/stream/feed.h"

#include <algorithm>
#include <utility>

#include "protocol/resp.h"
#include "protocol/split_replies.h"
#include "router/export/router_spools.h"
#include "router/route/leader_link.h"
#include "session/client/connections.h"

namespace chainring::router {
namespace {

constexpr Micros kFeedCheckEvery = 100 * kMicrosPerMilli;
constexpr Micros kFeedPingAfter = 2 * kMicrosPerSecond;

}  // namespace

Feed::Feed(Services& services, const session::ClientRequest& request, Micros deadline,
           std::shared_ptr<Follower> follower, ExportsState& exports, const LeaderLink& leader,
           std::function<void()> send_snapshot)
    : Operation(services, request, deadline),
      follower_(std::move(follower)),
      exports_(exports),
      leader_(leader),
      send_snapshot_(std::move(send_snapshot)),
      search_(services.links, services.table, services.random, follower_->stream) {}

// The follower's acknowledgements are requests, so PSYNC itself has to be answered.
void Feed::start(Micros now) {
  session::Clients& clients = services_.clients;
  exports_.prepare_spools(clients);
  spool_ = make_spool(clients, concat("stream-", follower_->client));
  follower_->heard_at = put_at_ = now;
  follower_->has_loaded = follower_->has_got_snapshot = follower_->has_got_bytes = !send_snapshot_;
  detach(send_snapshot_ ? std::string() : concat("+CONTINUE ", follower_->name, "\r\n"));
  clients.env().log.info(concat("the follower ", follower_->address,
                                send_snapshot_ ? " gets a full copy" : " continues where it had stopped"));
  if (send_snapshot_) send_snapshot_();
}

Micros Feed::patience() const {
  return services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
}

Micros Feed::next_attempt() const {
  return std::min(wake_at_, phase_ == Phase::searches && spool_->has_room() ? search_.next_work() : kNever);
}

void Feed::time_passed(Micros now) {
  wake_at_ = now + kFeedCheckEvery;
  Status status = check(now);
  if (status.ok()) {
    status = read_ahead(now);
    if (!status.ok()) follower_->missing_cut = cut_;
  }
  if (status.ok()) status = send(now);
  status.ok() ? measure_lag(now) : end(std::move(status));
}

Status Feed::check(Micros now) const {
  const auto failure = [](std::string why) { return Status(ErrorCode::unavailable, std::move(why)); };
  if (!follower_->end.ok()) return follower_->end;
  if (exports_.stopping) return failure("this router is stopping");
  const session::Client* const client = services_.clients.connections().find_alive(follower_->client);
  if (client == nullptr) return failure("the connection was closed");
  if (client->login.is_limited) {  // [export-rights]
    constexpr std::string_view kPsync[] = {"PSYNC", "?", "-1"};
    if (const auto denial = client->login.user->rights().judge(protocol::command(protocol::CommandId::psync), kPsync))
      return failure(concat("it has lost a right that it needs: ", denial->text(client->login.name())));
  }
  if (protocol::stream_id(services_.table.message()) != follower_->stream)
    return failure("the cluster has started from its disks, or has lost keys");
  if (follower_->has_got_snapshot && now >= follower_->heard_at + (follower_->has_loaded ? kSilenceMax : kLoadingMax))
    return failure("it has acknowledged nothing for too long");
  return {};
}

// ---- from the nodes into the spool

Status Feed::read_ahead(Micros now) {
  if (phase_ == Phase::awaits_cut) {
    if (!follower_->offsets.has_begun()) return {};
    cut_ = follower_->offsets.acknowledged_cut();
    search_.begin(cut_);
    phase_ = Phase::searches;
  }
  if (!spool_->has_room()) return {};
  if (phase_ == Phase::searches) {
    if (Status searched = search(now); !searched.ok()) return searched;
  }
  if (phase_ == Phase::asks_leader) ask_leader(now);
  if (phase_ == Phase::reads) return read(now);
  if (follower_->has_loaded && now >= put_at_ + kFeedPingAfter) put_between_segments({"PING"}, now);
  return {};
}

Status Feed::search(Micros now) {
  Result<std::optional<FoundSegment>> found = search_.work(now, patience());
  if (!found.ok() || !*found) return found.status();
  segment_ = **std::move(found);
  phase_ = Phase::asks_leader;
  return {};
}

// The answers are later than the segment, so the follower's tokens rise above all that its keys may name.
void Feed::ask_leader(Micros now) {
  if (open_questions_ > 0 || now < ask_at_) return;
  const bool lacks_functions = functions_version_ != leader_.shared().version();
  const bool lacks_tokens = follower_->speaks_cuts && tokens_cut_ < segment_.next;
  if (!lacks_functions && !lacks_tokens) {
    reader_.emplace(services_.links, services_.random, segment_);
    phase_ = Phase::reads;
    return;
  }
  deadline_ = now + patience();
  asked_version_ = leader_.shared().version();
  asked_in_ = std::max(services_.links.cut(), segment_.next);
  open_questions_ = (lacks_functions ? 1U : 0U) + (lacks_tokens ? 1U : 0U);
  if (lacks_functions)
    submit_leg(kFunctions, kRingPlace, Leg::read, protocol::request_bytes({"FUNCTION", "DUMP"}), now);
  if (lacks_tokens) submit_leg(kTokens, kRingPlace, Leg::read, protocol::request_bytes({"RING", "TOKENS"}), now);
}

void Feed::leg_ended(uint32_t leg, Ending /*ending*/, std::string_view reply, Micros now) {
  --open_questions_;
  wake_at_ = now;
  if (const auto bound = leg == kTokens ? protocol::take_number(':', reply) : std::nullopt) {
    token_bound_ = *bound;
    tokens_cut_ = asked_in_;
  } else if (const auto payload = leg == kFunctions ? protocol::take_bulk(reply) : std::nullopt) {
    functions_version_ = asked_version_;
    if (*payload != functions_) put_between_segments({"FUNCTION", "RESTORE", *payload, "FLUSH"}, now);
    functions_ = *payload;
  } else {
    ask_at_ = now + kFeedCheckEvery;
  }
}

void Feed::stream_answered(const Lane& lane, const protocol::StreamReply& reply, Micros now) {
  if (phase_ == Phase::searches) search_.on_reply(lane, reply);
  if (phase_ != Phase::reads) return;
  reader_->on_reply(lane, reply);
  wake_at_ = now;
}

Status Feed::read(Micros now) {
  using enum SegmentReader::Progress;
  std::string commands;
  const Result<SegmentReader::Progress> progress = reader_->work(now, patience(), commands);
  if (!progress.ok()) return progress.status();
  if (!commands.empty() && !std::exchange(is_within_multi_, true)) put(protocol::request_bytes({"MULTI"}));
  put(commands);
  if (*progress == waits) return {};
  wake_at_ = now;
  if (*progress == goes_on) return {};
  if (std::exchange(is_within_multi_, false)) put(protocol::request_bytes({*progress == done ? "EXEC" : "DISCARD"}));
  if (*progress == done) cut_ = segment_.next;
  if (*progress == done) end_segment(now);
  if (*progress == interrupted) follower_->offsets.mark(cut_);
  reader_.reset();
  search_.begin(cut_);
  phase_ = Phase::searches;
  return {};
}

void Feed::end_segment(Micros now) {
  if (follower_->speaks_cuts) {
    return put_between_segments(
        {"REPLCONF", "CUT", concat(cut_), "TIME", concat(segment_.latest_time), "TOKENS", concat(token_bound_)}, now);
  }
  follower_->offsets.mark(cut_);
  put_between_segments({"REPLCONF", "GETACK", "*"}, now);
}

void Feed::put(std::string_view commands) {
  if (commands.empty()) return;
  spool_->push(commands, false);
  follower_->offsets.add(commands.size());
}

void Feed::put_between_segments(std::initializer_list<std::string_view> args, Micros now) {
  put(protocol::request_bytes(args));
  follower_->offsets.mark(cut_);
  put_at_ = now;
}

// ---- from the spool to the follower

// Redis finds the end of the snapshot only if no byte follows it, so the commands wait for its first acknowledgement.
Status Feed::send(Micros now) {
  std::unique_ptr<Spool>& deadlines = follower_->deadlines;
  if (follower_->has_loaded && deadlines != nullptr && deadlines->empty()) deadlines.reset();
  Spool& next = deadlines != nullptr ? *deadlines : *spool_;
  if (follower_->has_loaded && !next.empty()) {
    const session::Client& client = *services_.clients.connections().find(follower_->client);
    const bool has_room = services_.clients.env().transport.unsent(client.conn) < ClientSink::kUnsentBytesMax;
    const std::optional<Spool::Chunk> chunk = has_room ? next.pop() : std::nullopt;
    if (chunk) services_.clients.push(follower_->client, chunk->bytes);
    wake_at_ = std::min(wake_at_, chunk ? now : now + BackgroundDisk::kPollInterval);
  }
  for (Spool* const spool : {deadlines.get(), spool_.get()}) {
    if (spool == nullptr) continue;
    if (Status works = spool->work(); !works.ok()) return works;
    if (spool->waits_for_disk()) wake_at_ = std::min(wake_at_, now + BackgroundDisk::kPollInterval);
  }
  return {};
}

// A cut lasts a second.
void Feed::measure_lag(Micros now) {
  if (std::exchange(newest_cut_, services_.links.cut()) != services_.links.cut()) newest_cut_at_ = now;
  if (!follower_->offsets.has_begun()) return;
  const protocol::Cut behind = newest_cut_ - std::min(newest_cut_, follower_->offsets.acknowledged_cut());
  follower_->lag_ms = static_cast<Millis>(behind) * kMillisPerSecond + (now - newest_cut_at_) / kMicrosPerMilli;
}

void Feed::end(Status why) {
  session::Clients& clients = services_.clients;
  clients.env().log.warning(concat("the stream to the follower ", follower_->address, " has ended: ", why.message()));
  if (!follower_->has_got_bytes) clients.push(follower_->client, protocol::error_reply(concat("ERR ", why.message())));
  if (session::Client* const client = clients.connections().find_alive(follower_->client)) {
    clients.connections().close_after_replies(*client);
    clients.connections().remove_if_done(*client);  // no reply is outstanding whose end would do that
  }
  follower_->deadlines.reset();
  follower_->end = std::move(why);
  answer({});
}

}  // namespace chainring::router
