#include "tests/sim/backups/follower_client.h"

#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr Micros kFollowerDialsAfter = 100 * kMicrosPerMilli;
constexpr Micros kFollowerSilenceMax = 6 * kMicrosPerSecond;

}  // namespace

FollowerClient& FollowerClient::add_to(World& world, const Hosts& hosts, bool speaks_cuts) {
  const auto make = [&world, &hosts, speaks_cuts](Transport& transport, Random&, Log&) {
    return std::make_unique<FollowerClient>(world, hosts, transport, speaks_cuts);
  };
  const HostId host = world.add_host("follower", 0, make, 0);
  world.let_read_to_end(host);
  world.start(host);
  auto& follower = static_cast<FollowerClient&>(*world.process(host));
  follower.host_ = host;
  follower.keep_alive();
  return follower;
}

void FollowerClient::keep_alive() {
  if (conn_ != kNoConn && world_.now() >= heard_at_ + kFollowerSilenceMax) hang_up(0);
  if (conn_ == kNoConn && world_.now() >= dial_at_) {
    const size_t router = speaks_cuts_ ? world_.random().below(hosts_.routers().size()) : 0;
    conn_ = transport_.connect({"127.0.0.1", hosts_.router_port(router)});
    heard_at_ = world_.now();
  }
  if (phase_ == Phase::commands) acknowledge();
  world_.wake(host_);
  world_.at(world_.now() + kFollowerDialsAfter, [this] { keep_alive(); });
}

void FollowerClient::hang_up(Micros until) {
  if (conn_ != kNoConn) transport_.close(std::exchange(conn_, kNoConn));
  dial_at_ = until;
  phase_ = Phase::reply;
  received_.clear();
  transaction_.reset();
  unapplied_bytes_ = 0;
}

void FollowerClient::send(const Operation::Command& command) {
  const std::vector<std::string_view> args(command.begin(), command.end());
  if (std::string* const out = transport_.output(conn_)) protocol::append_request(*out, args);
}

void FollowerClient::acknowledge() { send({"REPLCONF", "ACK", concat(position_)}); }

void FollowerClient::turn(Now /*now*/, std::span<const NetEvent> events) {
  for (const NetEvent& event : events) {
    if (event.conn != conn_ || conn_ == kNoConn) continue;
    if (event.kind == NetEvent::Kind::connected) {
      send({"REPLCONF", "capa", "eof", "capa", speaks_cuts_ ? "cuts" : "psync2"});
      send({"PSYNC", name_, data_ ? concat(position_ + (speaks_cuts_ ? 0 : 1)) : "-1"});
      continue;
    }
    const std::string_view input = transport_.input(conn_);
    if (!input.empty()) heard_at_ = world_.now();
    received_.append(input);
    transport_.consume(conn_, input.size());
    while (phase_ == Phase::reply ? read_reply() : phase_ == Phase::snapshot ? read_snapshot() : read_command())
      continue;
    if (event.kind == NetEvent::Kind::closed) hang_up(0);
  }
}

bool FollowerClient::read_reply() {
  received_.erase(0, received_.find_first_not_of('\n'));
  const size_t end = received_.find("\r\n");
  if (end == std::string::npos) return false;
  const std::string line = received_.substr(0, end);
  received_.erase(0, end + 2);
  if (line == "+OK") return true;
  world_.say("follower", line);
  if (line.starts_with("+CONTINUE ")) {
    phase_ = Phase::commands;
  } else if (line.starts_with("+FULLRESYNC ")) {
    offered_name_ = line.substr(line.find(' ') + 1, line.rfind(' ') - line.find(' ') - 1);
    offered_position_ = parse_uint(line.substr(line.rfind(' ') + 1)).value();
    phase_ = Phase::snapshot;
  } else {
    if (line.contains("REPLICAOF NO ONE")) name_ = "?";  // as its operator would do
    hang_up(0);
  }
  return true;
}

bool FollowerClient::read_snapshot() {
  constexpr std::string_view kBeforeMark = "$EOF:";
  const size_t end = received_.find("\r\n");
  if (end == std::string::npos) return false;
  const std::string mark = received_.substr(kBeforeMark.size(), end - kBeforeMark.size());
  if (received_.size() < end + 2 + mark.size() || !received_.ends_with(mark)) return false;
  data_.emplace(received_.substr(end + 2, received_.size() - mark.size() - end - 2));
  if (fault_.empty()) fault_ = data_->fault();
  received_.clear();
  name_ = offered_name_;
  position_ = offered_position_;
  phase_ = Phase::commands;
  ++full_copies_;
  acknowledge();
  if (on_state) on_state(speaks_cuts_ ? position_ : 0);
  return true;
}

bool FollowerClient::read_command() {
  protocol::RequestParser parser;
  if (parser.parse(received_) != protocol::RequestParser::State::ready) return false;
  Operation::Command command(parser.args().begin(), parser.args().end());
  unapplied_bytes_ += parser.size();
  received_.erase(0, parser.size());
  const std::string& name = command.at(0);
  const bool is_cut = name == "REPLCONF" && command.at(1) == "CUT";
  if (name == "MULTI") {
    transaction_.emplace();
  } else if (name == "DISCARD") {
    transaction_.reset();
  } else if (is_cut || (name == "EXEC" && !speaks_cuts_)) {
    apply_transaction();
    if (is_cut) position_ = parse_uint(command.at(2)).value();
    if (on_state) on_state(is_cut ? position_ : 0);
  } else if (transaction_ && name != "EXEC") {
    transaction_->push_back(std::move(command));
  } else if (name.starts_with('H')) {  // the deadlines of the snapshot's hash fields, which it has already
    static_cast<void>(data_->run(command));
  }
  if (!speaks_cuts_ && !transaction_) position_ += std::exchange(unapplied_bytes_, 0);
  return true;
}

void FollowerClient::apply_transaction() {
  ++segments_;
  uint8_t db = engine::kDatabaseCount;
  for (const Operation::Command& command : transaction_.value_or(std::vector<Operation::Command>())) {
    if (command[0] == "SELECT") {
      db = static_cast<uint8_t>(parse_uint(command.at(1)).value());
      continue;
    }
    ++commands_;
    const protocol::ReplyValue reply = data_->run(command, db % engine::kDatabaseCount);
    if (reply.kind == protocol::ReplyValue::Kind::error && fault_.empty())
      fault_ = concat("has ", command[0], " fail: ", reply.text);
  }
  if (std::exchange(transaction_, std::nullopt)) data_->list_keys();
}

}  // namespace chainring::sim
