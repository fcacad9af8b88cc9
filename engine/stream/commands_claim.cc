// Pending entries change hands. By XCLAIM and XAUTOCLAIM a consumer takes them over, and XNACK releases them.
#include <algorithm>
#include <optional>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/stream/stream_call.h"

namespace chainring::engine {

void register_stream_claim_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// The options of XCLAIM behind its ids.
struct ClaimOptions {
  Millis idle_min = 0;
  Millis delivered = -1;    // -1: now
  int64_t deliveries = -1;  // -1: one more, unless only ids are asked for
  bool force = false;
  bool only_ids = false;
  StreamId last_id;
};

bool parse_idle_min(Call& call, std::string_view name, Millis& idle_min) {
  const auto parsed = parse_int(call.args[4]);
  if (!parsed) return refuse(call, concat("ERR Invalid min-idle-time argument for ", name));
  idle_min = std::max<int64_t>(*parsed, 0);
  return true;
}

// An option's number, with an error of its own.
bool claim_number(Call& call, size_t arg, std::string_view option, int64_t& value) {
  const auto parsed = parse_int(call.args[arg]);
  if (!parsed) return refuse(call, concat("ERR Invalid ", option, " option argument for XCLAIM"));
  value = *parsed;
  return true;
}

bool parse_claim_options(Call& call, size_t first, ClaimOptions& options) {
  for (size_t i = first; i < call.args.size(); ++i) {
    const bool has_value = i + 1 < call.args.size();
    if (call.option(i, "force")) {
      options.force = true;
    } else if (call.option(i, "justid")) {
      options.only_ids = true;
    } else if (has_value && call.option(i, "idle")) {
      int64_t idle = 0;
      if (!claim_number(call, ++i, "IDLE", idle)) return false;
      if (__builtin_sub_overflow(call.context.now, idle, &options.delivered)) options.delivered = call.context.now;
    } else if (has_value && call.option(i, "time")) {
      if (!claim_number(call, ++i, "TIME", options.delivered)) return false;
    } else if (has_value && call.option(i, "retrycount")) {
      if (!claim_number(call, ++i, "RETRYCOUNT", options.deliveries)) return false;
    } else if (has_value && call.option(i, "lastid")) {
      if (!parse_id(call, ++i, options.last_id)) return false;
    } else {
      return refuse(call, concat("ERR Unrecognized XCLAIM option '", call.args[i], "'"));
    }
  }
  const bool is_time = options.delivered >= 0 && options.delivered <= call.context.now;
  if (!is_time) options.delivered = call.context.now;
  return true;
}

// The entries that a consumer takes over, and those that are pending but gone. Both become one op each.
class Claims {
 public:
  Claims(Call& call, const Key& key, const Stream& stream, const StreamGroup& group, const ClaimOptions& options)
      : call_(call), key_(key), stream_(stream), group_(group), options_(options) {
    claimed_ = {call.args[2], call.args[3], options.delivered, {}};
    gone_.group = call.args[2];
  }

  // Returns whether the entry's reply was written.
  bool claim(const StreamId& id) {
    call_.step();
    const StreamGroup::Pending* pending = group_.pending().find(id);
    if (!stream_.contains(id)) {
      if (pending != nullptr) gone_.ids.push_back(id);
      return false;
    }
    if (pending == nullptr && !options_.force) return false;
    const bool is_young = pending != nullptr && !pending->is_released() && options_.idle_min != 0 &&
                          call_.context.now - pending->delivered < options_.idle_min;
    if (is_young) return false;
    const StreamGroup::Pending known = pending == nullptr ? StreamGroup::Pending{id, 0, 1} : *pending;
    const uint64_t more = options_.only_ids ? known.deliveries : known.next_deliveries();
    claimed_.entries.push_back({id, options_.deliveries >= 0 ? static_cast<uint64_t>(options_.deliveries) : more});
    options_.only_ids ? reply_id(call_.reply, id) : static_cast<void>(reply_entry(call_, stream_, id));
    return true;
  }

  // Makes the changes that were decided since the last time.
  void run() {
    if (!gone_.ids.empty()) change_stream(call_, key_, StreamOp::acknowledge, gone_);
    if (!claimed_.entries.empty()) change_stream(call_, key_, StreamOp::deliver, claimed_);
    gone_.ids.clear();
    claimed_.entries.clear();
  }
  [[nodiscard]] const std::vector<StreamId>& gone() const { return gone_.ids; }

 private:
  Call& call_;
  const Key& key_;
  const Stream& stream_;
  const StreamGroup& group_;
  const ClaimOptions& options_;
  Delivery claimed_;
  Acknowledgement gone_;
};

bool has_repeats(Call& call, std::vector<StreamId> ids) {
  sort_paced(call, ids);
  return std::adjacent_find(ids.begin(), ids.end()) != ids.end();
}

void xclaim(Call& call) {
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  const StreamGroup* group = stream == nullptr ? nullptr : stream->group(call.args[2]);
  if (group == nullptr) return no_such_group(call);
  ClaimOptions options;
  if (!parse_idle_min(call, "XCLAIM", options.idle_min)) return;
  std::vector<StreamId> ids;
  for (size_t i = 5; i < call.args.size(); ++i) {
    const auto id = parse_stream_id(call.args[i], 0);
    if (!id) break;
    ids.push_back(*id);
    call.step();
  }
  if (!parse_claim_options(call, 5 + ids.size(), options)) return;
  if (options.last_id > group->last_id) {
    change_stream(call, key, StreamOp::set_group, GroupChange{call.args[2], options.last_id, group->entries_read});
  }
  note_consumer(call, key, *group, call.args[3], false);
  const bool repeats = has_repeats(call, ids);
  Claims claims(call, key, *stream, *group, options);
  OpenArray entries(call.reply);
  uint64_t count = 0;
  for (const StreamId& id : ids) {
    count += claims.claim(id) ? 1 : 0;
    if (repeats) claims.run();  // an id that comes again finds what was done before
  }
  entries.close(count);
  if (count != 0) note_consumer(call, key, *group, call.args[3], true);
  claims.run();
}

// XAUTOCLAIM looks at so many pending entries for each one that it may claim.
constexpr int64_t kLooksPerEntry = 10;
constexpr int64_t kClaimedMax = 250'000;  // at once, for one record; the reply says where to go on

bool parse_auto_claim(Call& call, ClaimOptions& options, int64_t& count) {
  for (size_t i = 6; i < call.args.size(); ++i) {
    if (call.option(i, "justid")) {
      options.only_ids = true;
    } else if (i + 1 < call.args.size() && call.option(i, "count")) {
      const auto given = parse_int(call.args[++i]);
      constexpr int64_t kCountMax = INT64_MAX / 16;
      if (!given || *given < 1 || *given > kCountMax) return refuse(call, "ERR COUNT must be > 0");
      count = std::min(*given, kClaimedMax);
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  return true;
}

void xautoclaim(Call& call) {
  ClaimOptions options;
  options.delivered = call.context.now;
  StreamId from;
  int64_t count = 100;
  if (!parse_idle_min(call, "XAUTOCLAIM", options.idle_min) || !parse_range_start(call, 5, from)) return;
  if (!parse_auto_claim(call, options, count)) return;
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  const StreamGroup* group = stream == nullptr ? nullptr : stream->group(call.args[2]);
  if (group == nullptr) return no_such_group(call);
  call.expect_change(std::min<uint64_t>(static_cast<uint64_t>(count), group->pending().size()), 0);
  note_consumer(call, key, *group, call.args[3], false);

  const auto& pending = group->pending();
  Claims claims(call, key, *stream, *group, options);
  const size_t begin = call.reply.out().size();
  OpenArray entries(call.reply);
  uint64_t entry_count = 0;
  auto at = pending.at_least(from);
  for (int64_t looks = count * kLooksPerEntry; looks > 0 && count > 0 && at != pending.end(); --looks) {
    const size_t gone = claims.gone().size();
    const bool claims_it = claims.claim(pending[at].id);
    entry_count += claims_it ? 1 : 0;
    if (claims_it || claims.gone().size() != gone) --count;  // both are in the reply
    at = pending.next(at);
  }
  entries.close(entry_count);
  call.reply.array(claims.gone().size());
  for (const StreamId& id : claims.gone()) reply_id(call.reply, id);
  std::string next;  // where the next call goes on; it stands first in the reply
  protocol::ReplyWriter writer(next, call.reply.version());
  writer.array(3);
  reply_id(writer, at == pending.end() ? StreamId{} : pending[at].id);
  call.reply.out().insert(begin, next);
  if (entry_count != 0) note_consumer(call, key, *group, call.args[3], true);
  claims.run();
}

struct ReleaseOptions {
  enum class Mode { silent, fail, fatal };
  Mode mode = Mode::fail;
  int64_t deliveries = -1;  // -1: the mode decides
  bool force = false;       // also entries that are not pending
  IdArguments ids;

  // What an entry's count of deliveries becomes.
  [[nodiscard]] uint64_t deliveries_after(uint64_t before) const {
    if (deliveries >= 0) return static_cast<uint64_t>(deliveries);
    if (mode == Mode::fatal) return StreamGroup::kDeliveriesMax;
    return mode == Mode::silent && before > 0 ? before - 1 : before;
  }
};

// Returns false when the arguments are wrong; then the error is written.
bool parse_release(Call& call, ReleaseOptions& options) {
  if (call.option(3, "silent")) {
    options.mode = ReleaseOptions::Mode::silent;
  } else if (call.option(3, "fatal")) {
    options.mode = ReleaseOptions::Mode::fatal;
  } else if (!call.option(3, "fail")) {
    return refuse(call, "ERR mode must be SILENT, FAIL, or FATAL");
  }
  for (size_t i = 4; i < call.args.size(); ++i) {
    const size_t more = call.args.size() - i - 1;
    if (more > 0 && call.option(i, "ids")) {
      const int64_t count = parse_int(call.args[i + 1]).value_or(0);
      if (count < 1) return refuse(call, "ERR numids must be a positive integer");
      if (static_cast<uint64_t>(count) >= more) return refuse(call, "ERR number of IDs doesn't match numids");
      options.ids = {i + 2, static_cast<size_t>(count)};
      i += 1 + options.ids.count;
    } else if (more > 0 && call.option(i, "retrycount")) {
      if (!call.integer(++i, options.deliveries)) return false;
      if (options.deliveries < 0) return refuse(call, "ERR Invalid RETRYCOUNT value, must be >= 0");
    } else if (call.option(i, "force")) {
      options.force = true;
    } else {
      return refuse(call, concat("ERR Unrecognized XNACK option '", call.args[i], "'"));
    }
  }
  if (options.ids.count == 0) return refuse(call, "ERR syntax error, expected IDS keyword");
  return true;
}

void xnack(Call& call) {
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  const StreamGroup* group = stream == nullptr ? nullptr : stream->group(call.args[2]);
  if (group == nullptr) return no_such_group(call);
  ReleaseOptions options;
  std::vector<StreamId> ids;
  if (!parse_release(call, options) || !parse_ids(call, options.ids, ids)) return;
  const bool repeats = has_repeats(call, ids);
  Release release{call.args[2], {}};
  const auto run = [&] {
    if (!release.entries.empty()) change_stream(call, key, StreamOp::release, release);
    release.entries.clear();
  };
  int64_t count = 0;
  for (const StreamId& id : ids) {
    call.step();
    const StreamGroup::Pending* pending = group->pending().find(id);
    if (pending == nullptr && !(options.force && stream->contains(id))) continue;
    const uint64_t deliveries = options.deliveries_after(pending == nullptr ? 0 : pending->deliveries);
    release.entries.push_back({{id, deliveries}, group->next_rank() + std::ssize(release.entries)});
    ++count;
    if (repeats) run();  // an id that comes again finds what was done before
  }
  run();
  call.reply.integer(count);
}

}  // namespace

void register_stream_claim_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::xautoclaim, xautoclaim);
  dispatch.add(CommandId::xclaim, xclaim);
  dispatch.add(CommandId::xnack, xnack);
}

}  // namespace chainring::engine
