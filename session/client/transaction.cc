#include "session/client/transaction.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/shared_bytes.h"
#include "base/text.h"
#include "protocol/resp.h"
#include "session/quarantine/request_digest.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

constexpr size_t kReservedFromBytes = size_t{4} << 20;

size_t queued_parsed_bytes(const protocol::CommandSpec& command, size_t args) {
  return protocol::kParsedCommandBytes + protocol::parsed_bytes(command, args);
}

// The database after this SELECT has run.
uint8_t selected(std::string_view select, uint8_t db, int64_t databases) {
  protocol::RequestParser parser;
  ASSERT(parser.parse(select) == protocol::RequestParser::State::ready, "only whole requests are queued");
  const std::optional<int64_t> index = parse_int(parser.args()[1]);
  return index && *index >= 0 && *index < databases ? static_cast<uint8_t>(*index) : db;
}

// The elements behind the header of an array of that length; nullopt when `reply` is something else.
std::optional<std::string_view> elements_of(std::string_view reply, size_t count) {
  const std::string header = concat('*', count, "\r\n");
  if (!reply.starts_with(header)) return std::nullopt;
  return reply.substr(header.size());
}

}  // namespace

void Transaction::open_queue() {
  open_ = true;
  bytes_ = encode(protocol::TransactionHead{marks_, {}, 0});
  head_bytes_ = bytes_.size();
}

void Transaction::add_place(Place place, bool spans) {
  spans_ = spans_ || spans || (place_ && *place_ != place);
  // A slot leads [vote-under-lease], not the lock keyspace.
  if (!place_ || (*place_ >= kSlotCount && place < kSlotCount)) place_ = place;
}

protocol::RequestSize Transaction::size_with(const protocol::CommandSpec& command,
                                             std::span<const std::string_view> args) const {
  size_t bytes = bytes_.size() - head_bytes_;
  for (const std::string_view arg : args) bytes += arg.size();
  return {.bytes = bytes,
          .parsed_bytes = parsed_bytes() + queued_parsed_bytes(command, args.size()),
          .args = args.size(),
          .commands = count() + 1};
}

void Transaction::queue(const protocol::CommandSpec& command, std::span<const std::string_view> args, bool own,
                        std::optional<Place> place, bool spans) {
  ASSERT(open_, "commands are queued behind MULTI");
  // Growing would copy more and more in one turn. Pages that are not used cost nothing.
  if (bytes_.size() > kReservedFromBytes) bytes_.reserve(protocol::kTransactionBytesMax + kCopiedBytesMax);
  const size_t before = bytes_.size();
  protocol::append_request(bytes_, args);
  commands_.push_back({&command, bytes_.size() - before, own});
  memory_bytes_ += sizeof(Command) + commands_.back().size;
  parsed_bytes_ += queued_parsed_bytes(command, args.size());
  if (own) ++own_;
  if (place) add_place(*place, spans);
  writes_ = writes_ || protocol::may_write(command);
  publishes_ = publishes_ || protocol::publishes(command);
  if (spans && protocol::covers_keyspace(command)) covers_keyspace_ = true;
  has_unusual_command_ = has_unusual_command_ || !protocol::is_routine(command);
  runs_scripts_ = runs_scripts_ || protocol::runs_script(command);
}

void Transaction::queue_wide(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  const size_t begin = bytes_.size();
  queue(command, args, true, std::nullopt);
  wide_.push_back({begin, bytes_.size() - begin});
}

std::string Transaction::refuse_wide(const protocol::CommandSpec& command) const {
  // To know one script more does no harm.
  if (!protocol::may_write(command) || command.id == CommandId::script_load) return {};
  if (runs_scripts_) return concat("ERR '", command.name, "' cannot follow a script in a transaction");
  if (watched_ > 0) return concat("ERR '", command.name, "' cannot be part of a transaction that watches keys");
  return {};
}

std::string_view Transaction::next_wide() const {
  if (wide_replies_.size() == wide_.size()) return {};
  const Extent& next = wide_[wide_replies_.size()];
  return std::string_view(bytes_).substr(next.begin, next.size);
}

std::vector<CommandId> Transaction::command_ids() const {
  std::vector<CommandId> ids;
  ids.reserve(commands_.size());
  for (const Command& command : commands_) ids.push_back(command.spec->id);
  return ids;
}

std::string_view Transaction::command() const {
  if (commands_.empty() || head_bytes_ == 0) return {};
  return name_in_digest(commands_.size() == 1 ? *commands_.front().spec : protocol::command(CommandId::exec));
}

RequestDigest Transaction::digest() const {
  return command().empty() ? RequestDigest() : digest_of_requests(std::string_view(bytes_).substr(head_bytes_));
}

bool Transaction::any_command(const Fits& fits) const {
  std::string_view rest = std::string_view(bytes_).substr(head_bytes_);
  protocol::RequestParser parser;
  for (const Command& command : commands_) {
    ASSERT(parser.parse(rest) == protocol::RequestParser::State::ready, "only whole requests are queued");
    if (fits(*command.spec, parser.args())) return true;
    parser.next();
    rest.remove_prefix(command.size);
  }
  return false;
}

std::string Transaction::take_payload(uint8_t db, int64_t databases) {
  protocol::TransactionHead head;
  head.marks = marks_;
  std::string commands;
  std::string_view rest = std::string_view(bytes_).substr(head_bytes_);
  uint8_t last_db = db;
  for (const Command& command : commands_) {
    const std::string_view bytes = rest.substr(0, command.size);
    rest.remove_prefix(command.size);
    if (command.spec->id == CommandId::select) db = selected(bytes, db, databases);
    if (command.own) continue;
    if (db != last_db) head.databases.push_back({head.commands, db});
    last_db = db;
    ++head.commands;
    if (own_ > 0) commands.append(bytes);
  }
  if (own_ > 0) return encode(head) + commands;
  bytes_.replace(0, std::exchange(head_bytes_, 0), encode(head));
  return std::exchange(bytes_, {});
}

std::string Transaction::merge(std::string_view reply, const Run& run, const std::function<bool()>& is_muted) const {
  std::optional<std::string_view> theirs = elements_of(reply, commands_.size() - own_);
  const auto unless_muted = [&](std::string_view part) { return is_muted() ? std::string_view() : part; };
  if (!theirs || own_ == 0) return std::string(unless_muted(reply));
  std::string merged(unless_muted(concat('*', commands_.size(), "\r\n")));
  std::string_view rest = std::string_view(bytes_).substr(head_bytes_);
  protocol::RequestParser parser;
  for (const Command& command : commands_) {
    if (command.own) {
      ASSERT(parser.parse(rest) == protocol::RequestParser::State::ready, "only whole requests are queued");
      merged += unless_muted(run(*command.spec, parser.args()));
      parser.next();
    } else {
      const std::optional<std::string_view> one = protocol::take_reply(*theirs);
      if (!one) return std::string(unless_muted("-ERR incomplete reply to a transaction\r\n"));
      merged += unless_muted(*one);
    }
    rest.remove_prefix(command.size);
  }
  return merged;
}

void Transaction::watch(const std::vector<std::string>& marks, std::span<const uint64_t> key_hashes, Place place) {
  marks_.insert(marks_.end(), marks.begin(), marks.end());
  watched_ += key_hashes.size();
  watched_keys_.add(key_hashes);
  add_place(place, marks.size() > 1);
}

void Transaction::unwatch() {
  marks_ = std::vector<std::string>();
  watched_ = 0;
  watched_keys_ = {};
  watch_lost_ = false;
  if (open_) return;
  place_.reset();
  spans_ = false;
}

}  // namespace chainring::session
