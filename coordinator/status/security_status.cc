#include "coordinator/status/security_status.h"

#include <algorithm>
#include <set>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {
namespace {

constexpr Millis kCertificateWarningMs = Millis{14} * 24 * 3600 * 1000;

// While the peer secrets differ, the marks of the passwords say nothing (peer/peer_secrets.h).
void find_other_secrets(const StatusFacts& facts, Findings& found) {
  const bool passwords = facts.other_peer_secret.empty();
  const std::set<std::string>& others = passwords ? facts.other_password : facts.other_peer_secret;
  if (others.empty()) return;
  const std::string names = join_with(", ", others);
  if (passwords) {
    found.add(Problem::passwords_differ,
              concat("the client password is not the same everywhere: ", names, " and the leader ", facts.leader,
                     " accept different ones"),
              "run chainring password to give all processes the same one");
  } else {
    found.add(Problem::peer_secrets_differ,
              concat("the peer secret is not the same everywhere: ", names, " and the leader ", facts.leader,
                     " accept different ones, and may refuse each other when they reconnect"),
              "run chainring secret to give all processes the same one");
  }
}

void find_ending_certificates(const StatusFacts& facts, Findings& found) {
  constexpr Millis kHour = 3600 * kMillisPerSecond, kDay = 24 * kHour;
  std::string names;
  Millis least = kCertificateWarningMs;
  for (const auto& [name, left] : facts.certificate_left_ms) {
    if (left >= kCertificateWarningMs) continue;
    append_listed(names, name);
    least = std::min(least, left);
  }
  if (names.empty()) return;
  const std::string time =
      least < 2 * kDay ? quantity_text(least / kHour + 1, "hour") : quantity_text(least / kDay + 1, "day");
  found.add(Problem::certificate_ending,
            concat("the TLS certificates of these processes need renewal: ", names, ". The first one ",
                   least <= 0 ? "has expired" : concat("expires within ", time)),
            "replace the files that tls-cert-file and tls-key-file name, or the authority in their chain that expires; "
            "they are read again within a minute");
}

void find_other_tls_settings(const StatusFacts& facts, Findings& found) {
  if (facts.router_tls.empty()) return;
  const auto& [first, first_marks] = *facts.router_tls.begin();
  std::set<std::string> routers, settings;
  for (const auto& [name, marks] : facts.router_tls) {
    for (size_t i = 0; i < marks.size(); ++i) {
      if (marks[i] == first_marks[i]) continue;
      routers.insert(name);
      settings.emplace(kComparedTlsSettings[i]);
    }
  }
  if (routers.empty()) return;
  found.add(Problem::tls_settings_differ,
            concat("the TLS settings of router ", first, " differ from those of ", join_with(", ", routers), " in ",
                   join_with(", ", settings)),
            "give all routers the same settings; CONFIG SET changes TLS only at the router that gets it");
}

void find_refused_renewals(const StatusFacts& facts, Findings& found) {
  if (facts.with_refused_renewal.empty()) return;
  found.add(
      Problem::renewal_refused,
      concat("these processes have refused a renewal of their TLS files, and still use the previous certificates: ",
             join_with(", ", facts.with_refused_renewal)),
      "correct the files before one of these processes restarts; their logs give the reason");
}

}  // namespace

void find_security_problems(const StatusFacts& facts, Findings& found) {
  find_other_secrets(facts, found);
  find_ending_certificates(facts, found);
  find_refused_renewals(facts, found);
  find_other_tls_settings(facts, found);
  if (!facts.has_weak_secret) return;
  // Both reasons have one text, so that it does not tell which guesses are worth trying.
  found.add(Problem::peer_secret_weak, "the peer secret is short, or is also a password of clients",
            "run chainring secret --generate to replace peer-secret");
}

}  // namespace chainring::coordinator
