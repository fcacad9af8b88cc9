#include "session/quarantine/request_digest.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/slot.h"

namespace chainring::session {
namespace {

constexpr size_t kDigestDigits = 16;
using ScriptName = std::array<char, size_t{2} * SHA_DIGEST_LENGTH>;

// Reads RESP requests in place. Malformed bytes end the input.
class RequestCursor {
 public:
  explicit RequestCursor(const RawRequest& request) : rest_(request.bytes) {
    if (request.is_transaction) skip_transaction_head();
  }

  [[nodiscard]] uint32_t commands() const { return commands_; }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  // Begins the next command, and returns the number of its arguments.
  size_t next_command() { return read_length('*'); }
  std::string_view next_argument() {
    const size_t size = read_length('$');
    const std::string_view argument = rest_.substr(0, size);
    skip(size + protocol::kLineEndBytes);
    return argument;
  }

 private:
  // Decoding a protocol::TransactionHead would allocate memory.
  void skip_transaction_head() {
    ByteReader reader(rest_);
    std::string_view mark;
    for (uint64_t left = reader.varint(); left > 0 && !reader.failed(); --left) reader(mark);
    protocol::DatabaseChange change;
    for (uint64_t left = reader.varint(); left > 0 && !reader.failed(); --left) reader(change);
    reader(commands_);
    rest_ = reader.rest();
  }
  size_t read_length(char type) {
    size_t length = 0;
    if (rest_.starts_with(type)) {
      const char* const end = std::from_chars(rest_.data() + 1, rest_.data() + rest_.size(), length).ptr;
      skip(static_cast<size_t>(end - rest_.data()) + protocol::kLineEndBytes);
      if (length <= rest_.size()) return length;
    }
    rest_ = {};
    return 0;
  }
  void skip(size_t bytes) { rest_.remove_prefix(std::min(bytes, rest_.size())); }

  std::string_view rest_;
  uint32_t commands_ = 1;
};

bool is_form_of_eval(const protocol::CommandSpec& command) {
  return protocol::runs_script(command) && !protocol::is_function(command);
}

// The first two arguments of a command, which decide its row in the command table.
struct CommandStart {
  template <class Next>
  CommandStart(size_t count, Next& next) {
    for (size_t i = 0; i < std::min(count, args.size()); ++i) args[i] = next();
    if (count > 0) spec = protocol::find_command(std::span(args).first(std::min(count, args.size())));
  }

  [[nodiscard]] bool is_eval() const { return spec != nullptr && is_form_of_eval(*spec); }
  [[nodiscard]] std::string_view name() const { return spec == nullptr ? std::string_view() : name_in_digest(*spec); }

  std::array<std::string_view, 2> args;
  const protocol::CommandSpec* spec = nullptr;
};

std::string_view name_of_transaction() { return protocol::command(protocol::CommandId::exec).name; }

class RequestHasher {
 public:
  explicit RequestHasher(const std::function<void()>* pace = nullptr) : pace_(pace) {}

  // `next` returns the command's arguments one by one.
  template <class Next>
  void add_command(size_t count, Next next) {
    const CommandStart start(count, next);
    digest_.command = ++commands_ == 1 ? start.name() : name_of_transaction();
    mix(count, start.name());
    if (start.is_eval()) {
      add_script(start);
    } else if (start.spec == nullptr || !start.spec->has(protocol::kSubcommand)) {  // a subcommand is in the name
      add_argument(start.args[1]);
    }
    for (size_t i = start.args.size(); i < count; ++i) add_argument(next());
  }
  void add_command(std::span<const std::string_view> args) {
    add_command(args.size(), [at = args.begin()]() mutable { return *at++; });
  }

  [[nodiscard]] RequestDigest digest() const { return commands_ == 0 ? RequestDigest{name_of_transaction()} : digest_; }

 private:
  void mix(uint64_t number, std::string_view bytes) {
    const std::array<uint64_t, 3> parts = {digest_.hash, number, protocol::key_hash(bytes)};
    digest_.hash = protocol::key_hash({reinterpret_cast<const char*>(parts.data()), sizeof parts});
  }

  // Visits at least one piece.
  template <class Visit>
  void for_each_piece(std::string_view bytes, Visit visit) {
    constexpr size_t kOverheadBytes = 64;  // what a piece costs beside its bytes
    do {
      const std::string_view piece = bytes.substr(0, RawRequest::kPaceBytes);
      bytes.remove_prefix(piece.size());
      visit(piece);
      unpaced_bytes_ += piece.size() + kOverheadBytes;
      if (unpaced_bytes_ < RawRequest::kPaceBytes) continue;
      unpaced_bytes_ = 0;
      if (pace_ != nullptr && *pace_) (*pace_)();
    } while (!bytes.empty());
  }

  void add_argument(std::string_view argument) {
    for_each_piece(argument, [&](std::string_view piece) { mix(argument.size(), piece); });
  }

  // Hashes the script's SHA-1 in lower case, whether the request has the text or the SHA-1.
  void add_script(const CommandStart& start) {
    const std::string_view given = start.args[1];
    ScriptName name{};
    if (start.spec->id == protocol::CommandId::eval || start.spec->id == protocol::CommandId::eval_ro) {
      name = sha1_of(given);
    } else if (given.size() == name.size()) {
      std::ranges::transform(given, name.begin(), [](char digit) { return static_cast<char>(digit | ('a' - 'A')); });
    } else {
      return add_argument(given);
    }
    add_argument({name.data(), name.size()});
  }

// engine::sha1_hex() uses the interface that replaces these functions, but that interface allocates memory.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  ScriptName sha1_of(std::string_view text) {
    SHA_CTX context;
    SHA1_Init(&context);
    for_each_piece(text, [&](std::string_view piece) { SHA1_Update(&context, piece.data(), piece.size()); });
    std::array<unsigned char, SHA_DIGEST_LENGTH> bytes{};
    SHA1_Final(bytes.data(), &context);
    constexpr std::string_view kDigits = "0123456789abcdef";
    ScriptName name{};
    for (size_t i = 0; i < bytes.size(); ++i) {
      name[2 * i] = kDigits[bytes[i] >> 4];
      name[2 * i + 1] = kDigits[bytes[i] & 15];
    }
    return name;
  }
#pragma GCC diagnostic pop

  const std::function<void()>* const pace_;
  RequestDigest digest_;
  size_t commands_ = 0;
  size_t unpaced_bytes_ = 0;
};

}  // namespace

std::string_view RawRequest::command() const {
  RequestCursor cursor(*this);
  if (cursor.commands() != 1) return name_of_transaction();
  const auto next = [&] { return cursor.next_argument(); };
  return CommandStart(cursor.next_command(), next).name();
}

RequestDigest RawRequest::digest(const std::function<void()>& pace) const {
  RequestCursor cursor(*this);
  RequestHasher hasher(&pace);
  for (uint32_t left = cursor.commands(); left > 0; --left) {
    hasher.add_command(cursor.next_command(), [&] { return cursor.next_argument(); });
    if (cursor.at_end()) break;
  }
  return hasher.digest();
}

RequestDigest digest_of(std::span<const std::string_view> args) {
  RequestHasher hasher;
  hasher.add_command(args);
  return hasher.digest();
}

RequestDigest digest_of(std::span<const protocol::QueuedCommand> commands) {
  RequestHasher hasher;
  for (const protocol::QueuedCommand& command : commands) hasher.add_command(command.args);
  return hasher.digest();
}

RequestDigest digest_of_requests(std::string_view bytes) {
  RequestCursor cursor(RawRequest{bytes});
  RequestHasher hasher;
  while (!cursor.at_end()) hasher.add_command(cursor.next_command(), [&] { return cursor.next_argument(); });
  return hasher.digest();
}

std::string_view name_in_digest(const protocol::CommandSpec& command) {
  return is_form_of_eval(command) ? protocol::command(protocol::CommandId::eval).name : command.name;
}

RequestSnapshot::RequestSnapshot(std::span<const std::string_view> args) : args_(args) { add(args); }

RequestSnapshot::RequestSnapshot(std::span<const protocol::QueuedCommand> commands) : commands_(commands) {
  for (const protocol::QueuedCommand& command : commands) add(command.args);
}

void RequestSnapshot::add(std::span<const std::string_view> args) {
  size_t end = size_ + sizeof(size_t) * (args.size() + 1);
  for (const std::string_view arg : args) end += arg.size();
  is_whole_ = is_whole_ && end <= kBytesMax;
  if (!is_whole_) return;
  char* at = bytes_.data() + std::exchange(size_, end);
  const auto put_number = [&at](size_t number) {
    std::memcpy(at, &number, sizeof number);
    at += sizeof number;
  };
  put_number(args.size());
  for (const std::string_view arg : args) {
    put_number(arg.size());
    at += arg.copy(at, arg.size());
  }
}

RequestDigest RequestSnapshot::digest() const {
  if (!is_whole_) return commands_.empty() ? digest_of(args_) : digest_of(commands_);
  ByteReader reader({bytes_.data(), size_});
  const auto next_number = [&] {
    size_t number = 0;
    reader.raw(sizeof number).copy(reinterpret_cast<char*>(&number), sizeof number);
    return number;
  };
  RequestHasher hasher;
  while (!reader.rest().empty()) hasher.add_command(next_number(), [&] { return reader.raw(next_number()); });
  return hasher.digest();
}

RequestDigest detached(const RequestDigest& decoded) {
  const protocol::CommandSpec* const spec = protocol::find_command(decoded.command);
  return spec == nullptr ? RequestDigest() : RequestDigest{spec->name, decoded.hash};
}

std::string digest_text(uint64_t hash) {
  const std::string digits = hex(hash);
  return std::string(kDigestDigits - digits.size(), '0').append(digits);
}

std::optional<uint64_t> parse_digest(std::string_view text) {
  uint64_t hash = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), hash, 16);
  if (text.size() != kDigestDigits || parsed.ptr != text.data() + text.size()) return std::nullopt;
  return hash;
}

}  // namespace chainring::session
