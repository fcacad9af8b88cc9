// The handshake of two processes of one cluster (docs/wire.md). Both prove that they know the peers' secret, and
// neither sends it:
//
//   dialler   PEER <versions> <cluster id> <role> <id> <incarnation> <nonce> <target> <relay to>
//   acceptor  +PEER <wire version> <nonce>
//   dialler   PEER <proof> [<proof> ...]
//   acceptor  +PEER <versions> <cluster id> <role> <id> <incarnation> <proof>
//
// Then both send frames. Instead of each answer the acceptor may send an error and close. The dialler's lines are RESP
// requests. <versions> is a VersionOffer, as in "33/32/0.4.0". Cluster id and incarnation are hexadecimal. A cluster id
// of 0 means "not known yet": a process that sends 0 learns the id from the answer [cluster-identity].
//
// A proof is an HMAC over the first request and the acceptor's nonce (peer/peer_secrets.h). So it is good for
// this handshake only. The request names the target: the role, or role and name, of the acceptor that the dialler
// means. A process that lures a dialler can therefore not use the proof at a process of another kind. The dialler
// proves itself first, so that a stranger who connects gets no proof to guess the secret from.
//
// The dialler sends a proof for each secret that it accepts. The acceptor answers with the secret that both know.
//
// With an address in <relay to>, the dialler asks for a relay (peer/relay.h). Its target is "relay".
//
// Thread-safety: none; one owner each.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/result.h"
#include "base/settings/settings.h"
#include "base/world/transport.h"
#include "peer/peer_secrets.h"

namespace chainring::peer {

// A parent is a process that has started nodes. It only tells coordinators of their exits (peer/exit_notifier.h).
enum class PeerRole : uint8_t { node, router, coordinator, parent };
[[nodiscard]] std::string_view role_name(PeerRole role);

// The identity of a process, as the handshake tells it.
struct PeerIdentity {
  uint64_t cluster_id = 0;  // 0: not known yet
  PeerRole role = PeerRole::node;
  std::string id;  // the configured name
  Incarnation incarnation = 0;
  PeerSecrets secrets{};  // of this process; not set for another one
  VersionOffer versions = {};
  bool is_version_trusted = false;  // of another process: its word about the cluster version counts here
};

// The identity of this process: its configured name and secrets, and an incarnation that is drawn for this start
// [new-incarnation], unless `chosen` is not 0. The settings outlive it.
[[nodiscard]] PeerIdentity own_identity(PeerRole role, const Settings& settings, Random& random,
                                        Incarnation chosen = 0);

// The process that a dialler means to reach.
struct PeerTarget {
  PeerRole role = PeerRole::coordinator;
  std::string id = {};  // empty: any process of that role
};

// Whether both know their cluster, and it is not the same.
[[nodiscard]] bool clusters_differ(const PeerIdentity& ours, const PeerIdentity& theirs);

// Ends a handshake in which both have proved themselves. It fails if they have no version in common, and otherwise
// tells `version` of the peer.
[[nodiscard]] Status agree_on_version(const PeerIdentity& ours, PeerIdentity& theirs, ClusterVersion& version);

// An error begins so when the other end refused the handshake, or did not prove itself.
inline constexpr std::string_view kRefusedTrouble = "refused: ";
// An error begins so when the other end is no process of a cluster. Its own words are not repeated: they may differ
// each time, and such an error is told once.
inline constexpr std::string_view kStrangerTrouble = "what answers there is ";
// `answer`: how its first line begins.
[[nodiscard]] Status not_a_peer(std::string_view answer);
// What the log says when it was found at the address of a coordinator.
[[nodiscard]] std::string no_coordinator(const Address& at, std::string_view trouble);
[[nodiscard]] Status refused_peer(ErrorCode code, std::string_view why);

// ---- the dialler's part ---------------------------------------------------------------------------------------------

class DialHandshake {
 public:
  // Returns the first request. With `relay_to`, it asks for a relay to that address.
  [[nodiscard]] std::string begin(const PeerIdentity& ours, const PeerTarget& target, const Address* relay_to,
                                  Random& random);
  // Handles an answer, given without its line end. Returns the next request to send; it is empty when done().
  [[nodiscard]] Result<std::string> on_line(std::string_view line, const PeerIdentity& ours);
  [[nodiscard]] bool done() const { return step_ == Step::done; }
  [[nodiscard]] const PeerIdentity& theirs() const { return theirs_; }  // REQUIRES: done()
  [[nodiscard]] PeerIdentity& theirs() { return theirs_; }

 private:
  enum class Step : uint8_t { asked, proved, done };
  Step step_ = Step::asked;
  std::vector<std::string> words_;  // of the first request, then the acceptor's nonce
  PeerIdentity theirs_;
};

// ---- the acceptor's part --------------------------------------------------------------------------------------------

// The identity that a dialler sent in its first request. The error is the text to answer behind "-".
[[nodiscard]] Result<PeerIdentity> parse_peer_request(std::span<const std::string_view> args);
// The answer to a well-formed first request.
[[nodiscard]] std::string peer_challenge(std::string_view nonce);

// Checks only the proof, whatever the target is. `words` are as for accept_peer().
[[nodiscard]] bool has_proved_itself(const PeerSecrets& secrets, std::span<const std::string> words);
// Checks a handshake: proof, target, cluster [cluster-identity]. `words` are those of the first request, then the nonce
// of the answer, then the proofs. Returns the line that accepts the dialler. The error is the text to answer behind
// "-".
[[nodiscard]] Result<std::string> accept_peer(const PeerIdentity& ours, std::span<const std::string> words);

// The address to which a dialler asks to be relayed. nullopt when it asks for no relay; without a host when it is no
// address.
[[nodiscard]] std::optional<Address> relay_target(std::span<const std::string> words);
// Parses "host:port". The result has no host when the text is not that.
[[nodiscard]] Address parse_address(std::string_view text);

}  // namespace chainring::peer
