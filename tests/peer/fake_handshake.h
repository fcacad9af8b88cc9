// Plays the other end of the PEER handshake, for tests of processes that dial or are dialled.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "peer/handshake.h"
#include "protocol/resp.h"
#include "tests/support/fake_transport.h"

namespace chainring::peer {

// Ends the test program unless the handshake goes on. (Some of the files that include this one have Catch's CHECK.)
inline void expect_in_handshake(bool holds, std::string_view what) {
  if (!holds) check_failed(__FILE__, __LINE__, "handshake", std::string(what).c_str());
}

// The accepting end of one handshake.
class FakeAcceptor {
 public:
  // Takes the next request off the front of `received`, when it is complete, and returns the answer. Empty: there is
  // none.
  std::string answer(std::string& received, const PeerIdentity& ours) {
    protocol::RequestParser parser;
    if (parser.parse(received) != protocol::RequestParser::State::ready) return {};
    const std::vector<std::string> args(parser.args().begin(), parser.args().end());
    received.erase(0, parser.size());
    if (words_.empty()) {
      words_ = args;
      words_.emplace_back("5eed");
      return peer_challenge(words_.back());
    }
    words_.insert(words_.end(), args.begin() + 1, args.end());
    const Result<std::string> reply = accept_peer(ours, words_);
    expect_in_handshake(reply.ok(), reply.status().message());
    done_ = true;
    return *reply;
  }
  [[nodiscard]] bool done() const { return done_; }
  // The identity in the first request. REQUIRES: the first request was answered.
  [[nodiscard]] PeerIdentity theirs() const {
    const std::vector<std::string_view> views(words_.begin(), words_.end());
    return *parse_peer_request(views);
  }
  [[nodiscard]] std::optional<Address> relay_to() const { return relay_target(words_); }

 private:
  std::vector<std::string> words_;
  bool done_ = false;
};

// Accepts the process under test, which has dialled `conn`, and returns its identity. When the process asks for a
// relay, this plays the relay and then the other end. `turn` gives the process a turn. REQUIRES: the connection is
// established.
inline PeerIdentity accept_dialler(test::FakeTransport& net, ConnId conn, const PeerIdentity& ours,
                                   const std::function<void()>& turn) {
  FakeAcceptor acceptor;
  while (!acceptor.done()) {
    turn();
    std::string said = net.take_output(conn);
    const std::string answer = acceptor.answer(said, ours);
    expect_in_handshake(!answer.empty(), "the dialler sends its next request");
    net.receive(conn, answer);
  }
  if (acceptor.relay_to()) return accept_dialler(net, conn, ours, turn);
  turn();
  return acceptor.theirs();
}

// Dials the process under test on `conn`. Returns what it has said behind the line that accepts the peer, or the error
// that refuses it, which begins with '-'.
inline std::string dial_process(test::FakeTransport& net, ConnId conn, const PeerIdentity& ours,
                                const PeerTarget& target, const std::function<void()>& turn,
                                const Address* relay_to = nullptr) {
  DialHandshake handshake;
  SeededRandom random(conn);
  std::string request = handshake.begin(ours, target, relay_to, random);
  for (;;) {
    net.receive(conn, request);
    turn();
    std::string said = net.take_output(conn);
    if (said.starts_with('-')) return said;
    const size_t end = said.find("\r\n");
    expect_in_handshake(end != std::string::npos, "the process answers");
    Result<std::string> next = handshake.on_line(std::string_view(said).substr(0, end), ours);
    expect_in_handshake(next.ok(), next.status().message());
    if (handshake.done()) return said.substr(end + 2);
    request = *std::move(next);
  }
}

}  // namespace chainring::peer
