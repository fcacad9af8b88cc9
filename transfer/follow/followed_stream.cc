#include "transfer/follow/followed_stream.h"

#include <array>
#include <utility>

#include "base/text.h"
#include "transfer/source/relative_ttl.h"

namespace chainring::transfer {

void FollowedStream::begin(const ImportFile& snapshot) {
  link_.release_snapshot();
  reader_ = CommandReader(link_.state().begin);
  db_ = snapshot.stream_db;
}

Status FollowedStream::replay_piece(uint64_t end) {
  const Result<ReplicaLink::Piece> piece = link_.read(reader_.fed(), end);
  if (!piece) return piece.status();
  is_db_selected_ = false;
  Status added;
  const Status read = reader_.feed(
      piece->bytes, [&](std::span<const std::string_view> words) { return added = add(words, piece->arrived_at); });
  return read.ok() || !added.ok() ? added : server_.fault(read);
}

Status FollowedStream::add(std::span<const std::string_view> words, Millis arrived_at) {
  // The DEL of the key's former master may be replayed after this command.
  if (to_.is_shared && equals_ignoring_case(words[0], "restore-asking")) return server_.fault(slots_are_moving());
  const Result<LoggedCommand> command = classify_logged(words);
  if (!command) return command.status();
  if (command->kind == LoggedCommand::Kind::select) {
    db_ = command->databases.front();
    is_db_selected_ = true;
  }
  if (command->kind != LoggedCommand::Kind::write) return to_.replay.add(*command, words);
  if (Status added = add_write(*command, words); !added.ok()) return added;
  const std::optional<Millis> ttl = relative_ttl(command->spec->id, words);
  if (!ttl) return {};
  return to_.replay.add(
      std::array<std::string_view, 3>{"PEXPIREAT", words[1], concat(deadline_after(arrived_at, *ttl))});
}

Status FollowedStream::add_write(const LoggedCommand& command, std::span<const std::string_view> words) {
  using Id = protocol::CommandId;
  const Id id = command.spec->id;
  if (to_.is_shared && protocol::covers_keyspace(*command.spec)) {
    return server_.fault({ErrorCode::invalid_argument, concat("it ran ", to_upper(command.spec->name),
                                                              ", which would also delete the other masters' keys")});
  }
  if (!std::exchange(is_db_selected_, true)) {
    Status selected = to_.replay.add(std::array<std::string_view, 2>{"SELECT", concat(db_)});
    if (!selected.ok()) return selected;
  }
  if (id != Id::del && id != Id::unlink && id != Id::hdel) ++client_writes_;
  to_.repair.note(db_, command, words);
  return to_.is_shared && id == Id::function_delete ? delete_library_once(words) : to_.replay.add(command, words);
}

// Each master has its own copy of a library, but the cluster has only one.
Status FollowedStream::delete_library_once(std::span<const std::string_view> words) {
  if (Status settled = to_.replay.settle(); !settled.ok()) return settled;
  const Result<client::RedisReply> found =
      to_.target.router().command({"FUNCTION", "LIST", "LIBRARYNAME", std::string(words[2])});
  return found && !found->elements.empty() ? to_.replay.add(words) : found.status();
}

}  // namespace chainring::transfer
