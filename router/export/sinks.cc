#include "router/export/sinks.h"

#include "base/text.h"
#include "engine/rdb/backup_file.h"
#include "protocol/error_kind.h"
#include "router/export/router_spools.h"
#include "session/client/connections.h"

namespace chainring::router {
namespace {

std::string failure_reply(const Status& outcome) {
  return protocol::error_reply(concat(outcome.is(ErrorKind::try_again) ? "TRYAGAIN " : "ERR ", outcome.message()));
}

}  // namespace

std::string ClientSink::name() const { return concat("client ", client_); }

Result<bool> ClientSink::ready() {
  const session::Client* const client = clients_.connections().find_alive(client_);
  if (client == nullptr) return Status(ErrorCode::unavailable, "the connection was closed");
  const bool has_room = clients_.env().transport.unsent(client->conn) < kUnsentBytesMax;
  if (const Micros now = clients_.env().now.mono; !begun_ && now >= keep_alive_at_) {
    keep_alive_at_ = now + kMicrosPerSecond;
    clients_.push(client_, "\n");  // as Redis does while it prepares the file
  }
  if (held_ == nullptr) return has_room;
  if (const auto chunk = has_room && !holds_back_ ? held_->pop() : std::nullopt) send(chunk->bytes);
  if (Status works = held_->work(); !works.ok()) return works;
  if (held_->is_full()) holds_back_ = false;
  if (holds_back_) return held_->has_room();
  if (held_->empty()) held_.reset();
  return held_ == nullptr;
}

void ClientSink::hold_back() {
  held_ = make_spool(clients_, concat("client-", client_));
  holds_back_ = true;
}

bool ClientSink::begin_again() {
  held_.reset();
  return !begun_;
}

void ClientSink::append(std::string bytes) { held_ != nullptr ? held_->push(bytes, false) : send(bytes); }

void ClientSink::send(std::string_view bytes) {
  sent_at_ = clients_.env().now.mono;
  if (!std::exchange(begun_, true)) clients_.push(client_, concat("$EOF:", mark_, "\r\n"));
  clients_.push(client_, bytes);
}

std::string ClientSink::close(const Status& outcome) {
  if (!begun_) return failure_reply(outcome);
  session::Connections& connections = clients_.connections();
  if (session::Client* const client = connections.find_alive(client_)) connections.close_after_replies(*client);
  return outcome.ok() ? mark_ : concat("\r\n", failure_reply(outcome));
}

// Routers may share a directory. What a killed one has left, its next save replaces.
FileSink::FileSink(session::Clients& clients, SaveHistory& history)
    : now_(clients.env().now),
      log_(clients.env().log),
      history_(history),
      name_(clients.env().settings.text(Setting::dbfilename)),
      router_(clients.env().settings.text(Setting::name)),
      unfinished_name_(concat(name_, '.', router_, ".tmp")),
      disk_(*clients.facts().disk),
      file_(std::make_unique<FileWriter>(disk_, name_, unfinished_name_)) {
  history_.running_since = now_.mono;
  ++history_.saves;
}

Result<bool> FileSink::ready() {
  const bool is_ready = finished_ ? file_->idle() : file_->has_room();
  if (!file_->status().ok()) return file_->status();
  return is_ready;
}

void FileSink::append(std::string bytes) {
  size_ += bytes.size();
  file_->append(std::move(bytes), coordinators_reserve(size_));  // [disk-budget]
}

bool FileSink::begin_again() {
  if (std::exchange(size_, 0) == 0) return true;
  file_.reset();  // the old file has to go before the new one gets its name
  file_ = std::make_unique<FileWriter>(disk_, name_, unfinished_name_);
  return true;
}

void FileSink::finish() {
  finished_ = true;
  file_->finish([name = name_, fresh = unfinished_name_, router = router_, kept = kept_](Disk& disk) {
    const Result<std::string> renamed = engine::keep_old_backup(disk, name, fresh, router);
    if (renamed) *kept = *renamed;
    return renamed.status();
  });
}

std::string FileSink::close(const Status& outcome) {
  history_.last_seconds = (now_.mono - history_.running_since.value_or(now_.mono)) / kMicrosPerSecond;
  history_.running_since.reset();
  history_.last_failed = !outcome.ok();
  if (file_->idle() && !kept_->empty()) {
    log_.warning(
        concat("the previous ", name_, " may hold keys that this cluster does not have; it was kept as ", *kept_));
  }
  if (!outcome.ok()) return failure_reply(outcome);
  history_.saved_at = now_.wall;
  return "+OK\r\n";
}

}  // namespace chainring::router
