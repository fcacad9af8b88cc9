#include "transfer/pipeline.h"

#include "base/text.h"
#include "base/utf8.h"
#include "protocol/error_kind.h"
#include "transfer/router_client.h"

namespace chainring::transfer {

void Pipeline::add(std::span<const std::string_view> request) {
  if (!status_.ok()) return;
  const size_t before = out_.size();
  protocol::append_request(out_, request);
  unanswered_.push_back({out_.size() - before, std::string(request.front())});
  unanswered_bytes_ += unanswered_.back().bytes;
  if (++gathered_ == kBatchRequests || out_.size() >= kBatchBytes) {
    exchange_until(kRequestsMax - kBatchRequests, kBytesMax - kBatchBytes);
  }
}

void Pipeline::exchange_until(size_t requests, size_t bytes) {
  std::string_view unsent = out_;
  while (status_.ok() && (!unsent.empty() || unanswered_.size() > requests || unanswered_bytes_ > bytes)) {
    const Result<bool> moved = client_.exchange(unsent, in_, kRouterSilenceMax);
    status_ = moved.status();
    if (!moved) break;
    if (*moved) {
      status_ = take_replies();
    } else {
      status_ = peer_ == Peer::router ? router_is_silent() : Status(ErrorCode::outcome_unknown, "it does not respond");
    }
  }
  out_.clear();
  gathered_ = 0;
}

Status Pipeline::take_replies() {
  using State = protocol::ReplyExtent::State;
  std::string_view rest = in_;
  for (auto reply = scanner_.scan(rest); reply.state != State::need_more; reply = scanner_.scan(rest)) {
    if (reply.state == State::error || unanswered_.empty())
      return {ErrorCode::corrupt, peer_ == Peer::router ? "the router sent an invalid reply"
                                                        : "it sent an invalid reply, or a value of more than 1 GiB"};
    if (Status taken = on_reply_(rest.substr(0, reply.size)); !taken.ok()) {
      if (peer_ != Peer::router) return taken;
      if (protocol::error_kind(rest) != ErrorKind::no_permission) return taken;
      return {taken.code(),
              concat(taken.message(), "\nthe user may not send this ", printable(to_upper(unanswered_.front().command)),
                     "; give it that right, or use another --user")};
    }
    unanswered_bytes_ -= unanswered_.front().bytes;
    unanswered_.pop_front();
    rest.remove_prefix(reply.size);
    scanner_.reset();
  }
  in_.erase(0, in_.size() - rest.size());
  return {};
}

}  // namespace chainring::transfer
