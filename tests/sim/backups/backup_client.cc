#include "tests/sim/backups/backup_client.h"

#include <algorithm>

namespace chainring::sim {
namespace {

constexpr size_t kBackupRetriesMax = 10;
constexpr Micros kPollSaveEvery = 20 * kMicrosPerMilli;
constexpr std::string_view kBackupRequests[] = {  // by BackupWay
    "REPLCONF capa eof rdb-only 1\r\nSYNC\r\n", "REPLCONF capa eof capa retry rdb-only 1\r\nSYNC\r\n", "SAVE\r\n",
    "BGSAVE\r\n"};

}  // namespace

BackupClient& BackupClient::add_to(World& world, const Hosts& hosts) {
  const auto make = [&world, &hosts](Transport& transport, Random&, Log&) {
    return std::make_unique<BackupClient>(world, hosts, transport);
  };
  const HostId host = world.add_host("backup client", 0, make, 0);
  world.let_read_to_end(host);
  world.start(host);
  return static_cast<BackupClient&>(*world.process(host));
}

void BackupClient::begin(BackupWay way, size_t router) {
  backup_ = {.way = way, .router = router, .began = world_.now()};
  dial();
}

void BackupClient::dial() {
  received_.clear();
  conn_ = transport_.connect({"127.0.0.1", hosts_.router_port(backup_.router)});
}

void BackupClient::set_reading(bool is_reading) {
  if (is_busy()) transport_.set_reading(conn_, is_reading);
}

void BackupClient::send(std::string_view lines) {
  if (std::string* const out = transport_.output(conn_)) out->append(lines);
}

void BackupClient::turn(Now now, std::span<const NetEvent> events) {
  if (!is_busy()) return;
  const auto has = [&](NetEvent::Kind kind) {
    return std::ranges::any_of(events,
                               [&](const NetEvent& event) { return event.conn == conn_ && event.kind == kind; });
  };
  if (has(NetEvent::Kind::connected)) send(kBackupRequests[static_cast<size_t>(backup_.way)]);
  const std::string_view input = transport_.input(conn_);
  received_.append(input);
  transport_.consume(conn_, input.size());
  if (backup_.way == BackupWay::save || backup_.way == BackupWay::bgsave) {
    read_save_reply(now.mono);
    if (has(NetEvent::Kind::closed)) left_saves_.insert(backup_.router);
  } else {
    read_stream(has(NetEvent::Kind::closed));
  }
  if (has(NetEvent::Kind::closed)) end("the connection was closed");
}

void BackupClient::read_stream(bool is_closed) {
  constexpr std::string_view kOk = "+OK\r\n", kBeforeMark = "$EOF:";
  std::string_view rest = received_;
  if (rest.starts_with(kOk)) rest.remove_prefix(kOk.size());
  while (rest.starts_with('\n')) rest.remove_prefix(1);
  const size_t line_end = rest.find("\r\n");
  if (line_end == std::string_view::npos) return;
  if (!rest.starts_with(kBeforeMark)) return end(rest.substr(0, line_end));
  const std::string_view mark = rest.substr(kBeforeMark.size(), line_end - kBeforeMark.size());
  rest.remove_prefix(line_end + 2);
  if (rest.ends_with(mark)) {
    backup_.file = rest.substr(0, rest.size() - mark.size());
    return end({});
  }
  if (!is_closed || !rest.ends_with("\r\n")) return;
  rest.remove_suffix(2);
  const size_t trailer = rest.rfind("\r\n");
  if (trailer == std::string_view::npos) return;
  rest.remove_prefix(trailer + 2);
  if (rest.starts_with("-ERR ") || rest.starts_with("-TRYAGAIN ")) end(rest);
}

void BackupClient::read_save_reply(Micros now) {
  if (now >= poll_at_) {
    poll_at_ = kNever;
    send(std::exchange(asks_again_, false) ? kBackupRequests[static_cast<size_t>(backup_.way)]
                                           : "INFO persistence\r\n");
  }
  protocol::ReplyValue reply;
  if (protocol::parse_reply(received_, reply).state != protocol::ReplyExtent::State::ready) return;
  received_.clear();
  const auto says = [&](std::string_view words) { return reply.text.find(words) != std::string::npos; };
  // A save goes on without its client, and the router refuses a second one until it has ended.
  if (left_saves_.contains(backup_.router) && says("already in progress")) {
    asks_again_ = true;
    poll_at_ = now + kPollSaveEvery;
    return;
  }
  left_saves_.erase(backup_.router);
  if (reply.kind == protocol::ReplyValue::Kind::error) return end(reply.text);
  if (says("Background saving started") || says("rdb_bgsave_in_progress:1")) {
    poll_at_ = now + kPollSaveEvery;
    return;
  }
  if (says("rdb_last_bgsave_status:err")) return end("INFO says that BGSAVE has failed");
  backup_.file = hosts_.disk_of(hosts_.routers()[backup_.router]).contents("dump.rdb");
  end({});
}

void BackupClient::end(std::string_view error) {
  transport_.close(std::exchange(conn_, kNoConn));
  poll_at_ = kNever;
  asks_again_ = false;
  const bool may_retry = backup_.way == BackupWay::retrying_sync && backup_.retries < kBackupRetriesMax;
  if (may_retry && error.starts_with("-TRYAGAIN ")) {
    ++backup_.retries;
    return dial();
  }
  backup_.error = error;
  backup_.ended = world_.now();
}

}  // namespace chainring::sim
