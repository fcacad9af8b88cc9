// CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR.

#include <algorithm>
#include <numeric>
#include <vector>

#include "protocol/channels/listened.h"
#include "session/commands/commands.h"
#include "session/pubsub/subscription_requests.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using Mode = Tracking::Mode;

std::string overlap(std::string_view prefix, std::string_view kind, std::string_view other) {
  return concat("ERR Prefix '", prefix, "' overlaps with ", kind, " prefix '", other,
                "'. Prefixes for a single client must not overlap.");
}

bool overlaps(std::string_view one, std::string_view other) { return one.starts_with(other) || other.starts_with(one); }

// The options behind ON or OFF. Returns the error, or empty.
std::string parse_options(Clients& clients, std::span<const std::string_view> options, Mode& mode) {
  for (size_t i = 0; i < options.size(); ++i) {
    const std::string_view option = options[i];
    const bool more = i + 1 < options.size();
    if (equals_ignoring_case(option, "redirect") && more) {
      if (mode.redirect != 0) return "ERR A client can only redirect to a single other client";
      const auto id = parse_int(options[++i]);
      if (!id) return std::string(protocol::errors::kNotInteger);
      mode.redirect = static_cast<ClientId>(*id);
      mode.elsewhere = !clients.has(mode.redirect);
      if (mode.elsewhere && !clients.env().role.fronts_cluster) return std::string(Tracking::kNoSuchClient);
    } else if (equals_ignoring_case(option, "bcast")) {
      mode.broadcasts = true;
    } else if (equals_ignoring_case(option, "optin")) {
      mode.opts_in = true;
    } else if (equals_ignoring_case(option, "optout")) {
      mode.opts_out = true;
    } else if (equals_ignoring_case(option, "noloop")) {
      mode.no_loop = true;
    } else if (equals_ignoring_case(option, "prefix") && more) {
      mode.prefixes.emplace_back(options[++i]);
    } else {
      return std::string(protocol::errors::kSyntax);
    }
  }
  return {};
}

// Why the client may not track so; empty when it may. `present`: its mode so far, or nullptr.
std::string refuse_mode(const Mode& mode, const Mode* present) {
  if (!mode.broadcasts && !mode.prefixes.empty()) return "ERR PREFIX option requires BCAST mode to be enabled";
  if (present != nullptr && present->broadcasts != mode.broadcasts) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
           "with a different mode.";
  }
  if (mode.broadcasts && (mode.opts_in || mode.opts_out)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (mode.opts_in && mode.opts_out) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  const bool switches =
      present != nullptr && ((mode.opts_in && present->opts_out) || (mode.opts_out && present->opts_in));
  if (switches) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it "
           "with a different mode.";
  }
  return {};
}

// The position of the first prefix that overlaps with another of them, or their number.
size_t first_overlap(const std::vector<std::string>& prefixes) {
  std::vector<size_t> sorted(prefixes.size());
  std::iota(sorted.begin(), sorted.end(), size_t{0});
  std::ranges::sort(sorted, {}, [&](size_t at) { return std::string_view(prefixes[at]); });
  size_t first = prefixes.size();
  for (size_t shortest = 0, at = 1; at < sorted.size(); ++at) {
    if (prefixes[sorted[at]].starts_with(prefixes[sorted[shortest]])) {
      first = std::min({first, sorted[shortest], sorted[at]});
    } else {
      shortest = at;
    }
  }
  return first;
}

// Why the client may not add these prefixes to those that it has; empty when it may.
std::string refuse_prefixes(const std::vector<std::string>& prefixes, const protocol::NameSet& present) {
  if (prefixes.size() + present.size() > SubscriptionRequests::kNamesMax)
    return concat("ERR a client may track at most ", SubscriptionRequests::kNamesMax, " prefixes");
  const size_t first = first_overlap(prefixes);
  for (size_t i = 0; i < prefixes.size(); ++i) {
    const std::string& prefix = prefixes[i];
    const auto longer = present.lower_bound(prefix);
    const protocol::Listened* other = longer == present.end() ? nullptr : *longer;
    present.for_each_prefix_of(prefix, [&](const protocol::Listened& shorter) { other = &shorter; });
    if (other != nullptr && overlaps(prefix, other->name())) return overlap(prefix, "an existing", other->name());
    for (size_t j = i + 1; i == first && j < prefixes.size(); ++j) {
      if (overlaps(prefix, prefixes[j])) return overlap(prefix, "another provided", prefixes[j]);
    }
  }
  return {};
}

void caching(CommandContext& call) {
  Mode* const mode = call.clients.tracking().mode(call.client.id);
  if (mode == nullptr || !(mode->opts_in || mode->opts_out || mode->broadcasts)) {
    return call.reply.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
  }
  const bool yes = equals_ignoring_case(call.args[2], "yes");
  if (!yes && !equals_ignoring_case(call.args[2], "no")) return call.reply.error(protocol::errors::kSyntax);
  if (yes && !mode->opts_in) {
    return call.reply.error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !mode->opts_out) {
    return call.reply.error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  mode->caching = true;
  call.reply.ok();
}

void getredir(CommandContext& call) {
  const Mode* const mode = call.clients.tracking().mode(call.client.id);
  call.reply.integer(mode == nullptr ? -1 : static_cast<int64_t>(mode->redirect));
}

void trackinginfo(CommandContext& call) {
  const Mode* const mode = call.clients.tracking().mode(call.client.id);
  std::vector<std::string_view> flags = {mode == nullptr ? "off" : "on"};
  const Mode shown = mode == nullptr ? Mode() : *mode;
  if (shown.broadcasts) flags.emplace_back("bcast");
  if (shown.opts_in) flags.emplace_back("optin");
  if (shown.opts_in && shown.caching) flags.emplace_back("caching-yes");
  if (shown.opts_out) flags.emplace_back("optout");
  if (shown.opts_out && shown.caching) flags.emplace_back("caching-no");
  if (shown.no_loop) flags.emplace_back("noloop");
  if (call.clients.tracking().is_broken(shown)) flags.emplace_back("broken_redirect");
  call.reply.map(3);
  call.reply.bulk("flags");
  call.reply.set(flags.size());
  for (const std::string_view flag : flags) call.reply.bulk(flag);
  call.reply.bulk("redirect");
  call.reply.integer(mode == nullptr ? -1 : static_cast<int64_t>(shown.redirect));
  call.reply.bulk("prefixes");
  const protocol::NameSet& prefixes = call.clients.subscriptions().names(call.client.id, protocol::ChannelKind::prefix);
  call.reply.array(prefixes.size());
  for (const protocol::Listened* const prefix : prefixes) call.reply.bulk(prefix->name());
}

}  // namespace

void add_tracking_commands(HandlerTable& table) {
  set_handler(table, CommandId::client_caching, caching);
  set_handler(table, CommandId::client_getredir, getredir);
  set_handler(table, CommandId::client_trackinginfo, trackinginfo);
}

void client_tracking(Clients& clients, Client& client, std::span<const std::string_view> args) {
  Connections& connections = clients.connections();
  const bool on = equals_ignoring_case(args[2], "on");
  if (!on && !equals_ignoring_case(args[2], "off")) return connections.answer_error(client, protocol::errors::kSyntax);
  if (!clients.env().role.has_pubsub) {
    return connections.answer_error(client,
                                    "ERR coordinators do not support CLIENT TRACKING; connect to a router or a node");
  }
  Mode mode;
  std::string error = parse_options(clients, args.subspan(3), mode);
  if (error.empty() && on) error = refuse_mode(mode, clients.tracking().mode(client.id));
  if (error.empty() && on)
    error = refuse_prefixes(mode.prefixes, clients.subscriptions().names(client.id, protocol::ChannelKind::prefix));
  if (!error.empty()) return connections.answer_error(client, error);
  if (on) return clients.tracking().start(client, std::move(mode));
  clients.tracking().stop(client);
  clients.subscriptions().requests().answer(client, "+OK\r\n");
}

}  // namespace chainring::session
