#include "peer/handshake.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "peer/secret.h"
#include "protocol/error_kind.h"
#include "protocol/wire/frame.h"

namespace chainring::peer {
namespace {

constexpr size_t kPeerIdBytesMax = 128;
constexpr size_t kRequestWords = 9;
constexpr size_t kNonceWord = kRequestWords;  // behind the request's words
constexpr size_t kProofsMax = 4;
constexpr std::string_view kPeerCommand = "PEER";
constexpr std::string_view kRelay = "relay";
constexpr std::string_view kDialler = "dialler", kAcceptor = "acceptor";
constexpr std::string_view kFull = "ERR max number of clients";  // said before it is known who comes

constexpr std::array kRoles = {PeerRole::node, PeerRole::router, PeerRole::coordinator, PeerRole::parent};

std::optional<uint64_t> parse_hex(std::string_view text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<PeerRole> parse_role(std::string_view text) {
  for (const PeerRole role : kRoles) {
    if (equals_ignoring_case(text, role_name(role))) return role;
  }
  return std::nullopt;
}

// The id stands between spaces in the handshake, and in logs.
bool is_peer_id(std::string_view text) {
  return !text.empty() && text.size() <= kPeerIdBytesMax &&
         std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < '\x7f'; });
}

std::vector<std::string_view> split_words(std::string_view line, char separator = ' ') {
  std::vector<std::string_view> words;
  while (!line.empty()) {
    const size_t end = std::min(line.find(separator), line.size());
    words.push_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return words;
}

std::string offer_text(const VersionOffer& offer) {
  return concat(offer.newest, '/', offer.cluster, '/', offer.release);
}

// A bare number is the sender's newest version. Programs from before kFirstClusterVersion send that form.
Result<VersionOffer> parse_offer(std::string_view text) {
  constexpr size_t kReleaseBytesMax = 32;
  const std::vector<std::string_view> parts = split_words(text, '/');
  const bool is_whole = parts.size() >= 3;  // a later release may add parts
  const uint64_t newest = parse_uint(is_whole ? parts[0] : text).value_or(0);
  const uint64_t cluster = is_whole ? parse_uint(parts[1]).value_or(UINT64_MAX) : 0;
  const std::string_view release = is_whole ? parts[2] : "unknown";
  if (newest < kFirstClusterVersion || newest > UINT16_MAX || cluster > newest || !is_peer_id(release) ||
      release.size() > kReleaseBytesMax) {
    return refused_peer(ErrorCode::invalid_argument, concat("this process uses wire version ", kWireVersion, ", not '",
                                                            text.substr(0, 16), "'; run the same release everywhere"));
  }
  return VersionOffer{static_cast<WireVersion>(newest), static_cast<WireVersion>(cluster), std::string(release)};
}

// Parses the words that the first request and the last answer have in common: wire version, cluster id, role, id,
// incarnation.
Result<PeerIdentity> parse_identity(std::span<const std::string_view> words) {
  const Result<VersionOffer> versions = parse_offer(words[0]);
  if (!versions) return versions.status();
  const auto cluster_id = parse_hex(words[1]);
  if (!cluster_id) return refused_peer(ErrorCode::invalid_argument, "the cluster id is not a hexadecimal number");
  const auto role = parse_role(words[2]);
  if (!role) return refused_peer(ErrorCode::invalid_argument, "the role must be node, router, coordinator or parent");
  if (!is_peer_id(words[3])) {
    return refused_peer(ErrorCode::invalid_argument, "the id must be 1 to 128 printable characters without spaces");
  }
  const auto incarnation = parse_hex(words[4]);
  if (!incarnation || *incarnation == 0) {
    return refused_peer(ErrorCode::invalid_argument, "the incarnation must be a hexadecimal number other than 0");
  }
  return PeerIdentity{*cluster_id, *role, std::string(words[3]), *incarnation, PeerSecrets(), *versions};
}

std::string identity_text(const PeerIdentity& who) {
  return concat(offer_text(who.versions), ' ', hex(who.cluster_id), ' ', role_name(who.role), ' ', who.id, ' ',
                hex(who.incarnation));
}

std::string target_text(PeerRole role, std::string_view id) {
  return id.empty() ? std::string(role_name(role)) : concat(role_name(role), '/', id);
}

std::string as_request(std::span<const std::string> words) {
  return protocol::request_bytes(std::vector<std::string_view>(words.begin(), words.end()));
}

// The acceptor's proof covers what it says of itself, too.
std::string acceptor_proof(std::string_view secret, std::span<const std::string> words, std::string identity) {
  std::vector<std::string> proved(words.begin(), words.end());
  proved.push_back(std::move(identity));
  return peer_proof(secret, kAcceptor, proved);
}

// The secret of which the dialler has given a proof.
std::optional<std::string> proved_secret(const PeerSecrets& secrets, std::span<const std::string> words,
                                         std::span<const std::string> proofs) {
  std::optional<std::string> proved;
  for (const std::string& secret : secrets.accepted()) {
    const std::string expected = peer_proof(secret, kDialler, words);
    for (const std::string& proof : proofs.first(std::min(proofs.size(), kProofsMax))) {
      if (secrets_equal(expected, proof)) proved = secret;
    }
  }
  return proved;
}

}  // namespace

std::string_view role_name(PeerRole role) {
  switch (role) {
    case PeerRole::node:
      return "node";
    case PeerRole::router:
      return "router";
    case PeerRole::coordinator:
      return "coordinator";
    case PeerRole::parent:
      return "parent";
  }
  check_failed(__FILE__, __LINE__, "role", "a PeerRole is one of four");
}

PeerIdentity own_identity(PeerRole role, const Settings& settings, Random& random, Incarnation chosen) {
  PeerIdentity self;
  self.role = role;
  self.id = settings.text(Setting::name);
  self.incarnation = chosen;
  while (self.incarnation == 0) self.incarnation = random.next();
  self.secrets = PeerSecrets(settings);
  return self;
}

bool clusters_differ(const PeerIdentity& ours, const PeerIdentity& theirs) {
  return ours.cluster_id != 0 && theirs.cluster_id != 0 && ours.cluster_id != theirs.cluster_id;
}

// A process without a cluster id accepts peers of any cluster, so their versions must not spread. A coordinator has the
// Raft state, and believes only its own group [version-spreads].
Status agree_on_version(const PeerIdentity& ours, PeerIdentity& theirs, ClusterVersion& version) {
  const VersionOffer own = version.offer();
  const WireVersion common = common_version(own, theirs.versions);
  const bool knows = theirs.versions.cluster != 0 && theirs.cluster_id != 0;
  const bool is_coordinator = theirs.role == PeerRole::coordinator;
  if (!own.speaks(common)) {
    if (knows && is_coordinator) version.exclude(common);
    // A coordinator names no cluster to nodes until it has applied its log.
    const bool is_own_node = knows && theirs.role == PeerRole::node && !clusters_differ(ours, theirs);
    if (is_own_node && theirs.versions.newest < oldest_spoken(own.newest)) version.note_old_node();
    return refused_peer(ErrorCode::invalid_argument, own.misfit_text(common));
  }
  if (!theirs.versions.speaks(common))
    return refused_peer(ErrorCode::invalid_argument, theirs.versions.misfit_text(common));
  theirs.is_version_trusted =
      knows && theirs.cluster_id == ours.cluster_id && (is_coordinator || ours.role != PeerRole::coordinator);
  version.meet(theirs.versions, theirs.is_version_trusted);
  return {};
}

Status refused_peer(ErrorCode code, std::string_view why) {
  return Status(code, concat(protocol::phrases::kPeerRefused, why));
}

Status not_a_peer(std::string_view answer) {
  const std::string_view what = answer.starts_with('-')       ? "a Redis server"
                                : answer.starts_with("HTTP/") ? "a web server"
                                                              : "not a peer";
  return Status(ErrorCode::corrupt, concat(kStrangerTrouble, what));
}

std::string no_coordinator(const Address& at, std::string_view trouble) {
  return concat("no coordinator is at ", at.host, ':', at.port, " (logged once): ", trouble,
                "; check the setting coordinators");
}

// ---- the dialler's part ---------------------------------------------------------------------------------------------

std::string DialHandshake::begin(const PeerIdentity& ours, const PeerTarget& target, const Address* relay_to,
                                 Random& random) {
  step_ = Step::asked;
  words_ = {std::string(kPeerCommand),
            offer_text(ours.versions),
            hex(ours.cluster_id),
            std::string(role_name(ours.role)),
            ours.id,
            hex(ours.incarnation),
            draw_nonce(ours.secrets, random),
            relay_to == nullptr ? target_text(target.role, target.id) : std::string(kRelay),
            relay_to == nullptr ? std::string() : concat(relay_to->host, ':', relay_to->port)};
  return as_request(words_);
}

Result<std::string> DialHandshake::on_line(std::string_view line, const PeerIdentity& ours) {
  if (line.starts_with('-') &&
      (line.substr(1).starts_with(protocol::phrases::kPeerRefused) || line.substr(1).starts_with(kFull))) {
    return Status(ErrorCode::permission_denied, concat(kRefusedTrouble, line.substr(1)));
  }
  const std::vector<std::string_view> words = split_words(line);
  const size_t expected = step_ == Step::asked ? 3 : 7;
  if (words.size() != expected || words[0] != "+PEER") return not_a_peer(line);
  if (step_ == Step::asked) {
    if (Status version = parse_offer(words[1]).status(); !version.ok()) return version;
    words_.emplace_back(words[2]);
    std::vector<std::string> proofs = {std::string(kPeerCommand)};
    for (const std::string& secret : ours.secrets.accepted()) proofs.push_back(peer_proof(secret, kDialler, words_));
    step_ = Step::proved;
    return as_request(proofs);
  }
  Result<PeerIdentity> theirs = parse_identity(std::span(words).subspan(1, 5));
  if (!theirs.ok()) return theirs.status();
  const std::vector<std::string> secrets = ours.secrets.accepted();
  const bool proved = std::any_of(secrets.begin(), secrets.end(), [&](const std::string& secret) {
    return secrets_equal(acceptor_proof(secret, words_, identity_text(*theirs)), words[6]);
  });
  if (!proved) {
    return Status(ErrorCode::permission_denied,
                  concat(kRefusedTrouble, "it has not proved that it knows the peer secret"));
  }
  theirs_ = *std::move(theirs);
  step_ = Step::done;
  return std::string();
}

// ---- the acceptor's part --------------------------------------------------------------------------------------------

Result<PeerIdentity> parse_peer_request(std::span<const std::string_view> args) {
  if (args.size() > 1) {
    if (Status version = parse_offer(args[1]).status(); !version.ok()) return version;
  }
  if (args.size() < kRequestWords || !equals_ignoring_case(args[0], kPeerCommand)) {
    return refused_peer(ErrorCode::invalid_argument,
                        "expected PEER <wire version> <cluster id> <role> <id> <incarnation> <nonce> <target> <relay>");
  }
  return parse_identity(args.subspan(1, 5));
}

std::string peer_challenge(std::string_view nonce) { return concat("+PEER ", kWireVersion, ' ', nonce, "\r\n"); }

bool has_proved_itself(const PeerSecrets& secrets, std::span<const std::string> words) {
  return words.size() > kNonceWord &&
         proved_secret(secrets, words.first(kNonceWord + 1), words.subspan(kNonceWord + 1));
}

Result<std::string> accept_peer(const PeerIdentity& ours, std::span<const std::string> words) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  const Result<PeerIdentity> theirs = parse_peer_request(views);
  if (!theirs.ok()) return theirs.status();
  // The secret is checked first, so that a stranger learns nothing about this cluster.
  const auto proved = words.size() <= kNonceWord
                          ? std::nullopt
                          : proved_secret(ours.secrets, words.first(kNonceWord + 1), words.subspan(kNonceWord + 1));
  if (!proved) {
    return refused_peer(ErrorCode::permission_denied, "wrong peer secret; peer-secret must be the same everywhere");
  }
  const std::string& target = words[kRequestWords - 2];
  const bool is_meant = relay_target(words)
                            ? target == kRelay
                            : target == target_text(ours.role, {}) || target == target_text(ours.role, ours.id);
  if (!is_meant) {
    return refused_peer(ErrorCode::permission_denied,
                        concat("this is ", role_name(ours.role), ' ', ours.id, ", not ", target));
  }
  if (clusters_differ(ours, *theirs)) {
    return refused_peer(ErrorCode::permission_denied,
                        concat("this is cluster ", hex(ours.cluster_id), ", not ", hex(theirs->cluster_id)));
  }
  const std::string identity = identity_text(ours);
  return concat("+PEER ", identity, ' ', acceptor_proof(*proved, words.first(kNonceWord + 1), identity), "\r\n");
}

std::optional<Address> relay_target(std::span<const std::string> words) {
  if (words.size() < kRequestWords || words[kRequestWords - 1].empty()) return std::nullopt;
  return parse_address(words[kRequestWords - 1]);
}

Address parse_address(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return {};
  const std::optional<uint64_t> port = parse_uint(text.substr(colon + 1));
  if (!port || *port == 0 || *port > UINT16_MAX) return {};
  return {std::string(text.substr(0, colon)), static_cast<uint16_t>(*port)};
}

}  // namespace chainring::peer
