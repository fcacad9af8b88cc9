// Parsers for RESP: requests from clients, replies from servers. They read input as it arrives and copy nothing: every
// argument is a view into the caller's input buffer.
//
// Thread-safety: none; one parser for each connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace chainring::protocol {

enum class RespVersion : uint8_t { resp2 = 2, resp3 = 3 };

// Upper bounds of the settings. No part of the program keeps longer values, and longer requests fit no frame and no
// record.
inline constexpr size_t kLineEndBytes = 2;  // "\r\n"
inline constexpr uint64_t kBulkBytesMax = uint64_t{512} << 20;
inline constexpr uint64_t kRequestBytesMax = uint64_t{1} << 30;

// The memory that a parsed request needs beside its own bytes [parsed-size-counts]. A node fills this memory in one
// step, so the limit also protects its lease.
inline constexpr size_t kParsedBytesMax = size_t{96} << 20;
inline constexpr size_t kParsedArgumentBytes = 32;  // the parser's view of it, and that of its execution
inline constexpr size_t kParsedKeyBytes = 64;       // an argument that may be one of many keys
inline constexpr size_t kParsedCommandBytes = 192;  // a command of a transaction, without its arguments
inline constexpr uint64_t kRequestArgsMax = kParsedBytesMax / kParsedArgumentBytes;

// Redis' own limits (networking.c). A client that exceeds one gets the same error text and is closed. Only args_max is
// lower, because Redis lets a client declare 2^31 arguments.
struct RequestLimits {
  uint64_t bulk_bytes_max = kBulkBytesMax;  // proto-max-bulk-len
  uint64_t args_max = kRequestArgsMax;
  uint64_t inline_bytes_max = 64 * 1024;          // of an inline command, and of a line with a count or a length
  uint64_t request_bytes_max = kRequestBytesMax;  // client-query-buffer-limit
  bool authenticated = true;                      // false: the error texts say that the client is not authenticated
};
// Limits before AUTH has succeeded, when a password is set.
inline constexpr RequestLimits kUnauthenticatedLimits{
    .bulk_bytes_max = 16 * 1024, .args_max = 10, .request_bytes_max = 64 * 1024, .authenticated = false};

// One request: an array of bulk strings or an inline command.
class RequestParser {
 public:
  enum class State {
    need_more,  // call again with the same bytes followed by more
    ready,      // args() and size() describe one request; args() is empty for "*0" and for a blank line
    error,      // error() is the text after "-ERR "; send it, then close the connection
  };

  explicit RequestParser(RequestLimits limits = {}) : limits_(limits) {}

  // Looks for one request at the front of `input`. The parser remembers its position between calls, so that nothing is
  // scanned twice. REQUIRES: until next(), `input` begins with the same bytes as in the last call (they may have
  // moved); after `error`, no further call.
  [[nodiscard]] State parse(std::string_view input);

  // REQUIRES: the last parse() returned `ready`. Lifetime: that of the input given to it. Only inline commands with
  // quotes or escapes are copied: their arguments live in the parser until next().
  [[nodiscard]] std::span<const std::string_view> args() const { return args_; }
  // The same as a vector. A long one is moved out, so args() is invalid afterwards.
  [[nodiscard]] std::vector<std::string_view> take_args();
  // Length of the request in bytes. REQUIRES: the same.
  [[nodiscard]] size_t size() const { return position_; }
  // Forgets the request. The caller then passes the input that follows it.
  void next() {
    if (position_ != 0 || scanned_ != 0) reset();  // otherwise it has not seen a byte of the request
  }

  // While `need_more`: the least total input that the request needs, in bytes (a hint for the buffer's size).
  [[nodiscard]] size_t bytes_needed() const { return bytes_needed_; }
  [[nodiscard]] std::string_view error() const { return error_; }
  // Whether the error is a request longer than request_bytes_max. Redis then closes without a reply.
  [[nodiscard]] bool too_big() const { return too_big_; }
  // Applies to input parsed from now on: kUnauthenticatedLimits before AUTH, the settings' limits after it.
  void set_limits(RequestLimits limits) { limits_ = limits; }

 private:
  struct Range {
    size_t offset;
    size_t size;
  };
  // The result of looking for a line "<number>\r\n".
  enum class Line { need_more, number, malformed, too_long };

  void reset();
  State parse_multibulk(std::string_view input);
  State parse_inline(std::string_view input);
  State parse_bulk_header(std::string_view input);
  Line read_number(std::string_view input, int64_t& number);
  Line find_number(std::string_view input, int64_t& number);
  State ready(std::string_view source);
  void find_further_args(std::string_view input);
  State need(size_t bytes);
  State fail(std::string text);

  RequestLimits limits_;
  size_t position_ = 0;  // the input is parsed up to here
  size_t scanned_ = 0;   // the input was searched for a line end up to here
  size_t bytes_needed_ = 1;
  uint64_t args_declared_ = 0;
  uint64_t args_left_ = 0;
  int64_t bulk_size_ = -1;  // length of the argument whose header was read last; -1: none is open
  bool in_multibulk_ = false;
  bool too_big_ = false;
  // Arguments so far, as offsets, because the input may move before the request is complete. An array has only its
  // first ones here, so that an unfinished request needs no memory beyond its input.
  std::vector<Range> ranges_;
  std::vector<std::string_view> args_;
  std::string unpacked_;  // the arguments of an inline command with quotes
  std::string error_;
};

// The length of a reply in bytes. `error` means that the peer does not speak RESP: close the connection.
struct ReplyExtent {
  enum class State { need_more, ready, error } state;
  size_t size;  // when ready
};

// Limits on replies. A correct peer never reaches them.
inline constexpr size_t kReplyLineBytesMax = 64 * 1024;  // of one line: simple strings, errors, numbers
inline constexpr uint64_t kReplyBulkBytesMax = 1ULL << 30;
// Of one array, set or push; a map has at most half as many pairs.
inline constexpr uint64_t kReplyItemsMax = 1ULL << 32;
inline constexpr size_t kReplyDepthMax = 64;  // for parse_reply(); finding the end of a reply needs no such limit

// Finds the end of one reply of any RESP2 or RESP3 type, nested ones included, at the front of a growing input. The
// scanner remembers its position, so a reply that arrives in many pieces takes time linear in its size. Its only other
// state is the number of missing items, however deep the reply is.
class ReplyScanner {
 public:
  // REQUIRES: until reset(), `input` begins with the same bytes as in the last call.
  [[nodiscard]] ReplyExtent scan(std::string_view input);
  void reset() { *this = ReplyScanner(); }

 private:
  ReplyExtent::State scan_item(std::string_view input);

  size_t position_ = 0;   // end of the last complete item
  size_t scanned_ = 0;    // the input was searched for a line end up to here
  uint64_t missing_ = 1;  // items
};

// The same in one call, for a reply that is complete or short. For a long reply that arrives in pieces use a
// ReplyScanner: repeated calls would take quadratic time.
[[nodiscard]] ReplyExtent measure_reply(std::string_view input);

// Removes the first of several complete replies, and returns it. Returns nothing, and removes nothing, when there is
// none.
[[nodiscard]] std::optional<std::string_view> take_reply(std::string_view& replies);

// Removes "<type><number>\r\n" from the front of a complete reply and returns the number. This reads an integer, or the
// header of an array and leaves its items. Returns nothing, and removes nothing, when the reply begins otherwise.
[[nodiscard]] std::optional<int64_t> take_number(char type, std::string_view& reply);

// A reply as a tree, for merging and for tests. Attributes ("|") are skipped.
struct ReplyValue {
  enum class Kind { simple, error, integer, bulk, null, array, map, set, push, number, boolean, verbatim, big_number };
  Kind kind = Kind::null;
  std::string text;               // of simple, error, bulk, verbatim, big_number; of number the digits as received
  int64_t integer = 0;            // integer and boolean
  std::vector<ReplyValue> items;  // array, set, push; map: key, value, key, value ...
};
// Parses one complete reply. Memory grows with the bytes received, not with the counts that they declare. A reply
// deeper than kReplyDepthMax is an error. `value` is valid only when the result is `ready`.
[[nodiscard]] ReplyExtent parse_reply(std::string_view input, ReplyValue& value);

// Appends a request as an array of bulk strings.
void append_request(std::string& out, std::span<const std::string_view> args);
[[nodiscard]] std::string request_bytes(std::span<const std::string_view> args);
[[nodiscard]] inline std::string request_bytes(std::initializer_list<std::string_view> args) {
  return request_bytes(std::span(args));
}

}  // namespace chainring::protocol
