// The PEER handshake: what each end proves, and to whom.
#include "peer/handshake.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "peer/secret.h"
#include "protocol/resp.h"
#include "protocol/wire/frame.h"
#include "tests/session/fake_handshake.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

using Words = std::vector<std::string>;

const std::string kVersion = concat(kWireVersion);
constexpr std::string_view kWrongSecret =
    "ERR peer refused: wrong peer secret; peer-secret must be the same everywhere";

std::string refusal(std::vector<std::string_view> args) {
  const auto parsed = peer::parse_peer_request(args);
  return parsed.ok() ? "accepted" : std::string(parsed.status().message());
}

Words words_of(std::string_view request) {
  protocol::RequestParser parser;
  REQUIRE(parser.parse(request) == protocol::RequestParser::State::ready);
  REQUIRE(parser.size() == request.size());
  return {parser.args().begin(), parser.args().end()};
}

std::string_view line_of(const std::string& answer) { return std::string_view(answer).substr(0, answer.size() - 2); }

peer::PeerIdentity peer(peer::PeerRole role, std::string id, std::string secret, uint64_t cluster = 0xc1) {
  return {cluster, role, std::move(id), 0x22, peer::PeerSecrets(std::move(secret))};
}

// One handshake, and everything that was said in it.
struct Handshake {
  Handshake(const peer::PeerIdentity& dialler, const peer::PeerTarget& target, const peer::PeerIdentity& acceptor,
            const Address* relay_to = nullptr) {
    SeededRandom random(5);
    said = dialling.begin(dialler, target, relay_to, random);
    words = words_of(said);
    words.emplace_back("5eed");
    const std::string challenge = peer::peer_challenge("5eed");
    const Result<std::string> proof = dialling.on_line(line_of(challenge), dialler);
    REQUIRE(proof.ok());
    const Words proofs = words_of(*proof);
    words.insert(words.end(), proofs.begin() + 1, proofs.end());
    const Result<std::string> reply = peer::accept_peer(acceptor, words);
    append_text(said, challenge, *proof, reply.ok() ? *reply : "");
    if (!reply.ok()) {
      refusal = reply.status().message();
      return;
    }
    const Result<std::string> end = dialling.on_line(line_of(*reply), dialler);
    if (!end.ok()) refusal = end.status().message();
  }

  peer::DialHandshake dialling;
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
      CHECK(peer::secrets_equal(expected, given) == (expected == given));
    }
  }
}

TEST_CASE("parse_peer_request: who it is") {
  const std::vector<std::string_view> args = {"peer", kVersion, "1f", "Router", "r-1", "deadbeef00000001",
                                              "7",    "node",   ""};
  const auto who = peer::parse_peer_request(args);
  REQUIRE(who.ok());
  CHECK(who->cluster_id == 0x1f);
  CHECK(who->role == peer::PeerRole::router);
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
  const peer::PeerIdentity dialler = peer(peer::PeerRole::router, "r1", "the-secret");
  const peer::PeerIdentity acceptor = peer(peer::PeerRole::node, "n1", "the-secret");
  const Handshake handshake(dialler, {peer::PeerRole::node}, acceptor);
  CHECK(handshake.refusal.empty());
  CHECK(handshake.dialling.theirs().id == "n1");
  CHECK(handshake.dialling.theirs().role == peer::PeerRole::node);
  CHECK(handshake.said.find("the-secret") == std::string::npos);
}

TEST_CASE("Handshake: a process that does not know the secret is refused, and learns nothing of the cluster",
          "[peers-only]") {
  const peer::PeerIdentity acceptor = peer(peer::PeerRole::node, "n1", "the-secret");
  for (const std::string guess : {"", "guess", "the-secret "}) {
    const Handshake handshake(peer(peer::PeerRole::router, "r1", guess, 0xdead), {peer::PeerRole::node}, acceptor);
    CHECK(handshake.refusal == kWrongSecret);
  }
  Handshake silent(peer(peer::PeerRole::router, "r1", "the-secret"), {peer::PeerRole::node}, acceptor);
  silent.words.resize(9);
  CHECK(peer::accept_peer(acceptor, silent.words).status().message() == kWrongSecret);
  silent.words.emplace_back("5eed");
  CHECK(peer::accept_peer(acceptor, silent.words).status().message() == kWrongSecret);
}

TEST_CASE("Handshake: a listener that does not know the secret is left") {
  const peer::PeerIdentity dialler = peer(peer::PeerRole::coordinator, "c1", "the-secret");
  SeededRandom random(5);
  peer::DialHandshake dialling;
  const Words words = words_of(dialling.begin(dialler, {peer::PeerRole::coordinator, "x"}, nullptr, random));
  const Result<std::string> proof = dialling.on_line(concat("+PEER ", kWireVersion, " 5eed"), dialler);
  REQUIRE(proof.ok());
  // It sends back the proof that it was given.
  const Result<std::string> end =
      dialling.on_line(concat("+PEER ", kWireVersion, " c1 coordinator x 33 ", words_of(*proof).at(1)), dialler);
  CHECK(end.status().message() == "refused: it has not proved that it knows the peer secret");
  CHECK_FALSE(dialling.done());
}

TEST_CASE("Handshake: a proof is good for one process and one handshake", "[peers-only]") {
  const peer::PeerIdentity dialler = peer(peer::PeerRole::coordinator, "c1", "s");
  const Handshake meant(dialler, {peer::PeerRole::coordinator, "x"}, peer(peer::PeerRole::coordinator, "x", "s"));
  REQUIRE(meant.refusal.empty());
  // The process that was dialled passes everything on to another one, which would take it for the dialler.
  CHECK(peer::accept_peer(peer(peer::PeerRole::node, "x", "s"), meant.words).status().message() ==
        "ERR peer refused: this is node x, not coordinator/x");
  CHECK(peer::accept_peer(peer(peer::PeerRole::coordinator, "c2", "s"), meant.words).status().message() ==
        "ERR peer refused: this is coordinator c2, not coordinator/x");
  // It changes what was said, so that it would fit.
  for (size_t word = 2; word < 10; ++word) {
    Words changed = meant.words;
    changed[word] = word == 3 ? "node" : word == 7 ? "coordinator/c2" : word == 8 ? "h:1" : "77";
    INFO("word " << word);
    CHECK(peer::accept_peer(peer(peer::PeerRole::coordinator, "c2", "s"), changed).status().message() == kWrongSecret);
  }
  // A relay is asked for as a relay.
  const Address to{"10.0.0.9", 7409};
  CHECK(Handshake(dialler, {peer::PeerRole::node}, peer(peer::PeerRole::node, "n1", "s"), &to).refusal.empty());
}

TEST_CASE("Handshake: only processes of one cluster talk, but for one that does not know its cluster yet") {
  const peer::PeerIdentity dialler = peer(peer::PeerRole::node, "n1", "s", 0xabc);
  const auto meets = [&](uint64_t cluster) {
    return Handshake(dialler, {peer::PeerRole::coordinator}, peer(peer::PeerRole::coordinator, "c1", "s", cluster))
        .refusal;
  };
  CHECK(meets(0xabc).empty());
  CHECK(meets(0).empty());
  CHECK(meets(0xdef) == "ERR peer refused: this is cluster def, not abc");
}

TEST_CASE("PeerSecrets: without a peers' secret the password decides") {
  Settings ours(kNodeRole), theirs(kRouterRole);
  const auto meet = [&] {
    const peer::PeerIdentity dialler{0, peer::PeerRole::router, "r1", 1, peer::PeerSecrets(theirs)};
    return Handshake(dialler, {peer::PeerRole::node}, {0, peer::PeerRole::node, "n1", 2, peer::PeerSecrets(ours)})
        .refusal;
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
    const peer::PeerIdentity one{0, peer::PeerRole::node, "n1", 1, peer::PeerSecrets(before)};
    const peer::PeerIdentity other{0, peer::PeerRole::node, "n2", 2, peer::PeerSecrets(after)};
    CHECK(Handshake(one, {peer::PeerRole::node}, other).refusal.empty());
    CHECK(Handshake(other, {peer::PeerRole::node}, one).refusal.empty());
  }
}

TEST_CASE("draw_nonce: does not show the numbers that it was drawn from, and none comes twice") {
  SeededRandom random(1), same(1);
  const peer::PeerSecrets secrets("s");
  const std::string first = peer::draw_nonce(secrets, random);
  CHECK(first.size() == 32);
  CHECK(peer::draw_nonce(secrets, random) != first);
  CHECK(peer::draw_nonce(peer::PeerSecrets("t"), same) != first);
}

TEST_CASE("secret_marks: equal where the same secrets are accepted, whichever of them is the previous one") {
  const auto marks = [](std::string_view password, std::string_view previous, std::string_view secret,
                        std::string_view previous_secret) {
    Settings settings(kNodeRole);
    REQUIRE(settings.set(Setting::requirepass, password).ok());
    REQUIRE(settings.set(Setting::requirepass_previous, previous).ok());
    REQUIRE(settings.set(Setting::peer_secret, secret).ok());
    REQUIRE(settings.set(Setting::peer_secret_previous, previous_secret).ok());
    return peer::secret_marks(settings);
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

}  // namespace chainring::session
