// Blocking commands: the session lets their clients wait (session/client/blocked_clients.h).

#include <utility>

#include "base/check.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "session/session.h"

namespace chainring::session {
namespace {

// Of requests that a client sends while it waits. Beyond it, they stay in its socket.
constexpr size_t kInputWhileBlockedMax = 64 * 1024;
constexpr std::string_view kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

}  // namespace

void Session::block(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
                    const protocol::BlockingCall& call) {
  Awaited awaited;
  awaited.position = open_position(client);
  awaited.what = Awaited::For::blocking;
  blocked_.begin(client.id, command, args, call, backend_.must_poll(command, args), now_.mono);
  wait_for_reply(client, std::move(awaited));
  try_blocked(client);
}

void Session::try_blocked(Client& client) {
  const BlockedClients::Request request = blocked_.next_request(client.id);
  std::string bytes;
  protocol::append_request(bytes, request.args);
  const Ticket ticket{client.id, client.awaited->position};
  client.arrivals.restart(ticket.position, now_.mono);  // durations are those of tries
  current_ = &client;
  backend_.request({ticket, request.command, request.args, bytes, client.db, client.resp, now_.mono,
                    client.replies.is_first(ticket.position), &client.written, request.blocks});
  current_ = nullptr;
}

// Comes in the midst of the Backend's work, so the next try is later in the turn.
void Session::on_blocked_reply(Client& client, std::string_view reply) {
  switch (blocked_.on_reply(client.id, reply, now_.mono)) {
    case BlockedClients::Next::try_again:
      return trying_.push_back(client.id);
    case BlockedClients::Next::wait:
      return watch_for_end(client);
    case BlockedClients::Next::answer:
      break;
  }
  const std::string ended = blocked_.take_answer(client.id);
  if (!ended.empty()) gave_up_waiting_.push_back(client.id);
  answer_blocked(client, ended.empty() ? reply : std::string_view(ended));
}

// The client's connection is read, so that its end is seen: elements must not be taken for a client that is gone.
void Session::watch_for_end(Client& client) {
  if (client.ended) return kill(client);
  client.watched_for_end = true;
  transport_.set_reading(client.conn, transport_.input(client.conn).size() < kInputWhileBlockedMax);
}

void Session::answer_blocked(Client& client, std::string_view reply) {
  const uint64_t position = take_awaited(client).position;
  if (std::exchange(client.watched_for_end, false)) transport_.set_reading(client.conn, false);
  complete(client, position, reply);
}

void Session::end_blocking(Client& client, std::string answer) {
  if (!blocked_.end(client.id, std::move(answer))) return;
  const std::string reply = blocked_.take_answer(client.id);
  client.arrivals.restart(client.awaited->position, now_.mono);  // waiting is no work
  backend_.stop_waiting(client.id);
  answer_blocked(client, reply);
}

bool Session::try_again(ClientId client) {
  if (!blocked_.has(client)) return false;
  if (blocked_.wake(client)) trying_.push_back(client);
  return true;
}

bool Session::unblock(ClientId id, bool with_error) {
  Client* const client = find(id);
  if (client == nullptr || client->dead || !blocked_.has(id)) return false;
  std::string answer;
  protocol::ReplyWriter reply(answer, client->resp);
  with_error ? reply.error(kUnblocked) : reply.null_array();
  end_blocking(*client, std::move(answer));
  return true;
}

void Session::continue_blocked() {
  if (winding_up_) {  // for all that wait the time is up
    for (const Client* client : clients()) static_cast<void>(unblock(client->id, false));
  }
  for (const ClientId id : std::exchange(gave_up_waiting_, {})) backend_.stop_waiting(id);
  const BlockedClients::Due due = blocked_.take_due(now_.mono);
  for (const ClientId id : due.over) static_cast<void>(unblock(id, false));
  for (const ClientId id : due.again) static_cast<void>(try_again(id));
  for (const ClientId id : std::exchange(trying_, {})) {
    Client* const client = find(id);
    // It may have been named twice, or have been answered meanwhile.
    if (client == nullptr || client->dead || !blocked_.wake(id)) continue;
    try_blocked(*client);
  }
}

}  // namespace chainring::session
