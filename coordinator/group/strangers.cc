#include "coordinator/group/strangers.h"

#include <algorithm>

namespace chainring::coordinator {

bool Strangers::on_dial(const peer::PeerIdentity& who) {
  if (!strangers_.contains(who.incarnation)) {
    forget_silent();
    if (strangers_.size() >= kStrangersMax) return false;
  }
  Stranger& stranger = strangers_[who.incarnation];
  stranger.node.name = who.id;
  stranger.node.cluster_id = who.cluster_id;
  stranger.dialled_at = env_.now.mono;
  const VersionOffer own = env_.version().offer();
  if (const WireVersion common = common_version(own, who.versions);
      !own.speaks(common) || !who.versions.speaks(common)) {
    stranger.has_slots = who.role == peer::PeerRole::node;
    return false;
  }
  return env_.now.mono >= stranger.ask_at && (!stranger.has_stated || is_replaced(who.cluster_id));
}

void Strangers::adopt(ConnId conn, const peer::PeerIdentity& who) {
  Stranger& stranger = strangers_.at(who.incarnation);
  close(stranger);
  stranger.link = conn;
  stranger.ask_at = env_.now.mono + kAskedAgainAfter;
  links_[conn] = who.incarnation;
  if (is_replaced(who.cluster_id)) env_.send(conn, FrameType::restart, protocol::RestartOrder{});
  env_.send(conn, FrameType::statement_wanted, protocol::Ping{});
}

std::optional<protocol::TableStatement> Strangers::on_event(const NetEvent& event) {
  const Incarnation incarnation = links_.at(event.conn);
  Stranger& stranger = strangers_.at(incarnation);
  std::optional<protocol::TableStatement> statement;
  const auto on_frame = [&](const protocol::Frame& frame) {
    if (frame.type == FrameType::statement) statement = frame.read<protocol::TableStatement>();
  };
  const bool is_broken =
      event.kind == NetEvent::Kind::input && !peer::consume_frames(env_.transport, event.conn, on_frame);
  if (statement || is_broken || event.kind == NetEvent::Kind::closed) close(stranger);
  if (!statement) return std::nullopt;
  stranger.has_stated = true;
  std::vector<uint64_t> ids = statement->with_keys;
  stranger.node.may_have_keys = std::erase(ids, stranger.node.cluster_id) != 0;
  if (ids.size() <= protocol::ClusterFiles::kClustersMax) stranger.node.on_disk = std::move(ids);
  for (const protocol::TableMember& member : statement->table.members) {
    if (member.incarnation != incarnation) continue;
    stranger.node.address = {member.host, member.port};
    stranger.has_slots = !statement->table.ranges.empty();
  }
  return statement;
}

void Strangers::note_replaced(uint64_t cluster_id) {
  if (!is_replaced(cluster_id)) replaced_.push_back(cluster_id);
  if (replaced_.size() > protocol::ClusterFiles::kClustersMax) replaced_.pop_front();
}

bool Strangers::is_replaced(uint64_t cluster_id) const { return std::ranges::count(replaced_, cluster_id) != 0; }

std::vector<StrangeNode> Strangers::nodes() const {
  std::vector<StrangeNode> found;
  for (const auto& [incarnation, one] : strangers_) {
    if (one.has_slots && !is_silent(one) && !is_replaced(one.node.cluster_id)) found.push_back(one.node);
  }
  return found;
}

void Strangers::close(Stranger& stranger) {
  if (links_.erase(stranger.link) != 0) env_.transport.close(stranger.link);
  stranger.link = kNoConn;
}

void Strangers::forget_silent() {
  for (auto& [incarnation, one] : strangers_) {
    if (is_silent(one)) close(one);
  }
  std::erase_if(strangers_, [&](const auto& one) { return is_silent(one.second); });
}

}  // namespace chainring::coordinator
