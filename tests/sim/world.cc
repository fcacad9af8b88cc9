#include "tests/sim/world.h"

#include <algorithm>
#include <cstdio>

#include "base/check.h"
#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr Micros kWorldBegins = 10 * kMicrosPerSecond;  // so that no clock reads zero
constexpr Millis kWallBegins = 1'700'000'000'000;
constexpr Micros kTurnDelayMost = 100;               // a scheduler's wake-up
constexpr Micros kDialAgain = 50 * kMicrosPerMilli;  // while a cut keeps a stream from coming up
constexpr Micros kBreakNoticedWithin = 100 * kMicrosPerMilli;
constexpr Micros kLateLeast = 100 * kMicrosPerMilli;
constexpr Micros kLateMost = 1500 * kMicrosPerMilli;
constexpr size_t kTakenAtOnce = kOutputLowWater;  // by the system, of one write
constexpr size_t kSegmentBytes = 256 * 1024;      // longer writes arrive in segments
constexpr size_t kPacketBytes = 32 * 1024;        // limited sockets take output in such pieces
constexpr Micros kTurnTakesLeast = 20;            // of a slowed host
constexpr Micros kTurnTakesMost = 100;
constexpr size_t kStreamsAlwaysSwept = 1000;
constexpr size_t kInputKeptBytesMax = 16 * 1024;  // of the buffer of an end that has consumed everything

}  // namespace

Result<uint16_t> SimTransport::listen(const Address& address) {
  World::Host& host = world_.hosts_[host_];
  const uint16_t port = host.has_port(address.port) ? address.port : host.port;
  host.listening.insert(port);
  return port;
}

void SimTransport::stop_listening() { world_.hosts_[host_].listening.clear(); }

void SimTransport::stop_listening_at(uint16_t port) { world_.hosts_[host_].listening.erase(port); }

uint16_t SimTransport::accepted_at(ConnId conn) const {
  const World::End* end = world_.end_of(conn, host_, life_);
  return end == nullptr ? 0 : end->accepted_at;
}

ConnId SimTransport::connect(const Address& address) {
  const uint64_t stream = world_.next_stream_++;
  World::Stream& made = world_.streams_[stream];
  made.ends[0].host = host_;
  made.ends[0].life = life_;
  made.ends[0].open = true;
  const uint16_t port = address.port;
  const bool may_be_late = world_.extra_delay || !world_.paths_.empty();
  const HostId to = may_be_late ? world_.host_at(port) : 0;
  const Micros extra = may_be_late ? world_.lateness(host_, to, 0) + world_.lateness(to, host_, 0) : 0;
  world_.at(world_.now_ + world_.delay() + extra,
            [&world = world_, stream, host = host_, life = life_, port] { world.dial(stream, host, life, port); });
  return World::conn_of(stream, 0);
}

std::string_view SimTransport::input(ConnId conn) const {
  const World::End* end = world_.end_of(conn, host_, life_);
  return end == nullptr ? std::string_view() : std::string_view(end->in).substr(end->taken);
}

void SimTransport::consume(ConnId conn, size_t bytes) {
  World::End* end = world_.end_of(conn, host_, life_);
  ASSERT(end != nullptr || bytes == 0, "a dead connection has no input to consume");
  if (end == nullptr) return;
  ASSERT(bytes <= end->in.size() - end->taken, "only what is there can be consumed");
  end->taken += bytes;
  if (end->taken == end->in.size()) {
    end->in.clear();
    end->taken = 0;
    if (end->in.capacity() > kInputKeptBytesMax) end->in.shrink_to_fit();
  }
}

std::string* SimTransport::output(ConnId conn) {
  World::End* end = world_.end_of(conn, host_, life_);
  if (end == nullptr || end->flushing) return nullptr;
  if (end->out.empty()) world_.hosts_[host_].written.push_back(conn / 2);
  return &end->out;
}

size_t SimTransport::unsent(ConnId conn) const {
  const World::End* end = world_.end_of(conn, host_, life_);
  return end == nullptr ? 0 : end->out.size() + end->backlog_bytes + world_.waiting(*end);
}

uint64_t SimTransport::backlog_sent(ConnId conn) const {
  const World::End* end = world_.end_of(conn, host_, life_);
  return end == nullptr ? 0 : end->late - world_.waiting(*end);
}

void SimTransport::set_reading(ConnId conn, bool reading) {
  World::End* end = world_.end_of(conn, host_, life_);
  if (end == nullptr || (world_.socket_bytes_ != 0 && end->reading == reading)) return;
  end->reading = reading;
  if (!reading) return;
  if (world_.socket_bytes_ == 0) end->in.append(std::exchange(end->unread, {}));
  if (end->in.size() + end->unread.size() > end->taken) world_.event(host_, {NetEvent::Kind::input, conn});
}

void SimTransport::close(ConnId conn) {
  World::End* end = world_.end_of(conn, host_, life_);
  if (end == nullptr) return;
  end->open = false;
  end->out.clear();
  const uint64_t stream = conn / 2;
  const int other = static_cast<int>(1 - conn % 2);
  const World::End& far = world_.streams_.at(stream).ends[other];
  if (world_.on_close && far.open) world_.on_close(host_, far.host);
  world_.at(world_.now_ + world_.delay(), [&world = world_, stream, other] { world.deliver_end(stream, other); });
}

void SimTransport::close_after_flush(ConnId conn) {
  if (World::End* end = world_.end_of(conn, host_, life_)) {
    end->flushing = true;
    end->reading = false;
    world_.hosts_[host_].written.push_back(conn / 2);
  }
}

std::string SimTransport::peer_name(ConnId conn) const {
  const auto at = world_.streams_.find(conn / 2);
  if (at == world_.streams_.end()) return {};
  const World::End& other = at->second.ends[1 - conn % 2];
  return concat(world_.hosts_[other.host].name, ":", conn);
}

void QuietLog::write(LogLevel level, std::string_view text) {
  if (level != LogLevel::debug) world_.say(name_, text);
}

World::World(uint64_t seed, bool verbose) : random_(seed), verbose_(verbose), now_(kWorldBegins) {}
World::~World() {
  for (Host& host : hosts_) host.process.reset();  // processes close their streams when they are destroyed
}

void World::say(std::string_view who, std::string_view what) const {
  if (on_log) on_log(who, what);
  if (!verbose_) return;
  std::printf("%10.3f ms %s: %.*s\n", static_cast<double>(now_ - kWorldBegins) / 1000.0, std::string(who).c_str(),
              static_cast<int>(what.size()), what.data());
}

HostId World::add_host(std::string name, uint16_t port, Factory factory, int32_t clock_ppm) {
  Host& host = hosts_.emplace_back();
  host.name = std::move(name);
  host.port = port;
  host.factory = std::move(factory);
  host.clock_ppm = clock_ppm;
  host.clock_set_at = now_;
  host.clock_then = now_ + static_cast<Micros>(hosts_.size()) * kMicrosPerMilli;  // no two clocks agree
  return hosts_.size() - 1;
}

Now World::local_now(HostId id) const {
  const Host& host = hosts_[id];
  const Micros passed = now_ - host.clock_set_at;
  return {host.clock_then + passed + passed * host.clock_ppm / 1'000'000,
          kWallBegins + now_ / kMicrosPerMilli + host.wall_ahead};
}

void World::set_drift(HostId id, int32_t clock_ppm) {
  Host& host = hosts_[id];
  host.clock_then = local_now(id).mono;
  host.clock_set_at = now_;
  host.clock_ppm = clock_ppm;
}

void World::set_wall(HostId host, Millis ahead) { hosts_[host].wall_ahead = ahead; }

void World::start(HostId id) {
  Host& host = hosts_[id];
  ASSERT(host.process == nullptr, "a host runs one process at a time");
  sweep();
  note_harm(Harm::down, id, false);
  ++host.life;
  host.listening.clear();
  host.paused_until = host.stall = 0;
  host.turn_scheduled = kNever;
  host.events.clear();
  host.written.clear();
  host.transport = std::make_unique<SimTransport>(*this, id, host.life);
  host.transport->version() = ClusterVersion(host.release);
  host.random = std::make_unique<SeededRandom>(random_.next());
  host.log = std::make_unique<QuietLog>(*this, host.name);
  host.process = host.factory(*host.transport, *host.random, *host.log);
  say(host.name, "starts");
  const Status started = host.process->start(local_now(id));
  ASSERT(started.ok(), "a simulated process starts");
  if (after_start) after_start(id);
  schedule_turn(id, now_);
}

void World::kill(HostId id) {
  Host& host = hosts_[id];
  if (host.process == nullptr) return;
  say(host.name, "is killed");
  if (before_kill) before_kill(id);
  note_harm(Harm::stopping, id, false);
  note_harm(Harm::down, id, true);
  const uint64_t life = host.life;
  host.process.reset();
  host.listening.clear();
  host.events.clear();
  for (const uint64_t stream : stream_ids()) {
    for (int side = 0; side < 2; ++side) {
      End& end = streams_.at(stream).ends[side];
      if (end.host != id || end.life != life || !end.open) continue;
      end.open = false;
      const int other = 1 - side;
      at(now_ + delay(), [this, ended = stream, other] { deliver_end(ended, other); });
    }
  }
}

void World::request_stop(HostId id) {
  if (hosts_[id].process == nullptr) return;
  say(hosts_[id].name, "is asked to end");
  note_harm(Harm::stopping, id, true);
  hosts_[id].process->request_stop(local_now(id));
  schedule_turn(id, now_);
}

void World::wake(HostId id) { schedule_turn(id, now_); }

void World::pause(HostId id, Micros length) {
  if (hosts_[id].process == nullptr) return;
  say(hosts_[id].name, concat("is paused for ", length / kMicrosPerMilli, " ms"));
  note_harm_for(Harm::frozen, id, length);
  hosts_[id].paused_until = std::max(hosts_[id].paused_until, now_ + length);
  schedule_turn(id, hosts_[id].paused_until);
}

void World::stall(HostId id, Micros length) {
  if (hosts_[id].process == nullptr) return;
  say(hosts_[id].name, concat("stalls for ", length / kMicrosPerMilli, " ms in its next turn"));
  hosts_[id].stall = length;
}

void World::slow(HostId id, uint32_t factor) {
  say(hosts_[id].name, concat("is slowed by ", factor));
  hosts_[id].slowed = factor;
  note_harm(Harm::frozen, id, factor > 1);
}

void World::cut(HostId from, HostId to, bool cut) {
  paths_[{from, to}].is_cut = cut;
  record_.set(Harm::network, from, to, cut, now_);
  if (verbose_) say(hosts_[from].name, concat(cut ? "is cut from " : "is joined again to ", hosts_[to].name));
  if (!cut) resume_streams(from, to);
}

void World::drop_large_packets(HostId from, HostId to, bool drops) {
  paths_[{from, to}].drops_large = drops;
  record_.set(Harm::network, from, to, drops, now_);
  if (!drops) resume_streams(from, to);
}

void World::delay_path(HostId from, HostId to, Micros delay) {
  paths_[{from, to}].delay = delay;
  record_.set(Harm::network, from, to, delay > 0, now_);
}

void World::resume_streams(HostId from, HostId to) {
  for (const uint64_t stream : stream_ids()) {
    for (int side = 0; side < 2; ++side) {
      const auto at_stream = streams_.find(stream);
      if (at_stream == streams_.end()) break;
      if (at_stream->second.ends[side].host != to || at_stream->second.ends[1 - side].host != from) continue;
      if (faults_.stalls_last && !at_stream->second.ends[side].stalled.empty()) continue;
      for (std::string& bytes : std::exchange(at_stream->second.ends[side].stalled, {})) {
        deliver(stream, side, std::move(bytes));
      }
      if (std::exchange(at_stream->second.ends[side].end_stalled, false)) deliver_end(stream, side);
    }
  }
}

void World::heal_all() {
  record_.end_all(Harm::network, now_);
  for (const auto& [way, faults] : std::exchange(paths_, {})) {
    if (faults.is_cut || faults.drops_large) cut(way.first, way.second, false);
  }
}

World::Path World::path(HostId from, HostId to) const {
  const auto at = paths_.find({from, to});
  return at == paths_.end() ? Path() : at->second;
}

Micros World::lateness(HostId from, HostId to, size_t bytes) const {
  return path(from, to).delay + (extra_delay ? extra_delay(from, to, bytes) : 0);
}

Micros World::between(Millis least, Millis most) {
  const auto spread = static_cast<uint64_t>((most - least) * kMicrosPerMilli);
  return least * kMicrosPerMilli + static_cast<Micros>(random_.below(spread));
}

Micros World::delay() {
  // Mostly short, now and then long, as on a busy machine.
  const Micros most = random_.percent(2) ? faults_.delay_most * 10 : faults_.delay_most;
  return faults_.delay_least + static_cast<Micros>(random_.below(static_cast<uint64_t>(most)));
}

World::End* World::end_of(ConnId conn, HostId host, uint64_t life) {
  const auto at = streams_.find(conn / 2);
  if (at == streams_.end()) return nullptr;
  End& end = at->second.ends[conn % 2];
  return end.open && end.host == host && end.life == life ? &end : nullptr;
}

HostId World::host_at(uint16_t port) const {
  const auto found = std::ranges::find_if(hosts_, [port](const Host& host) { return host.has_port(port); });
  ASSERT(found != hosts_.end(), "every address of a simulated world has a host");
  return static_cast<HostId>(found - hosts_.begin());
}

void World::dial(uint64_t stream, HostId from, uint64_t life, uint16_t port) {
  if (end_of(conn_of(stream, 0), from, life) == nullptr) return;  // the process has closed the connection meanwhile
  const HostId to = host_at(port);
  const Host* const target = &hosts_[to];
  if (is_cut(from, to) || is_cut(to, from)) {
    return at(now_ + kDialAgain, [=, this] { dial(stream, from, life, port); });
  }
  if (target->process == nullptr || !target->listening.contains(port)) return deliver_end(stream, 0);  // refused
  End& end = streams_[stream].ends[1];
  end.host = to;
  end.life = target->life;
  end.accepted_at = port;
  end.open = true;
  sweep();
  event(to, {NetEvent::Kind::accepted, conn_of(stream, 1)});
  event(from, {NetEvent::Kind::connected, conn_of(stream, 0)});
}

void World::send(uint64_t stream, int from_side, Micros leaves) {
  Stream& state = streams_[stream];
  End& from = state.ends[from_side];
  std::string bytes = std::exchange(from.out, {});
  if (state.broken) return;
  if (on_send) on_send(from.host, state.ends[1 - from_side].host, bytes);
  if (faults_.breaks_per_100k + faults_.late_per_100k > 0) {
    const uint64_t chance = random_.below(100'000);
    if (chance < faults_.breaks_per_100k) return break_stream(stream);
    if (chance < faults_.breaks_per_100k + faults_.late_per_100k) {
      return deliver_late(stream, from_side, std::move(bytes));
    }
  }
  if (socket_bytes_ != 0) return queue_output(stream, from_side, bytes, leaves);
  if (bytes.size() <= kSegmentBytes) return send_segment(stream, from_side, std::move(bytes), leaves);
  for (size_t sent = 0; sent < bytes.size(); sent += kSegmentBytes) {
    send_segment(stream, from_side, bytes.substr(sent, kSegmentBytes), leaves);
  }
}

void World::send_segment(uint64_t stream, int from_side, std::string bytes, Micros leaves) {
  const int side = 1 - from_side;
  const Micros left = pass_link(stream, from_side, bytes.size(), leaves);
  End& to = streams_[stream].ends[side];
  const Micros extra = lateness(streams_[stream].ends[from_side].host, to.host, bytes.size());
  to.last_arrival = std::max(to.last_arrival + 1, left + delay() + extra);
  at(to.last_arrival,
     [this, stream, side, bytes = std::move(bytes)]() mutable { deliver(stream, side, std::move(bytes)); });
}

Micros World::pass_link(uint64_t stream, int from_side, size_t bytes, Micros leaves) {
  End& from = streams_[stream].ends[from_side];
  if (bytes <= kTakenAtOnce && from.late_until <= leaves) return leaves;
  from.late += bytes;
  from.late_until = std::max(from.late_until, leaves) + static_cast<Micros>(bytes) / faults_.bytes_per_us;
  at(from.late_until, [this, stream, from_side] {
    const auto state = streams_.find(stream);
    if (state == streams_.end() || state->second.ends[from_side].late_until > now_) return;
    event(state->second.ends[from_side].host, {NetEvent::Kind::drained, conn_of(stream, from_side)});
  });
  return from.late_until;
}

size_t World::waiting(const End& end) const {
  return static_cast<size_t>(std::max<Micros>(0, end.late_until - now_) * faults_.bytes_per_us);
}

void World::queue_output(uint64_t stream, int from_side, std::string_view bytes, Micros leaves) {
  End& from = streams_.at(stream).ends[from_side];
  for (size_t at = 0; at < bytes.size(); at += kPacketBytes) from.backlog.emplace_back(bytes.substr(at, kPacketBytes));
  from.backlog_bytes += bytes.size();
  from.awaits_drained = from.awaits_drained || from.backlog_bytes > kOutputLowWater;
  from.link_free_at = std::max(from.link_free_at, leaves);
  fill_socket(stream, from_side, socket_bytes_);
}

size_t World::fill_socket(uint64_t stream, int from_side, size_t socket_bytes) {
  End& from = streams_.at(stream).ends[from_side];
  const size_t before = from.backlog_bytes;
  while (from.open && !from.backlog.empty() && from.in_sockets < socket_bytes) {
    const size_t size = from.backlog.front().size();
    from.backlog_bytes -= size;
    from.in_sockets += size;
    from.link_free_at = std::max(from.link_free_at, now_) + static_cast<Micros>(size) / faults_.bytes_per_us;
    send_segment(stream, from_side, std::move(from.backlog.front()), from.link_free_at);
    from.backlog.pop_front();
  }
  if (from.backlog.empty() && std::exchange(from.awaits_drained, false)) {
    event(from.host, {NetEvent::Kind::drained, conn_of(stream, from_side)});
  }
  return before - from.backlog_bytes;
}

void World::read_socket(ConnId conn) {
  const int from_side = static_cast<int>(1 - conn % 2);
  Stream& state = streams_.at(conn / 2);
  End& to = state.ends[conn % 2];
  if (!to.reading || to.unread.empty()) return;
  End& from = state.ends[from_side];
  from.in_sockets -= std::min(from.in_sockets, to.unread.size());  // deliver_late() has not counted its bytes
  if (to.taken > to.in.size() / 2) to.in.erase(0, std::exchange(to.taken, 0));
  to.in.append(to.unread);
  to.unread.clear();
  from.late += fill_socket(conn / 2, from_side, socket_bytes_);
}

World::Buffered World::buffered(HostId host) const {
  Buffered sum;
  for (const auto& [stream, state] : streams_) {
    for (const End& end : state.ends) {
      if (end.host != host || !end.open) continue;
      sum.input += end.in.size() - end.taken;
      sum.output += end.backlog_bytes;
    }
  }
  return sum;
}

bool World::at_rest() const {
  const bool all_have_turns = std::all_of(hosts_.begin(), hosts_.end(), [this](const Host& host) {
    return host.process == nullptr || (host.stall == 0 && host.paused_until <= now_);
  });
  return all_have_turns && std::all_of(streams_.begin(), streams_.end(), [](const auto& stream) {
           const Stream& state = stream.second;
           return state.ends[0].open == state.ends[1].open && !(state.broken && state.ends[0].open);
         });
}

void World::break_stream(uint64_t stream) {
  counts_.add(Fault::stream_broken);
  streams_[stream].broken = true;
  const End* const ends = streams_[stream].ends;
  record_.add({Harm::network, ends[0].host, ends[1].host, now_, now_ + kBreakNoticedWithin});
  for (int side = 0; side < 2; ++side) {
    at(now_ + static_cast<Micros>(random_.below(kBreakNoticedWithin)), [this, stream, side] {
      const auto state = streams_.find(stream);
      if (state == streams_.end() || !state->second.ends[side].open) return;
      state->second.ends[side].open = false;
      event(state->second.ends[side].host, {NetEvent::Kind::closed, conn_of(stream, side)});
    });
  }
}

// The sender loses the stream at once and will connect again. The receiver gets the bytes, and the end of the stream,
// only later.
void World::deliver_late(uint64_t stream, int from_side, std::string bytes) {
  counts_.add(Fault::stream_late);
  fill_socket(stream, from_side, SIZE_MAX);
  Stream& state = streams_[stream];
  End& from = state.ends[from_side];
  End& to = state.ends[1 - from_side];
  from.open = false;
  event(from.host, {NetEvent::Kind::closed, conn_of(stream, from_side)});
  const Micros late = kLateLeast + static_cast<Micros>(random_.below(kLateMost - kLateLeast));
  to.last_arrival = std::max(to.last_arrival + 1, now_ + late);
  record_.add({Harm::network, from.host, to.host, now_, to.last_arrival});
  const int side = 1 - from_side;
  at(to.last_arrival,
     [this, stream, side, bytes = std::move(bytes)]() mutable { deliver(stream, side, std::move(bytes)); });
  at(to.last_arrival + 1, [this, stream, side] { deliver_end(stream, side); });
}

void World::deliver(uint64_t stream, int side, std::string bytes) {
  const auto at_stream = streams_.find(stream);
  if (at_stream == streams_.end()) return;
  End& end = at_stream->second.ends[side];
  if (!end.open || at_stream->second.broken || hosts_[end.host].life != end.life) return;
  const Path way = path(at_stream->second.ends[1 - side].host, end.host);
  if (!end.stalled.empty() || way.is_cut || (way.drops_large && bytes.size() > kPacketBytesMax)) {
    end.stalled.push_back(std::move(bytes));
    return;
  }
  (end.reading && socket_bytes_ == 0 ? end.in : end.unread).append(bytes);
  if (end.reading) event(end.host, {NetEvent::Kind::input, conn_of(stream, side)});
}

void World::deliver_end(uint64_t stream, int side) {
  const auto at_stream = streams_.find(stream);
  if (at_stream == streams_.end()) return;
  End& end = at_stream->second.ends[side];
  if (!end.open) return;
  const End& other = at_stream->second.ends[1 - side];
  if (!end.stalled.empty() || (other.life != 0 && is_cut(other.host, end.host))) {
    end.end_stalled = true;
    return;
  }
  if (now_ < end.last_arrival) {  // after the bytes that were sent before
    return at(end.last_arrival + 1, [this, stream, side] { deliver_end(stream, side); });
  }
  // As with a socket, a process has a turn with the last bytes before it learns of the end.
  const ConnId conn = conn_of(stream, side);
  const Host& host = hosts_[end.host];
  const std::vector<NetEvent>& waiting = host.events;
  const bool runs = host.process != nullptr && host.life == end.life;
  if (runs && std::any_of(waiting.begin(), waiting.end(), [conn](const NetEvent& e) { return e.conn == conn; })) {
    return at(now_ + kTurnDelayMost, [this, stream, side] { deliver_end(stream, side); });
  }
  if (runs && host.reads_to_end && !end.unread.empty())
    return at(now_ + kMicrosPerMilli, [this, stream, side] { deliver_end(stream, side); });
  end.open = false;
  if (host.life == end.life) event(end.host, {NetEvent::Kind::closed, conn});
}

void World::event(HostId host, NetEvent happened) {
  if (hosts_[host].process == nullptr) return;
  hosts_[host].events.push_back(happened);
  schedule_turn(host, now_ + 1 + static_cast<Micros>(random_.below(kTurnDelayMost)));
}

void World::schedule_turn(HostId id, Micros time) {
  Host& host = hosts_[id];
  time = std::max(time, host.paused_until);
  if (host.turn_scheduled <= time && host.turn_scheduled >= now_) return;
  host.turn_scheduled = time;
  at(time, [this, id, life = host.life, time] {
    Host& owner = hosts_[id];
    if (owner.life != life || owner.turn_scheduled != time) return;
    owner.turn_scheduled = kNever;
    if (now_ < owner.paused_until) return schedule_turn(id, owner.paused_until);
    turn(id);
  });
}

void World::turn(HostId id) {
  Host& host = hosts_[id];
  if (host.process == nullptr) return;
  std::vector<NetEvent> events = std::exchange(host.events, {});
  std::erase_if(events, [&](const NetEvent& e) {
    // Drops events of streams that this process has closed itself, or that ended after an earlier event.
    return e.kind != NetEvent::Kind::closed && end_of(e.conn, id, host.life) == nullptr;
  });
  for (const NetEvent& happened : events) {
    if (socket_bytes_ != 0 && happened.kind == NetEvent::Kind::input) read_socket(happened.conn);
  }
  if (code_begins) code_begins(id);
  host.process->turn(local_now(id), events);
  if (code_ended) code_ended(id);
  const Micros leaves = now_ + cost_of_turn(id);
  send_written(id, leaves);
  host.paused_until = std::max(host.paused_until, leaves);
  if (after_turn) after_turn(id);
  if (host.process->finished()) {
    say(host.name, concat("ends: ", host.process->outcome().message()));
    if (on_end) on_end(id);
    kill(id);
    return;
  }
  schedule_wake(id);
}

Micros World::cost_of_turn(HostId id) {
  Host& host = hosts_[id];
  Micros cost = std::exchange(host.stall, 0) + (turn_cost ? turn_cost(id) : 0);
  if (cost > 0) note_harm_for(Harm::frozen, id, cost);
  if (host.slowed > 1) {
    const Micros takes = kTurnTakesLeast + static_cast<Micros>(random_.below(kTurnTakesMost - kTurnTakesLeast));
    cost += takes * host.slowed;
  }
  return cost;
}

void World::send_written(HostId id, Micros leaves) {
  Host& host = hosts_[id];
  std::vector<uint64_t> written = std::exchange(host.written, {});
  std::sort(written.begin(), written.end());
  written.erase(std::unique(written.begin(), written.end()), written.end());
  if (dies_sending) lose_some(id, written);
  for (const uint64_t stream : written) {
    for (int side = 0; side < 2; ++side) {
      const auto state = streams_.find(stream);
      if (state == streams_.end()) break;
      End& end = state->second.ends[side];
      if (end.host != id || end.life != host.life || !end.open) continue;
      if (!end.out.empty()) send(stream, side, leaves);
      if (!end.flushing) continue;
      fill_socket(stream, side, SIZE_MAX);
      end.open = false;
      at(leaves + delay(), [this, stream, other = 1 - side] { deliver_end(stream, other); });
    }
  }
}

void World::lose_some(HostId id, const std::vector<uint64_t>& written) {
  std::vector<End*> ends;
  std::vector<std::string_view> outputs;
  for (const uint64_t stream : written) {
    const auto state = streams_.find(stream);
    if (state == streams_.end()) continue;
    for (End& end : state->second.ends) {
      if (end.host != id || end.life != hosts_[id].life || !end.open || end.out.empty()) continue;
      ends.push_back(&end);
      outputs.emplace_back(end.out);
    }
  }
  if (!dies_sending(id, outputs)) return;
  for (End* const end : ends) {
    if (random_.percent(50)) end->out.clear();
  }
}

std::vector<uint64_t> World::stream_ids() const {
  std::vector<uint64_t> ids;
  ids.reserve(streams_.size());
  for (const auto& [stream, state] : streams_) ids.push_back(stream);
  std::sort(ids.begin(), ids.end());
  return ids;
}

// A large world is swept only when its streams have doubled, since a sweep for each new stream takes quadratic time.
void World::sweep() {
  if (streams_.size() > kStreamsAlwaysSwept && streams_.size() < 2 * swept_size_) return;
  std::erase_if(streams_,
                [](const auto& stream) { return !stream.second.ends[0].open && !stream.second.ends[1].open; });
  swept_size_ = streams_.size();
}

void World::schedule_wake(HostId id) {
  const Micros wake = hosts_[id].process->next_wake();
  if (wake == kNever) return;
  schedule_turn(id, now_ + std::max<Micros>(1, wake - local_now(id).mono));
}

void World::at(Micros time, std::function<void()> action) {
  actions_.push({std::max(time, now_), order_++, std::move(action)});
}

bool World::step() {
  if (actions_.empty()) return false;
  // priority_queue gives const access only; the action is moved out just before it is popped.
  Action action = std::move(const_cast<Action&>(actions_.top()));
  actions_.pop();
  now_ = action.time;
  action.run();
  return true;
}

void World::run_until(Micros time) {
  while (!actions_.empty() && actions_.top().time <= time) step();
  now_ = std::max(now_, time);
}

}  // namespace chainring::sim
