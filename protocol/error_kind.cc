#include "protocol/error_kind.h"

#include <algorithm>

#include "protocol/reply.h"

namespace chainring::protocol {
namespace {

struct KnownError {
  std::string_view start;
  ErrorKind kind;
  std::string_view part = {};  // that the reply also has
};

// The first one that matches counts. The texts that stand here are those of Redis.
constexpr KnownError kKnownErrors[] = {
    {phrases::kPeerRefused, ErrorKind::peer_refused},
    {phrases::kWrongPeerSecret, ErrorKind::wrong_peer_secret},
    {phrases::kNeedsPeerSecret, ErrorKind::needs_peer_secret},
    {phrases::kNoLeader, ErrorKind::no_leader},
    {phrases::kStillChecking, ErrorKind::still_checking},
    {phrases::kLockCommandTooLarge, ErrorKind::lock_too_large},
    {phrases::kLockTooLarge, ErrorKind::lock_too_large},
    {phrases::kLockKeyTooLong, ErrorKind::lock_too_large},
    {phrases::kUnsupportedType, ErrorKind::unsupported_type},
    {"ERR unknown command", ErrorKind::unknown_command},
    {"ERR unknown subcommand", ErrorKind::unknown_subcommand},
    {"ERR wrong number of arguments", ErrorKind::wrong_arity},
    {"ERR no such key", ErrorKind::no_such_key},
    {"ERR index out of range", ErrorKind::no_such_part},
    {"ERR The XGROUP subcommand requires the key", ErrorKind::no_such_part},
    {"NOGROUP", ErrorKind::no_such_part},
    {"ERR Unmatched parenthesis", ErrorKind::unclosed_selector},
    {"ERR Error in ACL SETUSER modifier '", ErrorKind::invalid_rule, "': "},
    {"ERR max number", ErrorKind::too_many_clients},
    {"ERR ", ErrorKind::needs_no_password, "without any password"},
    {"ERR ", ErrorKind::function_exists, " already exists"},
    {"ERR ", ErrorKind::still_writing, phrases::kStillWriting},
    {"ERR ", ErrorKind::other_refusal},
    {"NOAUTH", ErrorKind::no_auth},
    {"WRONGPASS", ErrorKind::wrong_password},
    {"NOPERM", ErrorKind::no_permission},
    {"DENIED", ErrorKind::denied},
    {"CLUSTERDOWN", ErrorKind::cluster_down},
    {"NOTLEADER", ErrorKind::not_leader},
    {"TRYAGAIN", ErrorKind::try_again},
    {"LOADING", ErrorKind::loading},
    {"TIMEOUT", ErrorKind::timeout},
    {"BUSYKEY", ErrorKind::busy_key},
    {"BUSY", ErrorKind::busy},
    {"OOM", ErrorKind::out_of_memory},
    {"MISCONF", ErrorKind::misconf},
    {"MOVED ", ErrorKind::moved},
    {"ASK ", ErrorKind::ask},
};

// How the errors begin that the caller of a script can get in an outage.
constexpr std::string_view kOutageSentences[] = {
    errors::kClusterDown,
    "CLUSTERDOWN this process cannot check your rights",
    "TIMEOUT the outcome of this command is unknown: it ",
    "TRYAGAIN other transactions use these keys",
    "TRYAGAIN a change of the cluster, a broken link",
    "TRYAGAIN too many transactions are in flight",
    "TRYAGAIN the placement rules have moved the keys",
    "TRYAGAIN the pattern that makes this name a lock",
    "TRYAGAIN a transaction over several slots uses this lock",
    "TRYAGAIN the coordinators are overloaded",
    phrases::kNoLeader,
};

std::string_view text_after(std::string_view mark, std::string_view text) {
  const size_t at = text.find(mark);
  return at == std::string_view::npos ? "" : text.substr(at + mark.size());
}

}  // namespace

ErrorKind error_kind(std::string_view error) {
  if (error.starts_with('-')) error.remove_prefix(1);
  for (const KnownError& known : kKnownErrors) {
    if (error.starts_with(known.start) && error.find(known.part) != std::string_view::npos) return known.kind;
  }
  return ErrorKind::none;
}

OutageOutcome outage_outcome(std::string_view reply, bool is_from_script) {
  if (!reply.starts_with('-')) return OutageOutcome::no_outage;
  reply.remove_prefix(1);
  const auto begins_with = [&reply](std::string_view start) { return reply.starts_with(start); };
  if (is_from_script && std::ranges::none_of(kOutageSentences, begins_with)) return OutageOutcome::no_outage;
  if (begins_with(errors::kExecAbort)) reply.remove_prefix(errors::kExecAbort.size());
  if (begins_with("TIMEOUT ")) return OutageOutcome::unknown;
  return begins_with("CLUSTERDOWN ") || begins_with("TRYAGAIN ") ? OutageOutcome::not_run : OutageOutcome::no_outage;
}

ErrorDetails error_details(std::string_view error) {
  switch (error_kind(error)) {
    case ErrorKind::invalid_rule: {
      const size_t end = error.rfind("': ");  // the rule may have these characters too
      return {text_after("'", error.substr(0, end)), error.substr(end + 3)};
    }
    case ErrorKind::no_permission:
      return {.subject = text_after(" to run the '", error.substr(0, error.rfind('\'')))};
    case ErrorKind::not_leader:
      return {.subject = error.substr(error.rfind(' ') + 1)};
    case ErrorKind::other_refusal:
      return {.reason = text_after(": ", error)};
    default:
      return {};
  }
}

}  // namespace chainring::protocol
