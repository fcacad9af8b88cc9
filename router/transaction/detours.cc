#include "router/transaction/detours.h"

#include "session/client/connections.h"

namespace chainring::router {

bool Detours::has_earlier(session::Ticket ticket) const {
  const auto line = lines_.find(ticket.client);
  return line != lines_.end() && line->second.first < ticket.position &&
         first_unanswered(ticket.client) < ticket.position;
}

void Detours::add(const Dispatcher::Submission& request) {
  const auto [client, position] = request.to.ticket;
  if (!lines_.contains(client)) clients_.hold(client, session::HoldReason::placement);
  Line& line = lines_[client];
  line.first = std::min(line.first, position);
  line.last = std::max(line.last, position);
  Waiting& added = line.waiting.emplace(position, Waiting{request, SharedBytes(request.bytes), nullptr})->second;
  added.request.bytes = added.bytes;
  added.request.key = {};
  if (request.user == nullptr) return;
  added.user = *request.user;
  added.request.user = &added.user;
}

uint64_t Detours::first_unanswered(session::ClientId client) const {
  const session::Client* const alive = clients_.connections().find_alive(client);
  return alive == nullptr ? UINT64_MAX : alive->replies.head();
}

void Detours::send(const std::function<void(Dispatcher::Submission)>& submit) {
  for (auto next = lines_.begin(); next != lines_.end();) {
    const auto at = next++;
    auto& [client, line] = *at;
    while (!line.waiting.empty() && line.waiting.begin()->first <= first_unanswered(client)) {
      const auto due = line.waiting.extract(line.waiting.begin());
      submit(due.mapped().request);
    }
    if (first_unanswered(client) <= line.last) continue;
    clients_.release(client, session::HoldReason::placement);
    lines_.erase(at);
  }
}

}  // namespace chainring::router
