#include "session/diagnostics/port_statistics.h"

#include "session/client/blocked_clients.h"
#include "session/client/connections.h"
#include "session/pubsub/tracking.h"

namespace chainring::session {
namespace {

struct BoardPost {
  uint64_t resets = 0;  // the counters and the nodes' readings are from the time after so many CONFIG RESETSTAT
  std::array<int64_t, PortFigures::kNumberCount> numbers{};
  std::string counters = {};
  std::string nodes = {};
  void fields(auto& a) {
    a(resets, counters, nodes);
    for (int64_t& number : numbers) a(number);
  }
};

BoardPost read_post(const WorkerBoard& board, uint32_t place) {
  return decode<BoardPost>(board.read(place)).value_or(BoardPost());
}

std::string bytes_of_counters(const Counters& counters) {
  std::string bytes;
  ByteWriter out(bytes);
  counters.write_to(out);
  return bytes;
}

// Empty bytes add nothing.
void add_counters(Counters& sum, std::string_view bytes) {
  ByteReader in(bytes);
  sum.add_from(in);
}

}  // namespace

PortStatistics::PortStatistics(Clients& clients) : clients_(clients), board_(clients.facts().board) {
  if (board_ == nullptr) return;
  const BoardPost former = read_post(*board_, board_->facts().own_place);
  resets_ = former.resets;
  std::copy_n(former.numbers.begin(), PortFigures::kFirstGauge, inherited_.numbers.begin());
  add_counters(inherited_.counters, former.counters);
  learn_of_nodes();
  post_at_ = 0;
}

const std::string& PortStatistics::run_id() const {
  return board_ == nullptr ? clients_.facts().run_id : board_->facts().run_id;
}

Micros PortStatistics::started_at() const {
  return board_ == nullptr ? clients_.facts().started_at : board_->facts().started_at;
}

const Counters& PortStatistics::counters() const {
  return board_ == nullptr ? clients_.connections().counters() : sum_.counters;
}

std::array<int64_t, PortFigures::kNumberCount> PortStatistics::own_numbers() const {
  Connections& connections = clients_.connections();
  auto own = inherited_.numbers;
  const auto add = [&own](PortFigures::Number which, auto value) { own[which] += static_cast<int64_t>(value); };
  if (const ProcessFigures* const process = clients_.facts().figures) {
    add(PortFigures::kCpuUser, process->cpu_user);
    add(PortFigures::kCpuSystem, process->cpu_system);
  }
  InfoWriter reads;
  if (clients_.env().role.fronts_cluster) clients_.env().backend.info("reads", reads);
  add(PortFigures::kReadsFromHeads, reads.number("from_heads").value_or(0));
  add(PortFigures::kReadsFromOthers, reads.number("from_others").value_or(0));
  add(PortFigures::kConnected, clients_.count());
  add(PortFigures::kConnectedMax, clients_.env().settings.number(Setting::maxclients));
  add(PortFigures::kBlocked, clients_.blocked().count());
  add(PortFigures::kTracking, clients_.tracking().clients());
  add(PortFigures::kBlocked, connections.paused());
  add(PortFigures::kSubscribed, connections.listening());
  add(PortFigures::kWatching, connections.watch_counts().clients());
  RecentLoad& recent = connections.recent();
  recent.sample(connections.counters(), clients_.env().now.mono);
  add(PortFigures::kCommandsPerSecond, recent.commands.per_second());
  add(PortFigures::kInputPerSecond, recent.input.per_second());
  add(PortFigures::kOutputPerSecond, recent.output.per_second());
  return own;
}

[[gnu::noinline]] void PortStatistics::post() {
  post_at_ = clients_.env().now.mono + kPostEvery;
  Counters own;
  add_counters(own, bytes_of_counters(inherited_.counters));
  add_counters(own, bytes_of_counters(clients_.connections().counters()));
  board_->post(encode(BoardPost{resets_, own_numbers(), bytes_of_counters(own), encode(nodes_)}));
}

void PortStatistics::add_up() {
  if (board_ == nullptr) {
    sum_.numbers = own_numbers();
    return;
  }
  post();
  sum_ = {};
  for (uint32_t place = 0; place < board_->facts().places; ++place) {
    const BoardPost posted = read_post(*board_, place);
    for (size_t i = 0; i < posted.numbers.size(); ++i) sum_.numbers[i] += posted.numbers[i];
    if (posted.resets == resets_) add_counters(sum_.counters, posted.counters);
  }
}

size_t PortStatistics::client_memory() {
  constexpr size_t kClientsPerMilli = 32;
  const Micros now = clients_.env().now.mono;
  const Micros kept_for = static_cast<Micros>(clients_.count() / kClientsPerMilli) * kMicrosPerMilli;
  if (now >= memory_counted_at_ + kept_for) {
    client_memory_ = clients_.connections().client_memory();
    memory_counted_at_ = now;
  }
  return client_memory_;
}

void PortStatistics::learn_of_nodes() {
  for (uint32_t place = 0; board_ != nullptr && place < board_->facts().places; ++place) {
    const BoardPost posted = read_post(*board_, place);
    if (posted.resets == resets_) nodes_.merge(decode<NodeCounters>(posted.nodes).value_or(NodeCounters()));
  }
}

void PortStatistics::reset() {
  clients_.connections().counters() = {};
  inherited_.counters = {};
  nodes_ = {};
  if (board_ != nullptr) post();
}

}  // namespace chainring::session
