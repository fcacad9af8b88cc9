#include "tests/sim/greedy/crowd.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr Micros kCrowdTick = 10 * kMicrosPerMilli;
constexpr size_t kShownReplyBytesMax = 120;

}  // namespace

void Crowd::turn(Now now, std::span<const NetEvent> events) {
  now_ = now.mono;
  for (const NetEvent& event : events) {
    const size_t client = client_of_.at(event.conn);
    Member& member = members_[client];
    if (event.kind == NetEvent::Kind::closed) {
      complain("was disconnected");
      hang_up(member);
      continue;
    }
    member.is_up = true;
    read(member);
    write(client);
  }
  if (now_ < tick_at_) return;
  tick_at_ = now_ + kCrowdTick;
  for (size_t client = 0; client < members_.size(); ++client) tick(client);
}

void Crowd::tick(size_t client) {
  Member& member = members_[client];
  const Micros waited = member.awaited.empty() ? 0 : now_ - member.awaited.front().since;
  longest_wait_ = std::max(longest_wait_, waited);
  if (plan_.timeout != 0 && waited > plan_.timeout) hang_up(member);
  if (member.conn == kNoConn) {
    member.conn = transport_.connect({"127.0.0.1", plan_.port});
    client_of_[member.conn] = client;
  }
  if (now_ >= member.read_at) {
    member.read_at = kNever;
    transport_.set_reading(member.conn, true);
  }
  write(client);
}

void Crowd::read(Member& member) {
  const size_t arrived = transport_.input(member.conn).size() - member.seen_bytes;
  if (arrived == 0) return;
  if (plan_.read_bytes_per_ms != 0) {
    member.read_at = now_ + static_cast<Micros>(arrived / plan_.read_bytes_per_ms) * kMicrosPerMilli;
    transport_.set_reading(member.conn, false);
  }
  for (;;) {
    const std::string_view input = transport_.input(member.conn);
    member.seen_bytes = input.size();
    const protocol::ReplyExtent extent = member.scanner.scan(input);
    if (extent.state != protocol::ReplyExtent::State::ready) return;
    member.scanner.reset();
    if (member.awaited.empty()) return complain("got a reply to no request");
    const std::string_view reply = input.substr(0, extent.size);
    if (std::hash<std::string_view>()(reply) != member.awaited.front().reply_hash) {
      complain(concat("got this for its call ", member.calls - member.awaited.size(), ": ",
                      reply.substr(0, std::min(kShownReplyBytesMax, reply.size() - 2))));
    }
    member.awaited.pop_front();
    member.call_at = now_ + plan_.pause;
    ++answered_;
    transport_.consume(member.conn, extent.size);
  }
}

void Crowd::write(size_t client) {
  Member& member = members_[client];
  if (!member.is_up || now_ < member.call_at) return;
  while (member.calls < plan_.calls && transport_.unsent(member.conn) <= kOutputLowWater &&
         member.awaited.size() < (member.calls <= plan_.single_calls ? 1 : plan_.depth)) {
    std::string* const out = transport_.output(member.conn);
    if (out == nullptr) return;
    const Exchange next = plan_.exchange(client, member.calls++);
    protocol::append_request(*out, std::vector<std::string_view>(next.command.begin(), next.command.end()));
    member.awaited.push_back({now_, std::hash<std::string_view>()(next.reply)});
  }
}

void Crowd::hang_up(Member& member) {
  transport_.close(member.conn);
  client_of_.erase(member.conn);
  abandoned_ += member.awaited.size();
  member.calls = std::exchange(member, {}).calls;
}

void Crowd::complain(std::string_view what) {
  if (complaint_.empty()) complaint_ = concat("a client (", plan_.name, ") ", what);
}

}  // namespace chainring::sim
