#include "router/stream/followers.h"

#include <algorithm>
#include <ranges>

#include "base/hex_id.h"
#include "router/export/router_spools.h"
#include "router/stream/feed.h"
#include "session/client/connections.h"

namespace chainring::router {
namespace {

// Sends the snapshot as ClientSink does, but names the stream before it, and leaves the connection open.
class FollowerSink final : public ExportSink {
 public:
  FollowerSink(session::Clients& clients, std::shared_ptr<Follower> follower, const std::string& mark)
      : clients_(clients), follower_(std::move(follower)), mark_(mark), file_(clients, follower_->client, mark) {}

  [[nodiscard]] std::string name() const override { return concat("the follower ", follower_->address); }
  [[nodiscard]] Result<bool> ready() override {
    if (!follower_->end.ok()) return follower_->end;
    const Spool* const deadlines = follower_->deadlines.get();
    if (deadlines == nullptr || deadlines->has_room()) return file_.ready();
    if (!deadlines->is_full() || deadlines->refusal().ok()) return false;
    return Status(ErrorCode::unavailable,
                  concat("the deadlines of hash fields do not fit: ", deadlines->refusal().message()));
  }
  void note_cut(protocol::Cut cut) override { cut_ = cut; }
  void append(std::string bytes) override {
    if (!std::exchange(follower_->has_got_bytes, true)) {
      follower_->offsets.begin(cut_);
      clients_.push(follower_->client,
                    concat("+FULLRESYNC ", follower_->name, ' ', follower_->speaks_cuts ? cut_ : 0, "\r\n"));
    }
    file_.append(std::move(bytes));
  }
  [[nodiscard]] Status append_deadlines(std::string_view ops) override {
    if (!follower_->end.ok()) return follower_->end;
    std::string commands;
    if (Status added = commands_.add(0, ops, commands); !added.ok()) return added;
    if (follower_->deadlines == nullptr)
      follower_->deadlines = make_spool(clients_, concat("deadlines-", follower_->client));
    follower_->deadlines->push(commands, false);
    follower_->offsets.add_in_front(commands.size());
    return {};
  }
  void finish() override {}
  [[nodiscard]] bool begin_again() override { return !follower_->has_got_bytes && follower_->deadlines == nullptr; }
  [[nodiscard]] Micros passed_on_at() const override { return file_.passed_on_at(); }
  [[nodiscard]] std::string close(const Status& outcome) override {
    if (!follower_->end.ok()) return {};
    follower_->end = outcome;
    follower_->has_got_snapshot = outcome.ok();
    follower_->heard_at = clients_.env().now.mono;
    if (outcome.ok()) clients_.push(follower_->client, mark_);
    return {};
  }

 private:
  session::Clients& clients_;
  const std::shared_ptr<Follower> follower_;
  const std::string mark_;
  ClientSink file_;
  protocol::Cut cut_ = 0;
  engine::OpCommands commands_;
};

// The name of a Redis' stream begins with this word, and with those digits of the stream's history that change.
constexpr std::string_view kStreamNameMark = "c4a171";
// Redis logs an error with this code, and tries again.
constexpr std::string_view kOtherHistory =
    "NOMASTERLINK this cluster has lost data or is another one, so the replica keeps its keys; to give them up, send "
    "it "
    "REPLICAOF NO ONE, and then REPLICAOF again";

std::string redis_name_prefix(std::string_view stream) {
  return concat(kStreamNameMark, stream.substr(8, 8), stream.substr(20, protocol::kStreamHistoryDigits - 20));
}

bool is_connected(const std::shared_ptr<Follower>& follower) { return follower->end.ok(); }

}  // namespace

Follower* Followers::find(session::ClientId client) const {
  const auto at = std::ranges::find_if(followers_, [&](const auto& one) { return one->client == client; });
  return at == followers_.end() ? nullptr : at->get();
}

std::string Followers::refusal() const {
  const Services& services = operations_.services();
  if (!services.table.has_ranges()) return "NOMASTERLINK this router has no cluster map yet";
  if (services.links.transport().version().current() < kGrowthVersion)
    return "ERR followers need the features of this release; run chainring upgrade finish";
  if (clients_.env().settings.number(Setting::stream_backlog) == 0)
    return "ERR this cluster keeps no changes for followers; run CONFIG SET stream-backlog 256mb";
  if (static_cast<size_t>(std::ranges::count_if(followers_, is_connected)) < kConnectedMax) return {};
  return concat("ERR this router has ", kConnectedMax, " followers already; use another one");
}

// A feed finds out only later whether the nodes have the cut. If they do not, the follower comes again.
bool Followers::continues(Follower& follower, std::string_view name, std::string_view offset) {
  const int64_t number = parse_int(offset).value_or(0);
  if (number <= 0) return false;
  if (follower.speaks_cuts) {
    if (name != follower.stream) return false;
    follower.offsets.begin(static_cast<protocol::Cut>(number));
  } else {
    const auto former = std::ranges::find_if(followers_ | std::views::reverse, [&](const auto& one) {
      return one->name == name && one->stream == follower.stream && one->has_loaded;
    });
    if (former == followers_.rend()) return false;
    follower.offsets = (*former)->offsets;
    if (!follower.offsets.rewind(static_cast<uint64_t>(number - 1))) return false;
    if (is_connected(*former)) (*former)->end = {ErrorCode::unavailable, "it has connected again"};
  }
  follower.name = name;
  const protocol::Cut cut = follower.offsets.acknowledged_cut();
  return std::ranges::none_of(
      followers_, [&](const auto& one) { return one->stream == follower.stream && one->missing_cut >= cut; });
}

void Followers::follow(const session::ClientRequest& request, Micros deadline, const Handshake& said,
                       const LeaderLink& leader) {
  const session::ClientId client = request.ticket.client;
  if (has(client)) return clients_.complete(request.ticket, {});
  if (const std::string why = refusal(); !why.empty())
    return clients_.complete(request.ticket, protocol::error_reply(why));
  Services& services = operations_.services();
  std::string address = clients_.env().transport.peer_name(clients_.connections().find(client)->conn);
  if (!said.port.empty()) {
    address = concat(said.host.empty() ? address.substr(0, address.rfind(':')) : said.host, ':', said.port);
  }
  const auto follower = std::make_shared<Follower>(
      Follower{client, std::move(address), said.speaks_cuts, protocol::stream_id(services.table.message())});
  const std::string prefix = redis_name_prefix(follower->stream);
  if (!said.speaks_cuts && request.args[1].starts_with(kStreamNameMark) && !request.args[1].starts_with(prefix)) {
    return clients_.complete(request.ticket, protocol::error_reply(kOtherHistory));  // [standby-kept]
  }
  std::function<void()> send_snapshot;
  if (!continues(*follower, request.args[1], request.args[2])) {
    follower->offsets = {};
    follower->name = said.speaks_cuts ? follower->stream : prefix + draw_hex_id(services.random).substr(prefix.size());
    send_snapshot = [this, follower, deadline] {
      session::ClientRequest nobody;
      nobody.command = &protocol::command(protocol::CommandId::psync);
      const ExportOptions options{.retries = true, .is_followed = true, .tells_deadlines = !follower->speaks_cuts};
      auto sink = std::make_unique<FollowerSink>(clients_, follower, draw_hex_id(operations_.services().random));
      operations_.begin(operations_.make<Export>(nobody, deadline, options, exports_, std::move(sink)));
    };
  }
  if (followers_.size() == kRememberedMax) followers_.erase(std::ranges::find_if_not(followers_, is_connected));
  followers_.push_back(follower);
  operations_.begin_alone(operations_.make<Feed>(request, deadline, follower, exports_, leader, send_snapshot));
}

void Followers::forget(session::ClientId client) {
  if (Follower* const follower = find(client); follower != nullptr && follower->end.ok())
    follower->end = {ErrorCode::unavailable, "the connection was closed"};
}

void Followers::acknowledge(session::ClientId client, std::string_view offset) {
  Follower& follower = *find(client);
  const int64_t number = parse_int(offset).value_or(-1);
  if (number < 0 || !follower.has_got_snapshot) return;
  const Micros now = clients_.env().now.mono;
  follower.heard_at = now;
  if (follower.speaks_cuts) {
    follower.offsets.acknowledge_cut(static_cast<protocol::Cut>(number));
  } else {
    follower.offsets.acknowledge_offset(static_cast<uint64_t>(number));
  }
  if (!std::exchange(follower.has_loaded, true))
    operations_.for_each_wide([&](Operation& operation) { operation.retry(now); });
}

std::vector<protocol::FollowerReport> Followers::reports() const {
  std::vector<protocol::FollowerReport> reports;
  for (const auto& follower : followers_ | std::views::filter(is_connected)) {
    const bool has_loaded = follower->has_loaded && follower->offsets.has_begun();
    reports.push_back({follower->address, follower->speaks_cuts, has_loaded ? follower->offsets.acknowledged_cut() : 0,
                       has_loaded ? follower->offsets.acknowledged_offset() : 0, follower->lag_ms});
  }
  return reports;
}

}  // namespace chainring::router
