#include "session/client/handshakes.h"

#include <algorithm>

#include "base/text.h"
#include "peer/handshake.h"
#include "peer/operator_handshake.h"
#include "session/client/connections.h"

namespace chainring::session {

bool Handshakes::take(Client& client, std::span<const std::string_view> args, uint16_t own_port) {
  const bool is_second = client.peer_words != nullptr;
  if (!is_second) peer_args_.assign(args.begin(), args.end());
  if (peer::is_operator_request(is_second ? *client.peer_words : peer_args_)) {
    is_second ? accept_operator(client, args) : challenge_operator(client, peer_args_, own_port);
    return false;
  }
  peer_args_ = is_second ? std::move(*client.peer_words) : std::vector<std::string>();
  if (is_second || !peer::parse_peer_request(args).ok()) {
    peer_args_.insert(peer_args_.end(), args.begin() + (is_second ? 1 : 0), args.end());
    --connections_.counters().connections;
    return true;
  }
  const std::string nonce = peer::draw_nonce(peer::PeerSecrets(env_.settings), random_);
  client.peer_words = std::make_unique<std::vector<std::string>>(args.begin(), args.end());
  client.peer_words->push_back(nonce);
  limits_.withdraw(client);
  connections_.answer(client, peer::peer_challenge(nonce));
  return false;
}

void Handshakes::challenge_operator(Client& client, std::span<const std::string> request, uint16_t own_port) {
  const uint16_t listener = env_.transport.accepted_at(client.conn);
  const Address bound{std::string(env_.settings.text(Setting::bind)), listener != 0 ? listener : own_port};
  const std::string nonce = peer::draw_nonce(peer::PeerSecrets(env_.settings), random_);
  const Result<std::string> answer =
      peer::challenge_operator(request, env_.transport.origin(client.conn), bound, nonce);
  if (!answer.ok()) return refuse(client, answer.status().message());
  client.peer_words = std::make_unique<std::vector<std::string>>(request.begin(), request.end());
  client.peer_words->push_back(nonce);
  connections_.answer(client, *answer);
}

void Handshakes::accept_operator(Client& client, std::span<const std::string_view> request) {
  const Result<std::string> answer =
      peer::accept_operator(peer::PeerSecrets(env_.settings), *client.peer_words, request);
  client.peer_words.reset();
  if (!answer.ok()) {
    logins_.note_failure(client);
    env_.log.stranger_warning(
        concat("refused an operator at ", env_.transport.peer_name(client.conn), ": wrong peer secret"));
    return refuse(client, answer.status().message());
  }
  if (!client.state.admitted && operators_beyond_maxclients(client.id) >= kOperatorsBeyondMaxclientsMax) {
    return refuse(client, "ERR max number of clients reached");
  }
  logins_.log_in_built_in(client);
  connections_.answer(client, *answer);
}

void Handshakes::refuse(Client& client, std::string_view error) {
  connections_.close_after_replies(client);
  connections_.answer_error(client, error);
}

// Those that have logged in as another user since count too. All other clients beyond the limit are being closed.
ptrdiff_t Handshakes::operators_beyond_maxclients(ClientId but) const {
  return std::count_if(connections_.by_id().begin(), connections_.by_id().end(), [but](const auto& entry) {
    const Client& other = *entry.second;
    return !other.state.admitted && other.state.asked && other.peer_words == nullptr && other.login.authenticated &&
           !other.state.closing && other.id != but;
  });
}

}  // namespace chainring::session
