#include "tests/sim/clients/memory_client.h"

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr std::string_view kUsed = "used_memory:";

}  // namespace

void MemoryClient::call() {
  if (!notebook_.memory_is_short) next_ = Step::give_back;
  if (next_ == Step::ask) return send({"INFO", "memory"});
  // Most of the memory is not for keys. With a little less than is used, some have to go. With much less all have to,
  // and writes are refused.
  const uint64_t left = next_ == Step::take ? used_ * (85 + random_.below(15)) / 100 : 0;
  send({"CONFIG", "SET", "maxmemory", concat(left)});
}

void MemoryClient::take_reply(const protocol::ReplyValue& reply) {
  if (next_ != Step::ask) {
    next_ = next_ == Step::take ? Step::give_back : Step::ask;
    return;
  }
  const size_t at = reply.text.find(kUsed);
  if (at == std::string::npos) return;
  const size_t from = at + kUsed.size();
  used_ = parse_uint(std::string_view(reply.text).substr(from, reply.text.find('\r', from) - from)).value_or(0);
  if (used_ != 0) next_ = Step::take;
}

}  // namespace chainring::sim
