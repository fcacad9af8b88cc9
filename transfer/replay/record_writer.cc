#include "transfer/replay/record_writer.h"

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::transfer {

Result<std::vector<protocol::ReplyValue>> ask_for_locks(client::RedisClient& router, const Requests& requests) {
  std::vector<protocol::ReplyValue> replies;
  Pipeline pipeline(router, [&](std::string_view reply) -> Status {
    protocol::ReplyValue& value = replies.emplace_back();
    const bool parsed = protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready;
    if (parsed && value.kind != protocol::ReplyValue::Kind::error) return {};
    return {ErrorCode::unavailable, concat("cannot copy the locks: ", printable(value.text))};
  });
  for (const std::vector<std::string>& words : requests)
    pipeline.add(std::vector<std::string_view>(words.begin(), words.end()));
  if (!pipeline.drain().ok()) return pipeline.status();
  return replies;
}

Status read_dumped(std::string_view payload, Millis deadline, engine::RdbRecord& record) {
  record.kind = engine::RdbRecord::Kind::key;
  record.deadline = deadline;
  record.payload = payload;
  if (engine::verify_payload(record.payload).ok() &&
      engine::read_payload(record.payload, engine::kStringBytesMax, record.value) == engine::RdbFault::none) {
    return {};
  }
  return {ErrorCode::corrupt, concat("the router sent an invalid value for ", quoted_name(record.key))};
}

}  // namespace chainring::transfer
