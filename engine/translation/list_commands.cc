// The ops of lists have only indexes, so a script has to find out whether they mean the end of the list. In the middle,
// Redis inserts and removes only by value. So the scripts write a marker there that no element nearby equals.
//
// The text of a script is sent and hashed for each RPUSH and RPOP, which is why it is so terse.
#include "engine/list/list.h"
#include "engine/list/list_ops.h"
#include "engine/translation/key_commands.h"

namespace chainring::engine {
namespace {

// ARGV: the index, and the elements.
constexpr std::string_view kListInsertScript =
    "local c,k,i=redis.call,KEYS[1],ARGV[1]+0 "
    "if c('LLEN',k)==i then c('RPUSH',k,unpack(ARGV,2)) return end "
    "local m='' repeat m=redis.sha1hex(m) until not c('LPOS',k,m,'MAXLEN',i) "
    "ARGV[#ARGV+1]=c('LINDEX',k,i) c('LSET',k,i,m) "
    "for j=#ARGV,3,-1 do c('LINSERT',k,'AFTER',m,ARGV[j]) end "
    "c('LSET',k,i,ARGV[2])";

// ARGV: the first index and the end of each range, ascending. It searches from the nearer end of the list.
constexpr std::string_view kListRemoveScript =
    "local c,k,a,n=redis.call,KEYS[1],ARGV,#ARGV "
    "local l=c('LLEN',k) "
    "if a[n]+0==l then l=a[n-1]+0 c('LTRIM',k,0,l-1) n=n-2 end "
    "if n==0 then return end "
    "local d,w,m,s=1,a[n]+0,'',0 "
    "if l-a[1]<w then d,w=-1,l-a[1] end "
    "repeat m=redis.sha1hex(m) until not c('LPOS',k,m,'RANK',d,'MAXLEN',w) "
    "for j=1,n,2 do for i=a[j]+0,a[j+1]-1 do c('LSET',k,i,m) s=s+1 end end "
    "c('LREM',k,d*s,m)";

Status translate_list_insert(std::string_view payload, KeyCommands& to) {
  ByteReader reader(payload);
  uint64_t index = reader.varint();
  std::vector<std::string_view> elements = remaining_texts(reader);
  if (reader.failed()) return malformed_op();
  if (index == 0) {
    std::ranges::reverse(elements);
    to.send_batches("LPUSH", elements);
    return {};
  }
  in_batches(elements, [&](CommandWords batch) {
    to.run(kListInsertScript, {concat(index)}, batch);
    index += batch.size();
  });
  return {};
}

Status translate_list_remove(std::string_view payload, KeyCommands& to) {
  ListRanges ranges(payload);
  OwnedWords bounds;
  uint64_t end = 0;  // of the last range in `bounds`
  for (ListRanges::Range range; ranges.next(range);) {
    if (range.index == 0) {
      to.send({"LTRIM", to.key, concat(range.count), "-1"});
      continue;
    }
    bounds.add(concat(end + range.gap));
    end += range.gap + range.count;
    bounds.add(concat(end));
  }
  if (ranges.failed()) return malformed_op();
  if (!bounds.empty()) to.run(kListRemoveScript, {}, bounds.views());
  return {};
}

}  // namespace

Status translate_list_op(const Op& op, KeyCommands& to) {
  if (op.code == kListInsert) return translate_list_insert(op.payload, to);
  if (op.code == kListRemove) return translate_list_remove(op.payload, to);
  if (op.code != kListAssign) return untranslatable_op();
  ByteReader reader(op.payload);
  const uint64_t index = reader.varint();
  if (reader.failed()) return malformed_op();
  to.send({"LSET", to.key, concat(index), reader.rest()});
  return {};
}

void send_list(const Value& list, KeyCommands& to) {
  OwnedWords elements;
  IntegerText scratch;
  for (ListReader reader(list, 0); !reader.at_end(); reader.next()) elements.add(reader.get().as_text(scratch));
  to.send_batches("RPUSH", elements.views());
}

}  // namespace chainring::engine
