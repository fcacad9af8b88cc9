#include <algorithm>
#include <string>

#include "base/check.h"
#include "protocol/resp.h"
#include "tests/fuzz/targets.h"

namespace chainring::fuzz {
namespace {

using protocol::ReplyExtent;
using ReplyState = ReplyExtent::State;

ReplyExtent scan_in_pieces(std::string_view input, size_t piece) {
  protocol::ReplyScanner scanner;
  ReplyExtent extent{ReplyState::need_more, 0};
  for (size_t end = 0; end < input.size() && extent.state == ReplyState::need_more;) {
    end = std::min(end + piece, input.size());
    const std::string moved(input.substr(0, end));
    extent = scanner.scan(moved);
  }
  return extent;
}

}  // namespace

void fuzz_reply(std::string_view input) {
  const ReplyExtent whole = protocol::measure_reply(input);
  ASSERT(whole.state != ReplyState::ready || whole.size > 0, "a reply takes bytes");
  ASSERT(whole.state != ReplyState::ready || whole.size <= input.size(), "they are there");

  for (const size_t piece : {size_t{1}, size_t{7}}) {
    const ReplyExtent pieces = scan_in_pieces(input, piece);
    ASSERT(pieces.state == whole.state, "pieces come to the same as the whole");
    ASSERT(pieces.state != ReplyState::ready || pieces.size == whole.size, "pieces come to the same end");
  }

  protocol::ReplyValue value;
  const ReplyExtent tree = protocol::parse_reply(input, value);
  ASSERT(tree.state == whole.state || tree.state == ReplyState::error, "only depth is refused in addition");
  ASSERT(tree.state != ReplyState::ready || tree.size == whole.size, "a tree takes the bytes that were measured");
}

}  // namespace chainring::fuzz
