// What the Clients do with a connection whose first request is PEER: that of a peer, or that of an operator.

#include <algorithm>

#include "peer/handshake.h"
#include "peer/operator_handshake.h"
#include "session/client/connections.h"
#include "session/client/limits.h"
#include "session/client/logins.h"
#include "session/clients.h"

namespace chainring::session {
namespace {

// Operators get in beyond maxclients, but they leave most of the spare places to peers.
constexpr ptrdiff_t kOperatorsBeyondMaxclientsMax = 32;

// The two steps by which a client becomes the built-in user [built-in-user]. It stays a client.
struct OperatorLogin {
  // `own_port` counts if the transport does not know the port of the listener.
  void begin(std::span<const std::string> request, uint16_t own_port, Random& random) const {
    const uint16_t listener = env.transport.accepted_at(client.conn);
    const Address bound{std::string(env.settings.text(Setting::bind)), listener != 0 ? listener : own_port};
    const std::string nonce = peer::draw_nonce(peer::PeerSecrets(env.settings), random);
    const Result<std::string> answer =
        peer::challenge_operator(request, env.transport.origin(client.conn), bound, nonce);
    if (!answer.ok()) return refuse(answer.status().message());
    client.peer_words = std::make_unique<std::vector<std::string>>(request.begin(), request.end());
    client.peer_words->push_back(nonce);
    connections.answer(client, *answer);
  }

  void finish(std::span<const std::string_view> request) const {
    const Result<std::string> answer =
        peer::accept_operator(peer::PeerSecrets(env.settings), *client.peer_words, request);
    client.peer_words.reset();
    if (!answer.ok()) {
      logins.note_failure(client);
      env.log.stranger_warning(
          concat("refused an operator at ", env.transport.peer_name(client.conn), ": wrong peer secret"));
      return refuse(answer.status().message());
    }
    if (!client.state.admitted && operators_beyond_maxclients() >= kOperatorsBeyondMaxclientsMax) {
      return refuse("ERR max number of clients reached");
    }
    logins.log_in_built_in(client);
    connections.answer(client, *answer);
  }

  void refuse(std::string_view error) const {
    connections.close_after_replies(client);
    connections.answer_error(client, error);
  }

  // Those that have logged in as another user since count too. All other clients beyond the limit are being closed.
  [[nodiscard]] ptrdiff_t operators_beyond_maxclients() const {
    return std::count_if(connections.by_id().begin(), connections.by_id().end(), [this](const auto& entry) {
      const Client& other = *entry.second;
      return !other.state.admitted && other.state.asked && other.peer_words == nullptr && other.login.authenticated &&
             !other.state.closing && other.id != client.id;
    });
  }

  const Environment& env;
  Connections& connections;
  Logins& logins;
  Client& client;
};

}  // namespace

// Answers the first request of a peer by a nonce. The peer's second request has to prove that it knows the secret.
// Until then it is a client beyond maxclients, which has a second to finish.
[[gnu::noinline]] Clients::Verdict Clients::shake_hands(Client& client, std::span<const std::string_view> args) {
  const bool is_second = client.peer_words != nullptr;
  if (!is_second) peer_args_.assign(args.begin(), args.end());
  if (peer::is_operator_request(is_second ? *client.peer_words : peer_args_)) {
    const OperatorLogin login{env_, *connections_, *logins_, client};
    is_second ? login.finish(args) : login.begin(peer_args_, port_, random_);
    return Verdict::executed;
  }
  peer_args_ = is_second ? std::move(*client.peer_words) : std::vector<std::string>();
  if (is_second || !peer::parse_peer_request(args).ok()) {
    peer_args_.insert(peer_args_.end(), args.begin() + (is_second ? 1 : 0), args.end());
    --connections_->counters().connections;
    return Verdict::peer;
  }
  const std::string nonce = peer::draw_nonce(peer::PeerSecrets(env_.settings), random_);
  client.peer_words = std::make_unique<std::vector<std::string>>(args.begin(), args.end());
  client.peer_words->push_back(nonce);
  limits_->withdraw(client);
  connections_->answer(client, peer::peer_challenge(nonce));
  return Verdict::executed;
}

}  // namespace chainring::session
