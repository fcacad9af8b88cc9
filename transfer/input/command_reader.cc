#include "transfer/input/command_reader.h"

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::transfer {
namespace {

constexpr size_t kAnnotationBytesMax = 1024;

std::optional<Millis> timestamp_in(std::string_view annotation) {
  constexpr std::string_view kLabel = "#TS:";
  if (!annotation.starts_with(kLabel)) return std::nullopt;
  annotation.remove_prefix(kLabel.size());
  return parse_seconds(annotation.substr(0, annotation.find('\r')));
}

}  // namespace

std::optional<Millis> parse_seconds(std::string_view text) {
  const std::optional<uint64_t> seconds = parse_uint(text);
  if (!seconds || *seconds > INT64_MAX / kMillisPerSecond) return std::nullopt;
  return static_cast<Millis>(*seconds) * kMillisPerSecond;
}

Status CommandReader::feed(std::string_view bytes, const TakeCommand& take) {
  unread_.append(bytes);
  std::string_view rest = unread_;
  while (!rest.empty() && !has_stopped_) {
    const Result<size_t> size = read_one(rest, take);
    if (!size) return {size.status().code(), concat(size.status().message(), " (at byte ", offset_, ')')};
    if (*size == 0) break;
    rest.remove_prefix(*size);
    offset_ += *size;
    if (!in_transaction_) committed_ = offset_;
  }
  unread_.erase(0, unread_.size() - rest.size());
  return {};
}

Result<size_t> CommandReader::read_one(std::string_view bytes, const TakeCommand& take) {
  using State = protocol::RequestParser::State;
  if (!begins_commands(bytes)) return Status(ErrorCode::corrupt, "the data is damaged: a command was expected");
  if (bytes.front() == '#') {
    const size_t end = bytes.substr(0, kAnnotationBytesMax).find('\n');
    if (end != std::string_view::npos) {
      const std::optional<Millis> time = goes_on_ ? timestamp_in(bytes.substr(0, end)) : std::nullopt;
      has_stopped_ = time && !goes_on_(*time);
      if (see_) see_(bytes.substr(0, end), offset_ + end + 1);
      return end + 1;
    }
    if (bytes.size() < kAnnotationBytesMax) return size_t{0};
    return Status(ErrorCode::corrupt, "the data is damaged: an annotation does not end");
  }
  const State state = parser_.parse(bytes);
  if (state == State::need_more) return size_t{0};
  if (state == State::error || parser_.args().empty()) {
    return Status(ErrorCode::corrupt, concat("a command is damaged or too large: ",
                                             state == State::error ? printable(parser_.error()) : "it has no name"));
  }
  const std::string_view name = parser_.args().front();
  if (equals_ignoring_case(name, "multi")) in_transaction_ = true;
  if (equals_ignoring_case(name, "exec")) in_transaction_ = false;
  if (Status taken = take(parser_.args()); !taken.ok()) return taken;
  const size_t size = parser_.size();
  parser_.next();
  return size;
}

}  // namespace chainring::transfer
