// Writes replies in RESP2 or RESP3. Types that RESP2 lacks are written as Redis 7.2 writes them in RESP2.
//
// Thread-safety: none. Ownership: appends to a string that the caller owns and that outlives the writer.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/resp.h"

namespace chainring::protocol {

// Many clients keep every number as a double, which is exact only below 2^53 (JavaScript). So all cursors, ids and
// tokens in replies are below it.
inline constexpr uint64_t kExactNumberEnd = uint64_t{1} << 53;

// A number as Redis prints doubles: the fewest digits that read back, and integers up to 2^62 without an exponent.
void append_number(std::string& out, double value);

class LentStrings;  // protocol/split_reply.h

class ReplyWriter {
 public:
  // With `lent`, which is not owned, a command may leave long strings out and add them there.
  ReplyWriter(std::string& out, RespVersion version, LentStrings* lent = nullptr)
      : out_(out), lent_(lent), version_(version) {}

  [[nodiscard]] RespVersion version() const { return version_; }
  [[nodiscard]] std::string& out() { return out_; }
  [[nodiscard]] LentStrings* lent() const { return lent_; }

  void ok() { out_.append("+OK\r\n"); }
  void simple(std::string_view text);
  // `text` begins with its code: "ERR ...", "WRONGTYPE ...". Line ends in it become spaces.
  [[gnu::cold]] void error(std::string_view text);
  void integer(int64_t value);
  void bulk(std::string_view bytes);
  void bulk_integer(int64_t value);  // as a bulk string
  void id(uint64_t value);           // an id or a token, as an integer. REQUIRES: value < kExactNumberEnd
  void cursor(uint64_t value);       // as a bulk string. REQUIRES: value < kExactNumberEnd
  void null();                       // "$-1" or "_"
  void null_array();                 // "*-1" or "_"
  void array(uint64_t count);
  void map(uint64_t pairs);   // an array of 2 * pairs in RESP2
  void set(uint64_t count);   // an array in RESP2
  void push(uint64_t count);  // an array in RESP2
  void number(double value);  // ",1.5", or a bulk string in RESP2; as append_number()
  void boolean(bool value);   // "#t", or :1 in RESP2
  void verbatim(std::string_view bytes, std::string_view format = "txt");  // a bulk string in RESP2
  void raw(std::string_view resp) { out_.append(resp); }                   // already RESP

 private:
  void header(char type, int64_t value);
  std::string& out_;
  LentStrings* lent_;
  RespVersion version_;
};

// The longest reply to a command that returns many values: one value of the greatest length and the bytes around it.
// For a longer reply these commands return errors::kReplyTooLong.
inline constexpr size_t kReplyBytesMax = size_t{kBulkBytesMax} + (size_t{1} << 20);

// Adds up the size of such a reply before it is written.
class ReplySize {
 public:
  explicit ReplySize(size_t bytes_max = kReplyBytesMax) : bytes_max_(bytes_max) {}

  void add_bulk(size_t bytes) { bytes_ += bytes + kAroundBulkBytes; }
  [[nodiscard]] bool fits() const { return bytes_ <= bytes_max_; }

 private:
  static constexpr size_t kAroundBulkBytes = 16;  // "$536870912" and two line ends

  size_t bytes_max_;
  size_t bytes_ = 0;
};

// Error replies that more than one place sends, word for word as Redis 7.2 has them.
namespace errors {
inline constexpr std::string_view kSyntax = "ERR syntax error";
inline constexpr std::string_view kNotInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotFloat = "ERR value is not a valid float";
inline constexpr std::string_view kWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";
inline constexpr std::string_view kOutOfRange = "ERR index out of range";
inline constexpr std::string_view kCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot";
inline constexpr std::string_view kNoAuth = "NOAUTH Authentication required.";
inline constexpr std::string_view kRightRevoked = "NOPERM the right to this command has been revoked";
inline constexpr std::string_view kNoProto = "NOPROTO unsupported protocol version";
inline constexpr std::string_view kOutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kExecAbort = "EXECABORT Transaction discarded because of: ";  // + the error
inline constexpr std::string_view kBusyScript =
    "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
inline constexpr std::string_view kScriptKilled = "ERR Script killed by user with SCRIPT KILL...";
inline constexpr std::string_view kKeysInUse =
    "TRYAGAIN other transactions use these keys; this one was not executed, try again";
// [log-brakes]
inline constexpr std::string_view kLogsBehind =
    "MISCONF no node with a copy of this slot can write its append-only log in time, so the write was not executed; "
    "repair a disk (see `chainring status`), or accept writes without a log: CONFIG SET appendonly no";
inline constexpr std::string_view kBusyFunction =
    "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";
inline constexpr std::string_view kNotBusy = "NOTBUSY No scripts in execution right now.";
inline constexpr std::string_view kDbIndex = "ERR DB index is out of range";
inline constexpr std::string_view kInvalidExpire = "ERR invalid expire time in '";  // + name + "' command"
// Our own error, for a request that was not settled in time: it may have run, may still run, or may never run.
inline constexpr std::string_view kOutcomeUnknown =
    "TIMEOUT the outcome of this command is unknown: it may or may not have been executed; read before you retry";
inline constexpr std::string_view kReplyTooLong = "ERR the reply would be too long; ask for less at once";
inline constexpr std::string_view kRepliesTooLong =
    "ERR the replies of the transaction are too long; writes were executed";
inline constexpr std::string_view kClusterDown =
    "CLUSTERDOWN the slot is not served at the moment and the command was not executed; retry, and see RING STATUS";
// "ERR wrong number of arguments for 'get' command"
[[nodiscard]] std::string wrong_arity(std::string_view full_name);
// "ERR unknown command 'foo', with args beginning with: 'a' 'b' " as Redis 7.2 words and cuts it `args` are the
// arguments after the name.
[[nodiscard]] std::string unknown_command(std::string_view name, const std::string_view* args, size_t count);
// "ERR unknown subcommand 'foo'. Try CLIENT HELP.": for a request where find_command() found only the container
[[nodiscard]] std::string unknown_subcommand(std::string_view container, std::string_view name);
}  // namespace errors

// An error as a whole reply. It has the same bytes in RESP2 and RESP3.
[[nodiscard, gnu::cold]] std::string error_reply(std::string_view text);
// Whether this whole reply is the error kReplyTooLong.
[[nodiscard]] inline bool is_too_long_error(std::string_view reply) {
  return reply.starts_with('-') && reply.substr(1).starts_with(errors::kReplyTooLong);
}

}  // namespace chainring::protocol
