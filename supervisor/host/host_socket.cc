#include "supervisor/host/host_socket.h"

#include "base/text.h"
#include "client/host_control.h"
#include "protocol/reply.h"

namespace chainring::supervisor {
namespace {

std::string answer_for_host(std::span<const std::string_view> words, HostSocket::Owner& owner) {
  std::string bytes;
  protocol::ReplyWriter reply(bytes, protocol::RespVersion::resp2);
  if (const Status member = owner.check_member(); !member.ok()) {
    reply.error(concat("ERR ", member.message()));
  } else if (words.size() == 1 && words[0] == client::kHostNodesRequest) {
    const std::vector<std::string> nodes = owner.listed_nodes();
    reply.array(nodes.size());
    for (const std::string& node : nodes) reply.bulk(node);
  } else if (words.size() == 1 && words[0] == client::kHostNewGroupRequest) {
    const Result<std::string> address = owner.start_new_group();
    address ? reply.bulk(*address) : reply.error(concat("ERR ", address.status().message()));
  } else if (words.size() == 1 && words[0] == client::kHostGenerationRequest) {
    reply.integer(static_cast<int64_t>(owner.generation()));
  } else {
    reply.error("ERR this host knows no such request; use the program of its release");
  }
  return bytes;
}

}  // namespace

void HostSocket::open(const std::string& directory, Log& log) {
  Result<client::ControlSocket> socket = client::ControlSocket::open(directory, client::kHostSocketName);
  if (!socket) return log.warning(concat("`chainring recover` cannot reach this host: ", socket.status().message()));
  socket_.emplace(*std::move(socket));
}

std::vector<pollfd> HostSocket::poll_fds() const { return socket_ ? socket_->poll_fds() : std::vector<pollfd>(); }

void HostSocket::turn(Micros now, Owner& owner) {
  if (socket_)
    socket_->turn(now, [&](std::span<const std::string_view> words) { return answer_for_host(words, owner); });
}

}  // namespace chainring::supervisor
