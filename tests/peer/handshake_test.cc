// The PEER handshake: what each end proves, and to whom.
#include "peer/handshake.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "peer/secret.h"
#include "protocol/resp.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"
#include "tests/peer/fake_handshake.h"

#include <catch2/catch.hpp>

namespace chainring::peer {
namespace {

using Words = std::vector<std::string>;

const std::string kVersion = concat(kWireVersion);
constexpr std::string_view kWrongSecret =
    "ERR peer refused: wrong peer secret; peer-secret must be the same everywhere";

std::string refusal(std::vector<std::string_view> args) {
  const auto parsed = parse_peer_request(args);
  return parsed.ok() ? "accepted" : std::string(parsed.status().message());
}

Words words_of(std::string_view request) {
  protocol::RequestParser parser;
  REQUIRE(parser.parse(request) == protocol::RequestParser::State::ready);
  REQUIRE(parser.size() == request.size());
  return {parser.args().begin(), parser.args().end()};
}

std::string_view line_of(const std::string& answer) { return std::string_view(answer).substr(0, answer.size() - 2); }

PeerIdentity peer(PeerRole role, std::string id, std::string secret, uint64_t cluster = 0xc1) {
  return {cluster, role, std::move(id), 0x22, PeerSecrets(std::move(secret))};
}

// One handshake, and everything that was said in it.
struct Handshake {
  Handshake(const PeerIdentity& dialler, const PeerTarget& target, const PeerIdentity& acceptor,
            const Address* relay_to = nullptr) {
    SeededRandom random(5);
    said = dialling.begin(dialler, target, relay_to, random);
    words = words_of(said);
    words.emplace_back("5eed");
    const std::string challenge = peer_challenge("5eed");
    const Result<std::string> proof = dialling.on_line(line_of(challenge), dialler);
    REQUIRE(proof.ok());
    const Words proofs = words_of(*proof);
    words.insert(words.end(), proofs.begin() + 1, proofs.end());
    const Result<std::string> reply = accept_peer(acceptor, words);
    append_text(said, challenge, *proof, reply.ok() ? *reply : "");
    if (!reply.ok()) {
      refusal = reply.status().message();
      return;
    }
    const Result<std::string> end = dialling.on_line(line_of(*reply), dialler);
    if (!end.ok()) refusal = end.status().message();
  }

  DialHandshake dialling;
  Words words;          // as the acceptor gets them
  std::string said;     // by both
  std::string refusal;  // empty: both ends accept
};

std::string password_and_secret(Settings& settings, std::string_view password, std::string_view previous_password,
                                std::string_view secret, std::string_view previous_secret) {
  REQUIRE(settings.set(Setting::requirepass, password).ok());
  REQUIRE(settings.set(Setting::requirepass_previous, previous_password).ok());
  REQUIRE(settings.set(Setting::peer_secret, secret).ok());
  REQUIRE(settings.set(Setting::peer_secret_previous, previous_secret).ok());
  return concat(password, '/', previous_password, '/', secret, '/', previous_secret);
}

}  // namespace

TEST_CASE("secrets_equal: as ==, for all lengths") {
  const std::vector<std::string> texts = {"",       "a",       "b",     "aa",           "ab",
                                          "secret", "secret ", "secre", "secretsecret", std::string(1, '\0')};
  for (const std::string& expected : texts) {
    for (const std::string& given : texts) {
      INFO(expected << " / " << given);
      CHECK(secrets_equal(expected, given) == (expected == given));
    }
  }
}

TEST_CASE("parse_peer_request: who it is") {
  const std::vector<std::string_view> args = {"peer", kVersion, "1f", "Router", "r-1", "deadbeef00000001",
                                              "7",    "node",   ""};
  const auto who = parse_peer_request(args);
  REQUIRE(who.ok());
  CHECK(who->cluster_id == 0x1f);
  CHECK(who->role == PeerRole::router);
  CHECK(who->id == "r-1");
  CHECK(who->incarnation == 0xdeadbeef00000001);
}

TEST_CASE("parse_peer_request: refusals say what is wrong") {
  CHECK(refusal({"PEER"}).starts_with("ERR peer refused: expected PEER <wire version>"));
  // An older release sends fewer words.
  CHECK(refusal({"PEER", "8", "0", "node", "n", "1", ""}) == concat("ERR peer refused: this process uses wire version ",
                                                                    kVersion,
                                                                    ", not '8'; run the same release everywhere"));
  CHECK(refusal({"PEER", kVersion, "xyz", "node", "n", "1", "7", "node", ""}) ==
        "ERR peer refused: the cluster id is not a hexadecimal number");
  CHECK(refusal({"PEER", kVersion, "11112222333344445", "node", "n", "1", "7", "node", ""}) ==
        "ERR peer refused: the cluster id is not a hexadecimal number");
  CHECK(refusal({"PEER", kVersion, "0", "boss", "n", "1", "7", "node", ""}) ==
        "ERR peer refused: the role must be node, router, coordinator or parent");
  const std::string long_id(129, 'n');
  for (const std::string_view id :
       {std::string_view(""), std::string_view("a b"), std::string_view("a\r\nb"), std::string_view(long_id)}) {
    CHECK(refusal({"PEER", kVersion, "0", "node", id, "1", "7", "node", ""}) ==
          "ERR peer refused: the id must be 1 to 128 printable characters without spaces");
  }
  for (const std::string_view incarnation : {"0", "", "-1", "g"}) {
    CHECK(refusal({"PEER", kVersion, "0", "node", "n", incarnation, "7", "node", ""}) ==
          "ERR peer refused: the incarnation must be a hexadecimal number other than 0");
  }
}

TEST_CASE("Handshake: each end learns who the other is, and nobody sends the secret") {
  const PeerIdentity dialler = peer(PeerRole::router, "r1", "the-secret");
  const PeerIdentity acceptor = peer(PeerRole::node, "n1", "the-secret");
  const Handshake handshake(dialler, {PeerRole::node}, acceptor);
  CHECK(handshake.refusal.empty());
  CHECK(handshake.dialling.theirs().id == "n1");
  CHECK(handshake.dialling.theirs().role == PeerRole::node);
  CHECK(handshake.said.find("the-secret") == std::string::npos);
}

TEST_CASE("Handshake: a process that does not know the secret is refused, and learns nothing of the cluster",
          "[peers-only]") {
  const PeerIdentity acceptor = peer(PeerRole::node, "n1", "the-secret");
  for (const std::string guess : {"", "guess", "the-secret "}) {
    const Handshake handshake(peer(PeerRole::router, "r1", guess, 0xdead), {PeerRole::node}, acceptor);
    CHECK(handshake.refusal == kWrongSecret);
  }
  Handshake silent(peer(PeerRole::router, "r1", "the-secret"), {PeerRole::node}, acceptor);
  silent.words.resize(9);
  CHECK(accept_peer(acceptor, silent.words).status().message() == kWrongSecret);
  silent.words.emplace_back("5eed");
  CHECK(accept_peer(acceptor, silent.words).status().message() == kWrongSecret);
}

TEST_CASE("Handshake: a listener that does not know the secret is left") {
  const PeerIdentity dialler = peer(PeerRole::coordinator, "c1", "the-secret");
  SeededRandom random(5);
  DialHandshake dialling;
  const Words words = words_of(dialling.begin(dialler, {PeerRole::coordinator, "x"}, nullptr, random));
  const Result<std::string> proof = dialling.on_line(concat("+PEER ", kWireVersion, " 5eed"), dialler);
  REQUIRE(proof.ok());
  // It sends back the proof that it was given.
  const Result<std::string> end =
      dialling.on_line(concat("+PEER ", kWireVersion, " c1 coordinator x 33 ", words_of(*proof).at(1)), dialler);
  CHECK(end.status().message() == "refused: it has not proved that it knows the peer secret");
  CHECK_FALSE(dialling.done());
}

TEST_CASE("Handshake: a proof is good for one process and one handshake", "[peers-only]") {
  const PeerIdentity dialler = peer(PeerRole::coordinator, "c1", "s");
  const Handshake meant(dialler, {PeerRole::coordinator, "x"}, peer(PeerRole::coordinator, "x", "s"));
  REQUIRE(meant.refusal.empty());
  // The process that was dialled passes everything on to another one, which would take it for the dialler.
  CHECK(accept_peer(peer(PeerRole::node, "x", "s"), meant.words).status().message() ==
        "ERR peer refused: this is node x, not coordinator/x");
  CHECK(accept_peer(peer(PeerRole::coordinator, "c2", "s"), meant.words).status().message() ==
        "ERR peer refused: this is coordinator c2, not coordinator/x");
  // It changes what was said, so that it would fit.
  for (size_t word = 2; word < 10; ++word) {
    Words changed = meant.words;
    changed[word] = word == 3 ? "node" : word == 7 ? "coordinator/c2" : word == 8 ? "h:1" : "77";
    INFO("word " << word);
    CHECK(accept_peer(peer(PeerRole::coordinator, "c2", "s"), changed).status().message() == kWrongSecret);
  }
  // A relay is asked for as a relay.
  const Address to{"10.0.0.9", 7409};
  CHECK(Handshake(dialler, {PeerRole::node}, peer(PeerRole::node, "n1", "s"), &to).refusal.empty());
}

TEST_CASE("Handshake: only processes of one cluster talk, but for one that does not know its cluster yet") {
  const PeerIdentity dialler = peer(PeerRole::node, "n1", "s", 0xabc);
  const auto meets = [&](uint64_t cluster) {
    return Handshake(dialler, {PeerRole::coordinator}, peer(PeerRole::coordinator, "c1", "s", cluster)).refusal;
  };
  CHECK(meets(0xabc).empty());
  CHECK(meets(0).empty());
  CHECK(meets(0xdef) == "ERR peer refused: this is cluster def, not abc");
}

TEST_CASE("PeerSecrets: without a peers' secret the password decides") {
  Settings ours(kNodeRole), theirs(kRouterRole);
  const auto meet = [&] {
    const PeerIdentity dialler{0, PeerRole::router, "r1", 1, PeerSecrets(theirs)};
    return Handshake(dialler, {PeerRole::node}, {0, PeerRole::node, "n1", 2, PeerSecrets(ours)}).refusal;
  };
  CHECK(meet().empty());  // neither has any
  password_and_secret(ours, "pass", "", "", "");
  CHECK(meet() == kWrongSecret);
  password_and_secret(theirs, "other", "", "", "");
  CHECK(meet() == kWrongSecret);
  password_and_secret(theirs, "pass", "", "", "");
  CHECK(meet().empty());
  password_and_secret(ours, "pass", "", "secret", "");
  CHECK(meet() == kWrongSecret);  // clients know the password, and are no peers
  password_and_secret(theirs, "pass", "", "pass", "");
  CHECK(meet() == kWrongSecret);
}

TEST_CASE("PeerSecrets: processes talk at every step of a change, whichever dials") {
  struct Step {
    std::string_view password, previous_password, secret, previous_secret;
  };
  const std::vector<Step> change =
      GENERATE(std::vector<Step>{{"", "", "old", ""}, {"", "", "new", "old"}, {"", "", "new", ""}},
               std::vector<Step>{{"old", "", "", ""}, {"new", "old", "", ""}, {"new", "", "", ""}},
               std::vector<Step>{{"pass", "", "", ""}, {"pass", "", "", "new"}, {"pass", "", "new", ""}},
               std::vector<Step>{{"", "", "", ""}, {"", "", "", "new"}, {"", "", "new", "new"}, {"", "", "new", ""}});
  for (size_t step = 0; step + 1 < change.size(); ++step) {
    Settings before(kNodeRole), after(kNodeRole);
    const auto set = [](Settings& settings, const Step& to) {
      return password_and_secret(settings, to.password, to.previous_password, to.secret, to.previous_secret);
    };
    INFO(set(before, change[step]) << " and " << set(after, change[step + 1]));
    const PeerIdentity one{0, PeerRole::node, "n1", 1, PeerSecrets(before)};
    const PeerIdentity other{0, PeerRole::node, "n2", 2, PeerSecrets(after)};
    CHECK(Handshake(one, {PeerRole::node}, other).refusal.empty());
    CHECK(Handshake(other, {PeerRole::node}, one).refusal.empty());
  }
}

TEST_CASE("draw_nonce: does not show the numbers that it was drawn from, and none comes twice") {
  SeededRandom random(1), same(1);
  const PeerSecrets secrets("s");
  const std::string first = draw_nonce(secrets, random);
  CHECK(first.size() == 32);
  CHECK(draw_nonce(secrets, random) != first);
  CHECK(draw_nonce(PeerSecrets("t"), same) != first);
}

TEST_CASE("secret_marks: equal where the same secrets are accepted, whichever of them is the previous one") {
  const auto marks = [](std::string_view password, std::string_view previous, std::string_view secret,
                        std::string_view previous_secret) {
    Settings settings(kNodeRole);
    REQUIRE(settings.set(Setting::requirepass, password).ok());
    REQUIRE(settings.set(Setting::requirepass_previous, previous).ok());
    REQUIRE(settings.set(Setting::peer_secret, secret).ok());
    REQUIRE(settings.set(Setting::peer_secret_previous, previous_secret).ok());
    return secret_marks(settings);
  };
  const protocol::SecretMarks both = marks("p", "q", "s", "t");
  CHECK(both == marks("q", "p", "t", "s"));
  CHECK(marks("p", "", "s", "") == marks("p", "p", "s", "s"));
  CHECK(both.password != marks("p", "", "s", "t").password);
  CHECK(both.peer_secret == marks("p", "", "s", "t").peer_secret);
  CHECK(both.peer_secret != marks("p", "q", "s", "").peer_secret);
  CHECK(marks("p", "", "s", "").password != marks("p", "", "t", "").password);  // no guesses without the peers' secret
  CHECK(marks("p", "", "", "").password != marks("q", "", "", "").password);
}

}  // namespace chainring::peer
