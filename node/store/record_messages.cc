#include "node/store/record_messages.h"

namespace chainring::node {

void RecordMessages::add(protocol::SlotMessage message) {
  if (carrier_ == nullptr) return;
  if (message.addressees.empty()) message.addressees = carrier_->addressees(message.head.kind, message.channel);
  if (message.addressees.empty()) return;
  if (message.op != 0) message.channel = message.text = {};
  const size_t bytes = kept_.size() + message.channel.size() + message.text.size();
  if (!left_out_.empty() || bytes > protocol::kRecordMessagesBytesMax) {
    for (const protocol::Addressee& to : message.addressees) left_out_[to.process] = to;
    return;
  }
  message.head.id = next_;
  ++next_.index;
  ByteWriter{kept_}(message);
}

void RecordMessages::add_ops(std::string_view ops, std::string_view unstaged) {
  uint32_t number = 0;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    ++number;
    const engine::OpCode code = engine::effective_code(op);
    if (!engine::is_message(code)) return;
    protocol::SlotMessage message{{}, op.key, op.code == engine::OpCode::staged ? unstaged : op.payload, number};
    if (code == engine::OpCode::publish_sharded) message.head.kind = protocol::ChannelKind::shard;
    add(std::move(message));
  });
}

std::string RecordMessages::take_kept() {
  protocol::SlotMessage mark{{next_, protocol::MessageContent::lost}};
  for (const auto& [process, to] : left_out_) mark.addressees.push_back(to);
  if (!left_out_.empty()) ByteWriter{kept_}(mark);
  return std::move(kept_);
}

}  // namespace chainring::node
