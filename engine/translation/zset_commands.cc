#include <cmath>

#include "engine/translation/key_commands.h"
#include "engine/zset/zset.h"
#include "protocol/reply.h"

namespace chainring::engine {
namespace {

// ARGV: the first and the last member. A head names only members that are there.
constexpr std::string_view kZsetRemoveRangeScript =
    "local c,k=redis.call,KEYS[1] c('ZREMRANGEBYRANK',k,c('ZRANK',k,ARGV[1]),c('ZRANK',k,ARGV[2]))";

// The score has the fewest digits that are read as the same double.
void add_scored_member(OwnedWords& words, double score, std::string_view member) {
  std::string text;
  protocol::append_number(text, score);
  words.add(text);
  words.add(member);
}

Status translate_zset_set(ByteReader& reader, KeyCommands& to) {
  OwnedWords words;
  while (!reader.rest().empty()) {
    uint64_t bits = 0;
    std::string_view member;
    reader(bits, member);
    if (reader.failed() || std::isnan(std::bit_cast<double>(bits))) return malformed_op();
    add_scored_member(words, std::bit_cast<double>(bits), member);
  }
  to.send_batches("ZADD", words.views());
  return {};
}

}  // namespace

Status translate_zset_op(const Op& op, KeyCommands& to) {
  ByteReader reader(op.payload);
  if (op.code == kZsetSet) return translate_zset_set(reader, to);
  if (op.code == kZsetRemove) {
    const std::vector<std::string_view> members = remaining_texts(reader);
    if (reader.failed()) return malformed_op();
    to.send_batches("ZREM", members);
    return {};
  }
  if (op.code != kZsetRemoveRange) return untranslatable_op();
  uint64_t score = 0;
  std::string_view first;
  std::string_view last;
  reader(score, first, score, last);
  if (reader.failed()) return malformed_op();
  to.run(kZsetRemoveRangeScript, {first, last});
  return {};
}

void send_zset(const Value& zset, KeyCommands& to) {
  OwnedWords words;
  Zset(zset).visit_all([&](std::string_view member, double score) { add_scored_member(words, score, member); });
  to.send_batches("ZADD", words.views());
}

}  // namespace chainring::engine
