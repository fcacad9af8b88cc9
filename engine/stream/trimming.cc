#include "engine/stream/trimming.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/arguments.h"
#include "engine/stream/stream_call.h"

namespace chainring::engine {
namespace {

using TrimBy = StreamTrimming::By;

// Reads the options that XADD and XTRIM share, one at a time.
class TrimOptions {
 public:
  TrimOptions(Call& call, StreamTrimming& trimming) : call_(call), trimming_(trimming) {}

  enum class Outcome { taken, unknown, failed };
  // Reads the option at `arg`, and moves `arg` to its last argument.
  Outcome read(size_t& arg) {
    const bool has_value = arg + 1 < call_.args.size();
    if (has_value && call_.option(arg, "maxlen")) return read_threshold(arg, TrimBy::length);
    if (has_value && call_.option(arg, "minid")) return read_threshold(arg, TrimBy::id);
    if (const auto references = parse_references(call_, arg); references && !references_given_) {
      trimming_.references = *references;
      references_given_ = true;
      return Outcome::taken;
    }
    if (!has_value || !call_.option(arg, "limit")) return Outcome::unknown;
    if (!call_.integer(++arg, limit_)) return Outcome::failed;
    if (limit_ < 0) return fail("ERR The LIMIT argument must be >= 0.");
    limit_given_ = true;
    return Outcome::taken;
  }

  // Judges all options together.
  [[nodiscard]] bool finish(bool must_trim) {
    if (limit_ != 0 && trimming_.by == TrimBy::nothing) {
      return refuse(call_, "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (must_trim && trimming_.by == TrimBy::nothing) {
      return refuse(call_, "ERR syntax error, XTRIM must be called with a trimming strategy");
    }
    if (limit_given_ && !trimming_.approximate) {
      return refuse(call_, "ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    trimming_.entries_max = limit_given_ ? static_cast<uint64_t>(limit_) : trimming_.approximate ? usual_limit() : 0;
    return true;
  }

 private:
  Outcome fail(std::string_view error) {
    call_.reply.error(error);
    return Outcome::failed;
  }
  [[nodiscard]] uint64_t usual_limit() const {
    const uint64_t entries = call_.store.context().limits.stream_node_max_entries;
    return entries == 0 ? 10'000 : std::min<uint64_t>(100 * std::min<uint64_t>(entries, 10'000), 1'000'000);
  }

  Outcome read_threshold(size_t& arg, TrimBy by) {
    if (trimming_.by != TrimBy::nothing) {
      return fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    const std::string_view sign = call_.args[arg + 1];
    const bool has_sign = arg + 2 < call_.args.size() && (sign == "~" || sign == "=");
    trimming_.approximate = has_sign && sign == "~";
    arg += has_sign ? 2 : 1;
    trimming_.by = by;
    if (by == TrimBy::id) return parse_id(call_, arg, trimming_.id_min) ? Outcome::taken : Outcome::failed;
    int64_t length = 0;
    if (!call_.integer(arg, length)) return Outcome::failed;
    if (length < 0) return fail("ERR The MAXLEN argument must be >= 0.");
    trimming_.length_max = static_cast<uint64_t>(length);
    return Outcome::taken;
  }

  Call& call_;
  StreamTrimming& trimming_;
  int64_t limit_ = 0;
  bool limit_given_ = false;
  bool references_given_ = false;
};

// The entries that go.
struct Trimmed {
  uint64_t entries = 0;
  StreamId through;                 // all up to this one, unless the first entry stays
  bool has_gap = false;             // an entry stays because of ACKED
  std::vector<StreamId> scattered;  // those behind it
};

// Judges the entries of a block one by one. Returns false when no later entry can go.
bool plan_in_block(Call& call, const Stream& stream, const StreamBlock& block, const StreamTrimming& trimming,
                   const StreamId& given_to_all, Trimmed& trimmed) {
  for (Listpack::Position at = block.first(); at != Listpack::kEnd;) {
    const StreamEntry entry = block.read(at);
    at = block.next(entry);
    if (entry.deleted) continue;
    const bool is_enough = trimming.by == TrimBy::length ? stream.size() - trimmed.entries <= trimming.length_max
                                                         : entry.id >= trimming.id_min;
    if (is_enough || entry.id > given_to_all) return false;
    if (trimming.references == References::respect && is_referenced(call, stream, entry.id)) {
      trimmed.has_gap = true;
      continue;
    }
    ++trimmed.entries;
    if (trimmed.has_gap) {
      trimmed.scattered.push_back(entry.id);
    } else {
      trimmed.through = entry.id;
    }
  }
  return true;
}

// As in Redis, the first block that could not go as a whole is the last one that is looked at, also with ACKED.
Trimmed plan(Call& call, const Stream& stream, const StreamTrimming& trimming) {
  const bool respects = trimming.references == References::respect;
  StreamId given_to_all = kGreatestStreamId;
  if (respects) {
    for (const auto& group : stream.groups()) given_to_all = std::min(given_to_all, group->last_id);
  }
  Trimmed trimmed;
  const auto& blocks = stream.blocks();
  for (auto at = blocks.first(); at != blocks.end(); at = blocks.next(at)) {
    const uint64_t left = stream.size() - trimmed.entries;
    if (trimming.by == TrimBy::length && left <= trimming.length_max) break;
    const StreamBlock block = blocks[at].view();
    const uint64_t live = block.live();
    call.pace(live);
    if (trimming.entries_max != 0 && trimmed.entries + live > trimming.entries_max) break;
    const bool may_go_whole = trimming.by == TrimBy::length ? left - live >= trimming.length_max
                                                            : block.read(block.last()).id < trimming.id_min;
    if (may_go_whole && !respects) {
      trimmed.entries += live;
      trimmed.through = block.last_live_id();
      continue;
    }
    if (trimming.approximate && trimming.references == References::keep) break;
    if (!plan_in_block(call, stream, block, trimming, given_to_all, trimmed) || !may_go_whole) break;
  }
  return trimmed;
}

// The entries up to this id are pending no more. Those that were removed earlier stay pending, as in Redis.
void drop_references(Call& call, const Key& key, const Stream& stream, const StreamId& through) {
  for (const auto& group : stream.groups()) {
    call.step();
    const auto& pending = group->pending();
    const auto first = pending.at_least(stream.first_id());
    if (first == pending.end() || pending[first].id > through) continue;
    Acknowledgement done{group->name, {}};
    for (StreamReader reader(stream, pending[first].id, std::min(through, pending.back().id)); reader.next();) {
      call.step();
      if (pending.find(reader.id()) != nullptr) done.ids.push_back(reader.id());
    }
    if (!done.ids.empty()) change_stream(call, key, StreamOp::acknowledge, done);
  }
}

// In parts, since an undo log gets a copy of each block.
void remove_through(Call& call, const Key& key, const Stream& stream, const StreamId& through) {
  const auto& blocks = stream.blocks();
  size_t bytes = 0;
  for (auto at = blocks.first(); at != blocks.end() && blocks[at].id < through;) {
    const StreamBlock block = blocks[at].view();
    bytes += block.total_bytes();
    at = blocks.next(at);
    if (bytes < kBytesPerPace || block.last_live_id() >= through) continue;
    change_stream(call, key, StreamOp::trim, block.last_live_id());
    call.step(std::exchange(bytes, 0));
    at = blocks.first();
  }
  change_stream(call, key, StreamOp::trim, through);
}

}  // namespace

std::optional<References> parse_references(const Call& call, size_t arg) {
  if (call.option(arg, "keepref")) return References::keep;
  if (call.option(arg, "delref")) return References::drop;
  return call.option(arg, "acked") ? std::optional(References::respect) : std::nullopt;
}

bool is_referenced(Call& call, const Stream& stream, const StreamId& id) {
  return std::ranges::any_of(stream.groups(), [&](const auto& group) {
    call.step();
    return id > group->last_id || group->pending().find(id) != nullptr;
  });
}

bool parse_add_options(Call& call, StreamAddOptions& options) {
  TrimOptions reader(call, options.trimming);
  size_t arg = 2;
  for (; arg < call.args.size() && call.args[arg] != "*"; ++arg) {
    const auto outcome = reader.read(arg);
    if (outcome == TrimOptions::Outcome::failed) return false;
    if (outcome == TrimOptions::Outcome::taken) continue;
    if (call.option(arg, "nomkstream")) {
      options.no_stream = true;
      continue;
    }
    if (call.option(arg, "idmp") || call.option(arg, "idmpauto")) {
      return refuse(call, "ERR Chainring does not support idempotent XADD (the options IDMP and IDMPAUTO)");
    }
    const auto id = parse_new_stream_id(call.args[arg], options.seq_given);
    if (!id) return refuse(call, kInvalidStreamId);
    options.id = *id;
    options.id_given = true;
    break;
  }
  options.first_field = arg + 1;
  return reader.finish(false);
}

bool parse_trim_options(Call& call, StreamTrimming& trimming) {
  TrimOptions reader(call, trimming);
  for (size_t arg = 2; arg < call.args.size(); ++arg) {
    const auto outcome = reader.read(arg);
    if (outcome == TrimOptions::Outcome::failed) return false;
    if (outcome == TrimOptions::Outcome::taken) continue;
    return refuse(call, protocol::errors::kSyntax);
  }
  return reader.finish(true);
}

// Whole blocks go by one short op. DELREF and ACKED may name every entry.
void expect_trimming(Call& call, const Stream& stream, const StreamTrimming& trimming) {
  if (trimming.by == TrimBy::nothing || trimming.references == References::keep) return;
  call.expect_change(stream.size() + stream.pending(), 0);
}

uint64_t trim_stream(Call& call, const Key& key, const Stream& stream, const StreamTrimming& trimming) {
  if (trimming.by == TrimBy::nothing) return 0;
  const Trimmed trimmed = plan(call, stream, trimming);
  if (trimmed.entries > trimmed.scattered.size()) {
    if (trimming.references == References::drop) drop_references(call, key, stream, trimmed.through);
    remove_through(call, key, stream, trimmed.through);
  }
  if (!trimmed.scattered.empty()) change_stream(call, key, StreamOp::erase, trimmed.scattered);
  return trimmed.entries;
}

}  // namespace chainring::engine
