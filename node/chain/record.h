// A chain's records as members handle them: the head's fields decoded, the rest as the bytes that came.
//
// Thread-safety: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/short_bytes.h"
#include "protocol/wire/chain_messages.h"

namespace chainring::node {

// Longer ops are not copied. The queue of their slot and the link share the memory in which they were made or have
// arrived, and they end their batch. This is as much as the successor takes in one turn.
inline constexpr size_t kCopiedOpsBytesMax = size_t{32} << 10;

// A long reply is the end of a record's field for ops, so that no member has to copy it [replies-kept]. The last
// EarlierAnswer then has this number, and its reply is the encoded length.
inline constexpr uint64_t kReplyAfterOps = UINT64_MAX;

// What follows the RecordHead. Lifetime of the views: that of the bytes.
struct RecordBody {
  std::string_view bytes;       // all of it
  std::string_view key_hashes;  // for_each_hash() reads them; empty: the whole slot
  std::vector<protocol::EarlierAnswer> earlier;
  std::string_view reply;
  std::string_view ops;
  std::string_view long_reply;  // instead of `reply`; it is not written to the append-only log
};

// The bytes of a body, in two parts that may lie apart. Lifetime: that of the bytes.
struct BodyParts {
  std::string_view front;
  std::string_view long_ops = {};  // the ops or their end; empty unless that is longer than kCopiedOpsBytesMax

  // REQUIRES: `body.bytes` are all of it.
  [[nodiscard]] static BodyParts of(const RecordBody& body) {
    const size_t end_bytes = body.ops.size() + body.long_reply.size();
    if (end_bytes <= kCopiedOpsBytesMax) return {body.bytes};
    const size_t front_bytes = body.bytes.size() - end_bytes;
    return {body.bytes.substr(0, front_bytes), body.bytes.substr(front_bytes)};
  }
  [[nodiscard]] size_t size() const { return front.size() + long_ops.size(); }
};

// Reads what stands before the ops of the body at the front of `reader`. Returns false when that is malformed.
[[nodiscard]] inline bool read_front(ByteReader& reader, RecordBody& body) {
  // Most records have one key and no earlier answer.
  constexpr size_t kUsualBytes = 1 + sizeof(uint64_t) + 1;
  if (const std::string_view rest = reader.rest();
      rest.size() > kUsualBytes && rest[0] == 1 && rest[kUsualBytes - 1] == 0) [[likely]] {
    body.key_hashes = reader.raw(kUsualBytes).substr(1, sizeof(uint64_t));
    body.earlier.clear();
    reader(body.reply);
    return !reader.failed();
  }
  const uint64_t hashes = reader.varint();
  if (hashes > reader.rest().size()) return false;
  body.key_hashes = reader.raw(hashes * sizeof(uint64_t));
  reader(body.earlier, body.reply);
  return !reader.failed();
}

[[nodiscard, gnu::noinline]] inline bool take_long_reply(RecordBody& body) {
  if (body.earlier.back().number != kReplyAfterOps) return true;
  const std::optional<uint64_t> bytes = decode<uint64_t>(body.earlier.back().reply);
  if (!bytes || *bytes > body.ops.size()) return false;
  body.earlier.pop_back();
  body.long_reply = body.ops.substr(body.ops.size() - *bytes);
  body.ops.remove_suffix(*bytes);
  return true;
}

// Reads the whole body. Returns false when it is malformed.
[[nodiscard]] inline bool read_body(ByteReader& reader, RecordBody& body) {
  const std::string_view from = reader.rest();
  if (!read_front(reader, body)) return false;
  reader(body.ops);
  body.bytes = from.substr(0, from.size() - reader.rest().size());
  body.long_reply = {};
  return !reader.failed() && (body.earlier.empty() || take_long_reply(body));
}

// The same for a whole record.
[[nodiscard, gnu::flatten]] inline bool read_record(ByteReader& reader, protocol::RecordHead& head, RecordBody& body) {
  reader(head);
  if (!read_body(reader, body) || head.slot >= kSlotCount || head.sequence == 0) return false;
  return (head.sender == 0) == (head.number == 0);
}

// Appends a body of these keys, and of the answers and ops in `body`, but leaves out the bytes of long ops. Then
// `body.key_hashes` and the result's front are views of `out`. If there is a `value`, it is the end of the ops, and
// only it is left out.
[[gnu::flatten]] inline BodyParts write_front(std::string& out, std::span<const uint64_t> key_hashes, RecordBody& body,
                                              std::string_view value = {}) {
  const size_t from = out.size();
  ByteWriter writer(out);
  size_t hashes_at = 1;
  if (constexpr size_t kShortReply = 24;
      key_hashes.size() == 1 && body.earlier.empty() && body.reply.size() <= kShortReply) {
    ShortBytes<2 * kShortReply> front;
    front.varint(1);
    front.fixed(key_hashes[0]);
    front.varint(0);
    front.text(body.reply);
    front.varint(body.ops.size() + value.size());
    out.append(front.bytes());
  } else {
    writer.varint(key_hashes.size());
    hashes_at = out.size() - from;
    for (const uint64_t hash : key_hashes) writer(hash);
    writer(body.earlier, body.reply);
    writer.varint(body.ops.size() + value.size());
  }
  const bool is_long = value.empty() && body.ops.size() > kCopiedOpsBytesMax;
  if (!is_long) out.append(body.ops);
  const std::string_view written = std::string_view(out).substr(from);
  body.key_hashes = written.substr(hashes_at, key_hashes.size_bytes());
  return {written, is_long ? body.ops : value};
}

// Appends the whole body; then `body` has its bytes.
inline void write_body(std::string& out, std::span<const uint64_t> key_hashes, RecordBody& body) {
  const size_t from = out.size();
  const BodyParts parts = write_front(out, key_hashes, body, body.long_reply);
  const auto hashes_at = static_cast<size_t>(body.key_hashes.data() - parts.front.data());
  out.append(parts.long_ops);
  body.bytes = std::string_view(out).substr(from);
  body.key_hashes = body.bytes.substr(hashes_at, key_hashes.size_bytes());
}

template <class Visit>
void for_each_hash(std::string_view key_hashes, Visit&& visit) {
  for (ByteReader reader(key_hashes); !reader.rest().empty();) {
    uint64_t hash = 0;
    reader(hash);
    visit(hash);
  }
}

// A record that is kept for a learner.
struct StoredRecord {
  protocol::RecordHead head;
  std::string body;
  [[nodiscard]] size_t bytes() const { return body.size() + sizeof(StoredRecord); }
};

}  // namespace chainring::node
