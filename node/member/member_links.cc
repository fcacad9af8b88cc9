#include "node/member/member_links.h"

#include <algorithm>

namespace chainring::node {
namespace {

constexpr size_t kCopyBacklogMax = size_t{256} << 10;   // unsent bytes of copies on a learner's link
constexpr Micros kAskedForMin = 60 * kMicrosPerSecond;  // how long a link is kept that link_to() has asked for

}  // namespace

size_t MemberLinks::count_up() const {
  return static_cast<size_t>(
      std::count_if(links_.begin(), links_.end(), [](const auto& link) { return link.second->up(); }));
}

Micros MemberLinks::next_tick() const {
  Micros next = kNever;
  for (const auto& [member, link] : links_) next = std::min(next, link->next_tick());
  return next;
}

void MemberLinks::update() {
  has_changed_ = false;
  std::vector<MemberId>& wanted = wanted_ = store_.chains().membership().wanted_links();
  const auto want = [&](MemberId member) {
    const auto at = std::ranges::lower_bound(wanted, member);
    if (at == wanted.end() || *at != member) wanted.insert(at, member);
  };
  std::erase_if(asked_for_, [this](const auto& one) { return one.second <= view_.now.mono; });
  for (const auto& [member, until] : asked_for_) want(member);
  for (const auto& [member, trips] : watched_) want(member);
  for (const MemberId member : accused_) want(member);
  std::erase_if(wanted, [this](MemberId member) { return is_gone(member); });
  std::erase_if(links_, [&](const auto& link) {
    const bool over = !std::binary_search(wanted.begin(), wanted.end(), link.first);
    if (over) note_open(link.first, kNoConn);
    return over;
  });
  for (const MemberId member : wanted) {
    const protocol::TableMember* listed = view_.table.member(member);
    std::unique_ptr<peer::PeerLink>& link = links_[member];
    if (!link) {
      link = std::make_unique<peer::PeerLink>(transport_, random_, peer::PeerTarget{peer::PeerRole::node},
                                              Address{listed->host, listed->port});
    }
    link->set_keepalive(view_.lease_length());
    link->tick(view_.now.mono, view_.identity);
    note_open(member, link->up() ? link->conn() : kNoConn);
    if (!link->take_stall()) continue;
    // If this host is at fault, its other links stall too. That tells the leader which end to exclude.
    for (const auto& [id, other] : links_) other->send_large_ping();
  }
}

// A later incarnation may answer at its address. That takes each link for the only one from this node, and would close
// the one that is meant for it. So may a process with another name, when a node has changed its number of workers.
bool MemberLinks::is_gone(MemberId member) const {
  const protocol::TableMember* const listed = view_.table.member(member);
  return listed == nullptr || listed->state == protocol::MemberState::gone || ring::contains(displaced_, member);
}

void MemberLinks::note_open(MemberId member, ConnId link) {
  const ConnId before = std::exchange(open_[member], link);
  if (before != kNoConn && before != link) closed_.push_back(before);
  if (link == kNoConn) open_.erase(member);
}

void MemberLinks::note_accepted(Incarnation peer, ConnId link) {
  accepted_[peer] = link;
  send_cut(link);
}

void MemberLinks::send_cut() {
  for (const auto& [peer, link] : accepted_) send_cut(link);
  for (const auto& [member, link] : links_) {
    if (link->up()) send_cut(link->conn());
  }
}

void MemberLinks::send_cut(ConnId link) {
  if (view_.cut.number() != 0)
    protocol::send_frame(transport_, link, protocol::FrameType::cut, protocol::CutNumber{view_.cut.number()});
}

void MemberLinks::note_closed(Incarnation peer, ConnId link) {
  if (link_from(peer) == link) accepted_.erase(peer);
  silent_.erase(link);
  closed_.push_back(link);
}

void MemberLinks::note_silence(ConnId link, bool is_silent) {
  if (!is_silent) {
    silent_.erase(link);
  } else if (silent_.insert(link).second) {
    fallen_silent_.push_back(link);
  }
}

bool MemberLinks::is_silent(MemberId member) const {
  const auto link = links_.find(member);
  return is_gone(member) || (link != links_.end() && link->second->silent(view_.now.mono, view_.lease_length()));
}

ConnId MemberLinks::link_from(Incarnation peer) const {
  const auto at = accepted_.find(peer);
  return at == accepted_.end() ? kNoConn : at->second;
}

std::optional<ConnId> MemberLinks::link_to(MemberId member) {
  if (const auto at = links_.find(member); at != links_.end() && at->second->up()) return at->second->conn();
  if (is_gone(member)) return std::nullopt;
  if (const ConnId conn = link_from(view_.table.member(member)->incarnation);
      conn != kNoConn && !silent_.contains(conn))
    return conn;
  has_changed_ = true;
  asked_for_[member] = view_.now.mono + kAskedForMin;
  return std::nullopt;
}

std::vector<MemberId> MemberLinks::silent_members() {
  const std::set<MemberId> before = std::exchange(accused_, {});
  for (const auto& [member, link] : links_) {
    const bool stays_bad = !link->up() && (link->is_stalled() || before.contains(member));
    // A transaction or a move of keys may need the link although no record waits for it.
    if (stays_bad || (link->silent(view_.now.mono, view_.lease_length()) &&
                      (asked_for_.contains(member) || store_.chains().membership().waits_for(member))))
      accused_.insert(member);
  }
  return {accused_.begin(), accused_.end()};
}

void MemberLinks::follow_table() {
  std::vector<const protocol::TableMember*> members;
  members.reserve(view_.table.message().members.size());
  for (const protocol::TableMember& member : view_.table.message().members) members.push_back(&member);
  in_other_zones_.clear();
  for (const protocol::TableMember* const one : members) {
    if (one->is_in_other_zone_than(view_.settings.text(Setting::failure_zone))) in_other_zones_.push_back(one->id);
  }
  std::ranges::sort(in_other_zones_);
  displaced_.clear();
  for (const protocol::TableMember* const one : members) {
    const auto has_its_address = [&](const protocol::TableMember* other) {
      return other->id > one->id && other->port == one->port && other->host == one->host;
    };
    if (one->state == protocol::MemberState::absent && std::ranges::any_of(members, has_its_address))
      displaced_.push_back(one->id);
  }
  if (!witnesses_.follow(members)) return;
  const std::vector<MemberId> watched = witnesses_.watched_by(view_.self);
  std::erase_if(watched_, [&](const auto& one) { return !std::ranges::binary_search(watched, one.first); });
  for (const MemberId member : watched) watched_.try_emplace(member);
}

// A ping waits behind the records on its link, as a write does.
void MemberLinks::ping_watched() {
  for (auto& [member, trips] : watched_) {
    const auto link = links_.find(member);
    if (trips.is_waiting() || link == links_.end()) continue;
    trips.asked(view_.now.mono);
    link->second->send(protocol::FrameType::timed_ping, protocol::Ping{});
  }
}

std::vector<protocol::WatchedMember> MemberLinks::watched() const {
  using enum protocol::Contact;
  std::vector<protocol::WatchedMember> reports;
  for (const auto& [member, link] : links_) {
    const auto trips = watched_.find(member);
    if (trips == watched_.end()) {
      if (accused_.contains(member)) reports.push_back({member, link->is_stalled() ? stalled : silent});
      continue;
    }
    const bool is_silent = accused_.contains(member) || link->silent(view_.now.mono, view_.lease_length() / 2);
    protocol::Contact contact = is_silent ? silent : heard;
    if (link->is_stalled()) contact = stalled;
    if (link->is_refused() && trips->second.is_waiting()) contact = refused;
    reports.push_back({member, contact, trips->second.lateness()});
  }
  return reports;
}

[[gnu::always_inline]] inline void MemberLinks::on_frame(MemberId member, peer::PeerLink& link,
                                                         const protocol::Frame& frame) {
  switch (frame.type) {
    case protocol::FrameType::pong:
      if (copies_[member].answered(view_.now.mono)) link.send(protocol::FrameType::ping, protocol::Ping{});
      return;
    case protocol::FrameType::timed_pong:
      if (const auto trips = watched_.find(member); trips != watched_.end()) trips->second.answered(view_.now.mono);
      return;
    case protocol::FrameType::unheard:
      return link.on_unheard(frame, view_.now.mono);
    case protocol::FrameType::busy:  // only a sign of life
      return;
    default:
      return handler_.on_peer_frame(link.theirs(), member, link.conn(), frame);
  }
}

bool MemberLinks::on_event(const NetEvent& event) {
  const auto at =
      std::find_if(links_.begin(), links_.end(), [&](const auto& link) { return link.second->conn() == event.conn; });
  if (at == links_.end()) return false;
  const MemberId member = at->first;
  peer::PeerLink& link = *at->second;
  const peer::PeerLink::Change change = link.on_event(event, view_.now.mono, view_.identity);
  if (change == peer::PeerLink::Change::up) {
    has_changed_ = true;
    const protocol::TableMember* listed = view_.table.member(member);
    if (listed == nullptr || link.theirs().incarnation != listed->incarnation) {
      link.drop(view_.now.mono);  // the node was restarted, and is a new, empty member [new-incarnation]
      return true;
    }
    send_cut(link.conn());
    copies_.erase(member);
    store_.chains().link_up(member);
    const auto trips = watched_.find(member);
    if (trips != watched_.end() && trips->second.is_waiting())
      link.send(protocol::FrameType::timed_ping, protocol::Ping{});
  }
  link.frames(view_.now.mono, [this, at](const protocol::Frame& frame) { on_frame(at->first, *at->second, frame); });
  has_changed_ |= !link.up();
  return true;
}

size_t MemberLinks::room(MemberId member, bool is_resting) const {
  const auto at = links_.find(member);
  if (at == links_.end() || !at->second->up() || store_.memory.member_levels().waits(member)) return 0;
  const size_t unsent = transport_.unsent(at->second->conn());
  if (unsent >= kCopyBacklogMax) return 0;
  const size_t owed = store_.chains().copies().owed_bytes(member);
  if (is_resting) return owed;
  const auto copies = copies_.find(member);
  const size_t window = copies == copies_.end() ? CopyWindow().room() : copies->second.room();
  return std::max(owed, std::min(window, kCopyBacklogMax - unsent));
}

ConnId MemberLinks::link_for(const ChainMessage& message) const {
  if (message.way == ChainMessage::Way::dialled) {
    const auto at = links_.find(message.to);
    return at != links_.end() && at->second->up() ? at->second->conn() : kNoConn;
  }
  const protocol::TableMember* listed = view_.table.member(message.to);
  return listed == nullptr ? kNoConn : link_from(listed->incarnation);
}

// The link's output takes the payload over.
[[gnu::noinline]] void MemberLinks::send_long(ConnId link, ChainMessage& message) {
  protocol::write_frame(transport_, link, protocol::label(message.type, transport_), *offer(std::move(message.payload)),
                        message.tail == nullptr ? std::string_view() : message.tail->view());
}

void MemberLinks::send_messages() {
  for (ChainMessage& message : store_.chains().take_messages()) {
    const ConnId link = link_for(message);
    std::string* const out = link == kNoConn ? nullptr : transport_.output(link);
    // Without a link the message is dropped. Its content is sent again when the link comes up.
    if (out == nullptr) continue;
    const size_t bytes = message.payload.size() + (message.tail == nullptr ? 0 : message.tail->size());
    if (bytes > kUnsharedBytesMax) {
      send_long(link, message);
    } else {
      protocol::append_frame(*out, protocol::label(message.type, transport_),
                             [&](std::string& body) { body.append(message.payload); });
    }
    if (std::ranges::binary_search(in_other_zones_, message.to)) cross_zone_bytes_ += bytes;
    const bool copies = message.type == protocol::FrameType::copy_part || message.type == protocol::FrameType::catch_up;
    if (copies && copies_[message.to].sent(bytes, view_.now.mono)) {
      protocol::send_frame(transport_, link, protocol::FrameType::ping, protocol::Ping{});
    }
  }
  // A hint follows the record that has made its key, if they take the same link.
  if (store_.read_hints.has_messages()) {
    store_.read_hints.send([this](MemberId member) {
      const std::optional<ConnId> link = is_silent(member) ? std::nullopt : link_to(member);
      return link ? transport_.output(*link) : nullptr;
    });
  }
  // These come last, so that an offer follows the evictions of its turn.
  for (const Eviction::Message& message : store_.eviction.take_messages()) {
    const std::optional<ConnId> link = link_to(message.to);
    std::string* const out = link ? transport_.output(*link) : nullptr;
    if (out != nullptr)
      protocol::append_frame(*out, {message.type, message.version},
                             [&](std::string& body) { body.append(message.payload); });
  }
}

}  // namespace chainring::node
