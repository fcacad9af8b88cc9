#include "router/sentinel/sentinel_port.h"

#include "base/text.h"
#include "protocol/redis_version.h"
#include "session/pubsub/subscriptions.h"

namespace chainring::router {
namespace {

session::RoleFacts sentinel_facts() {
  session::RoleFacts facts;
  facts.role = session::kSentinelTraits;
  return facts;
}

bool asks_for_section(std::span<const std::string_view> sections, std::string_view section) {
  return sections.empty() || std::ranges::any_of(sections, [&](std::string_view asked) {
           const std::string name = to_lower(asked);
           return name == section || name == "default" || name == "all" || name == "everything";
         });
}

}  // namespace

SentinelPort::SentinelPort(Sentinel& sentinel, const session::Quarantine& quarantine, Settings& settings,
                           Transport& transport, Random& random, Log& log)
    : sentinel_(sentinel), clients_(settings, transport, random, log, *this, quarantine, sentinel_facts()) {}

Status SentinelPort::listen() {
  const session::Environment& env = clients_.env();
  const auto wanted = static_cast<uint16_t>(env.settings.number(Setting::sentinel_port));
  if (wanted == 0) return {};
  const Result<uint16_t> port = env.transport.listen({std::string(env.settings.text(Setting::bind)), wanted});
  if (!port.ok()) return {port.status().code(), concat("sentinel-port: ", port.status().message())};
  port_ = *port;
  env.log.info(concat("answering as a Sentinel at port ", port_));
  return {};
}

bool SentinelPort::has_accepted(ConnId conn) const {
  return port_ != 0 && clients_.env().transport.accepted_at(conn) == port_;
}

// No node takes part in these subscriptions, so they are confirmed at once.
void SentinelPort::flush(Now now) {
  clients_.flush(now);
  if (const auto changes = clients_.subscriptions().take_changes()) clients_.subscriptions().known(changes->version);
}

void SentinelPort::request(const session::ClientRequest& request) {
  std::string text;
  protocol::ReplyWriter reply(text, request.resp);
  if (request.command->id == protocol::CommandId::info) {
    reply.verbatim(describe(request));
  } else if (request.command->id == protocol::CommandId::role) {
    const std::span<const std::string> names = sentinel_.view().master_names;
    reply.array(2);
    reply.bulk("sentinel");
    reply.array(names.size());
    for (const std::string& name : names) reply.bulk(name);
  } else {
    return sentinel_.request(clients_, request);
  }
  clients_.complete(request.ticket, text);
}

// The client may have given no password, so this says nothing about the host or the data.
std::string SentinelPort::describe(const session::ClientRequest& request) const {
  std::string text;
  const auto add = [&](std::string_view section, const std::string& lines) {
    if (asks_for_section(request.args.subspan(1), section)) append_text(text, text.empty() ? "" : "\r\n", lines);
  };
  add("server", concat("# Server\r\nredis_version:", protocol::kRedisVersion, "\r\nredis_mode:sentinel\r\nrun_id:",
                       sentinel_id(sentinel_.choice().self()), "\r\ntcp_port:", port_, "\r\n"));
  add("clients", concat("# Clients\r\nconnected_clients:", clients_.count(), "\r\n"));
  add("sentinel", sentinel_info(clients_.address_of(request.ticket.client), sentinel_.view()));
  return text;
}

session::CommandPlacement SentinelPort::placement(const protocol::CommandSpec& command,
                                                  std::span<const std::string_view> /*args*/) const {
  return {{}, session::not_in_transaction(command)};
}

void SentinelPort::transaction(const session::ClientTransaction& /*transaction*/) {
  ASSERT(false, "the sentinel-port refuses MULTI");
}

}  // namespace chainring::router
