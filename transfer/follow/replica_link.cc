#include "transfer/follow/replica_link.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "io/real_clock.h"
#include "io/thread.h"
#include "protocol/resp.h"
#include "transfer/sync_stream.h"

namespace chainring::transfer {
namespace {

constexpr Millis kLinkPollEvery = 50;  // also the pause between two connections
constexpr Micros kAcknowledgeEvery = 100 * kMicrosPerMilli;
// A server sends at least a PING every 10 s. Its own replicas also time out after 60 s.
constexpr Micros kLinkSilenceMax = 60 * kMicrosPerSecond;
constexpr Micros kReconnectTimeMax = 60 * kMicrosPerSecond;
constexpr int kSnapshotAttemptsMax = 3;
constexpr Millis kArrivalPrecision = 10;
constexpr size_t kArrivalsMax = 500'000;
constexpr size_t kPsyncReplyBytesMax = 4096;
constexpr uint64_t kUnreadCommandBytesMax = uint64_t{64} << 30;
constexpr uint64_t kDiscardEveryBytes = uint64_t{16} << 20;
// Valkey sends the newest RDB version that its replica claims to read. Older ones cannot hold the TTLs of hash fields.
constexpr char kClaimedValkeyVersion[] = "9.0.0";
constexpr std::string_view kFullResync = "+FULLRESYNC ", kContinue = "+CONTINUE";

bool may_pass(const Status& failure) {
  return failure.code() == ErrorCode::unavailable || failure.code() == ErrorCode::outcome_unknown;
}

Status introduce_replica(client::RedisClient& client) {
  Status status = client.command({"REPLCONF", "capa", "eof", "capa", "psync2"}).status();
  if (status.is(ErrorKind::busy)) return {ErrorCode::unavailable, std::string(status.message())};
  if (!status.ok()) return status;
  status = client.command({"REPLCONF", "version", kClaimedValkeyVersion}).status();
  return status.ok() || may_pass(status) ? status : Status();  // Redis does not know this option
}

}  // namespace

ReplicaLink::ReplicaLink(client::RedisEndpoint server, std::shared_ptr<TemporaryFile> commands)
    : server_(std::move(server)), commands_(std::move(commands)) {
  thread_ = io::start_thread([this] { run(); });
}

ReplicaLink::~ReplicaLink() {
  stopping_ = true;
  changed_.notify_all();
  thread_.join();
}

ReplicaLink::State ReplicaLink::state() {
  const std::lock_guard lock(mutex_);
  return state_;
}

void ReplicaLink::update(const auto& change) {
  const std::lock_guard lock(mutex_);
  change(state_);
  changed_.notify_all();
}

void ReplicaLink::wait_beyond(uint64_t offset, Millis how_long) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, std::chrono::milliseconds(how_long),
                    [&] { return state_.snapshot || state_.end.offset > offset || !state_.failure.ok(); });
}

void ReplicaLink::release_snapshot() {
  update([](State& state) { state.snapshot.reset(); });
}

Result<ReplicaLink::Piece> ReplicaLink::read(uint64_t offset, uint64_t end) {
  const uint64_t begin = state().begin;
  if (offset - begin >= discarded_ + kDiscardEveryBytes) commands_->discard_before(discarded_ = offset - begin);
  std::unique_lock lock(mutex_);
  while (arrivals_.front().end <= offset) arrivals_.pop_front();
  const Arrival arrival = arrivals_.front();
  lock.unlock();
  Result<std::string> bytes = commands_->read(offset - begin, std::min(end, arrival.end) - begin);
  if (!bytes) return bytes.status();
  return Piece{*std::move(bytes), arrival.at};
}

void ReplicaLink::note_arrival(uint64_t end) {
  const Millis now = io::read_clocks().wall;
  update([&](State& state) {
    state.end.offset = end;
    // Bytes that lose their own time get a later one, so no TTL becomes shorter.
    const bool is_close = !arrivals_.empty() && arrivals_.back().at / kArrivalPrecision == now / kArrivalPrecision;
    if (is_close || arrivals_.size() == kArrivalsMax) arrivals_.pop_back();
    arrivals_.push_back({end, now});
  });
}

void ReplicaLink::run() {
  broken_at_ = io::read_mono();
  Status failure = use_one_connection();
  int hang_ups = 0;
  while (!stopping_ && may_pass(failure) && (has_snapshot_ || snapshots_begun_ < kSnapshotAttemptsMax) &&
         io::read_mono() - broken_at_ < kReconnectTimeMax) {
    // Some proxies refuse a command by closing the connection.
    if (snapshots_begun_ == 0 && failure.code() == ErrorCode::outcome_unknown) ++hang_ups;
    if (hang_ups == kSnapshotAttemptsMax) break;
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::milliseconds(kLinkPollEvery), [&] { return stopping_.load(); });
    lock.unlock();
    failure = use_one_connection();
  }
  update([&](State& state) { state.failure = failure; });
}

Status ReplicaLink::use_one_connection() {
  Result<client::RedisClient> client = connect_to_old_server(server_);
  if (!client) return client.status();
  if (Status introduced = introduce_replica(*client); !introduced.ok()) return introduced;
  std::string input;
  const Result<std::string> reply = send_psync(*client, input);
  if (!reply) return reply.status();
  if (reply->starts_with(kContinue) && has_snapshot_) {
    update([&](State& state) {
      if (reply->size() > kContinue.size() + 1) state.end.id = reply->substr(kContinue.size() + 1);
      ++state.resumptions;
    });
  } else if (!reply->starts_with(kFullResync)) {
    return {ErrorCode::invalid_argument, concat("it refused PSYNC: ", printable(*reply))};
  } else if (has_snapshot_) {
    return {ErrorCode::not_found,
            "the link broke, and the server cannot continue from where it was; unless it has restarted, raise its "
            "repl-backlog-size"};
  }
  Status status = has_snapshot_ ? Status() : receive_snapshot(*client, *reply, input);
  if (status.ok()) status = receive_commands(*client, input);
  broken_at_ = io::read_mono();
  return status;
}

// Returns the line of the reply, and leaves what follows in `input`.
Result<std::string> ReplicaLink::send_psync(client::RedisClient& client, std::string& input) {
  const StreamPosition end = state().end;
  const std::string next = has_snapshot_ ? concat(end.offset + 1) : "-1";
  std::string request;
  protocol::append_request(
      request, std::array<std::string_view, 3>{"PSYNC", has_snapshot_ ? std::string_view(end.id) : "?", next});
  heard_at_ = io::read_mono();
  for (std::string_view unsent = request; input.find("\r\n") == std::string::npos;) {
    if (input.size() > kPsyncReplyBytesMax) return Status(ErrorCode::corrupt, "its reply to PSYNC is invalid");
    if (Status moved = exchange(client, unsent, input); !moved.ok()) return moved;
    input.erase(0, input.find_first_not_of('\n'));  // they keep the connection alive
  }
  std::string line = input.substr(0, input.find("\r\n"));
  input.erase(0, line.size() + protocol::kLineEndBytes);
  return line;
}

Status ReplicaLink::receive_snapshot(client::RedisClient& client, std::string_view reply, std::string& input) {
  reply.remove_prefix(kFullResync.size());
  const size_t space = reply.find(' ');
  const std::optional<uint64_t> offset = parse_uint(reply.substr(space + 1));
  if (space == std::string_view::npos || !offset) return {ErrorCode::corrupt, "its reply to PSYNC is invalid"};
  const Result<std::shared_ptr<TemporaryFile>> file = TemporaryFile::create();
  if (!file) return file.status();
  ++snapshots_begun_;
  update([](State& state) { state.is_accepted = true; });
  SyncStream stream(SyncStream::Sender::redis);
  for (std::string_view nothing;;) {
    const Result<std::string> piece = stream.feed(input);
    if (!piece) return piece.status();
    if (Status written = (*file)->append(*piece); !written.ok()) return written;
    update([&](State& state) { state.snapshot_bytes = (*file)->size(); });
    if (stream.whole()) break;
    input.clear();
    if (Status moved = exchange(client, nothing, input); !moved.ok()) return moved;
  }
  input = stream.bytes_after();
  has_snapshot_ = true;
  update([&](State& state) {
    state.snapshot = *file;
    state.begin = *offset;
    state.end = {std::string(reply.substr(0, space)), *offset};
  });
  return {};
}

// After a diskless transfer, the server sends no commands until it gets an acknowledgement.
Status ReplicaLink::receive_commands(client::RedisClient& client, std::string& input) {
  uint64_t offset = state().end.offset;
  std::string acknowledgement;
  std::string_view unsent;
  for (Micros acknowledge_at = 0;;) {
    if (!input.empty()) {
      if (commands_->size() - discarded_ > kUnreadCommandBytesMax) {
        return {ErrorCode::resource_exhausted, concat("the import is more than ", bytes_text(kUnreadCommandBytesMax),
                                                      " behind, because the server writes faster than the cluster")};
      }
      if (Status written = commands_->append(input); !written.ok()) return written;
      offset += input.size();
      input.clear();
      note_arrival(offset);
    }
    if (const Micros now = io::read_mono(); unsent.empty() && now >= acknowledge_at) {
      acknowledgement.clear();
      protocol::append_request(acknowledgement, std::array<std::string_view, 3>{"REPLCONF", "ACK", concat(offset)});
      unsent = acknowledgement;
      acknowledge_at = now + kAcknowledgeEvery;
    }
    if (Status moved = exchange(client, unsent, input); !moved.ok()) return moved;
  }
}

Status ReplicaLink::exchange(client::RedisClient& client, std::string_view& output, std::string& input) {
  if (stopping_) return {ErrorCode::unavailable, "the import has ended"};
  const size_t before = input.size();
  if (const Result<bool> moved = client.exchange(output, input, kLinkPollEvery); !moved) return moved.status();
  const Micros now = io::read_mono();
  if (input.size() > before) heard_at_ = now;
  if (now - heard_at_ < kLinkSilenceMax) return {};
  return {ErrorCode::outcome_unknown, concat("it has sent nothing for ", duration_text(kLinkSilenceMax))};
}

}  // namespace chainring::transfer
