// What the handlers of stream commands share: finding streams and groups, reading ids, writing entries.
//
// Thread-safety: none. Lifetime: one execution.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/call.h"
#include "engine/stream/changes.h"
#include "engine/stream/stream.h"

namespace chainring::engine {

inline constexpr std::string_view kInvalidStreamId = "ERR Invalid stream ID specified as stream command argument";

// The key's stream. nullptr when there is none; then `ok` tells whether that is all, or WRONGTYPE was written.
// Lifetime: until the key is removed or replaced; changes of its elements leave it good.
struct FoundStream {
  Stream* stream = nullptr;
  bool ok = true;
};
[[nodiscard]] FoundStream find_stream(Call& call, const Key& key);
[[nodiscard]] FoundStream find_stream_to_read(Call& call, const Key& key);

// "NOGROUP No such key ... or consumer group ...", of arguments 1 and 2.
void no_such_group(Call& call);
// A subcommand whose arguments do not fit.
void wrong_subcommand(Call& call);

// Argument `arg` as an id; writes the error and returns false when it is none.
[[nodiscard]] bool parse_id(Call& call, size_t arg, StreamId& id, uint64_t missing_seq = 0);
// The arguments `from` and `to` as the ends of a range: "-", "+", an id, or "(" and an id that is left out.
[[nodiscard]] bool parse_range(Call& call, size_t from_arg, size_t to_arg, StreamId& from, StreamId& to);
[[nodiscard]] bool parse_range_start(Call& call, size_t arg, StreamId& from);
struct IdArguments {
  size_t first = 0;
  size_t count = 0;
};
[[nodiscard]] bool parse_ids(Call& call, const IdArguments& arguments, std::vector<StreamId>& ids);
// All arguments from `first` on.
[[nodiscard]] bool parse_ids(Call& call, size_t first, std::vector<StreamId>& ids);

// Runs an op of the key's stream with this payload.
template <class Payload>
void change_stream(Call& call, const Key& key, StreamOp op, const Payload& payload) {
  call.change(key, stream_op(op), encode(payload));
}

// Makes the consumer when it is missing, and notes that it has asked, or also got something.
void note_consumer(Call& call, const Key& key, const StreamGroup& group, std::string_view consumer, bool got_something);

inline void reply_id(protocol::ReplyWriter& reply, const StreamId& id) { reply.bulk(StreamIdText(id).view()); }
// The entry at which the reader is: its id and its fields. The caller writes `more` items behind them.
void reply_entry(Call& call, StreamReader& reader, size_t more = 0);
// The same for one id. Returns false, and writes nothing, when there is no such entry.
bool reply_entry(Call& call, const Stream& stream, const StreamId& id);

// An array whose length is known at its end.
class OpenArray {
 public:
  explicit OpenArray(protocol::ReplyWriter& reply) : reply_(reply), from_(reply.out().size()) {}
  void close(uint64_t count);
  void close_map(uint64_t pairs);

 private:
  protocol::ReplyWriter& reply_;
  size_t from_;
};

}  // namespace chainring::engine
