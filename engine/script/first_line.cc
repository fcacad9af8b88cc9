#include "engine/script/first_line.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "engine/script/catalogue.h"
#include "protocol/resp.h"

namespace chainring::engine {
namespace {

Status refused(std::string text) { return {ErrorCode::invalid_argument, std::move(text)}; }

// Words may be quoted, as in inline commands.
std::vector<std::string> words_of(std::string_view line) {
  const std::string input = concat(line, "\r\n");
  protocol::RequestParser parser;
  if (parser.parse(input) != protocol::RequestParser::State::ready) return {};
  return {parser.args().begin(), parser.args().end()};
}

// Calls visit(part) for each part between commas. Ends early when it returns false.
template <class Visit>
bool for_each_part(std::string_view text, Visit&& visit) {
  while (!text.empty()) {
    const size_t end = std::min(text.find(','), text.size());
    if (end > 0 && !visit(text.substr(0, end))) return false;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

}  // namespace

uint8_t script_flag(std::string_view name) {
  for (int flag = kNoWrites; flag <= kAllowCrossSlotKeys; flag <<= 1) {
    if (script_flag_name(static_cast<uint8_t>(flag)) == name) return static_cast<uint8_t>(flag);
  }
  return 0;
}

bool is_library_name(std::string_view name) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  };
  return !name.empty() && std::all_of(name.begin(), name.end(), fits);
}

Result<FirstLine> read_script_line(std::string_view text) {
  FirstLine line;
  line.code = text;
  if (!text.starts_with("#!")) return line;
  const size_t end = text.find('\n');
  if (end == std::string_view::npos) return refused("ERR Invalid script shebang");
  line.present = true;
  line.code = text.substr(end);
  const std::vector<std::string> words = words_of(text.substr(0, end));
  if (words.empty() || words.front() != "#!lua") {
    return refused(concat("ERR Unexpected engine in script shebang: ", words.empty() ? "" : words.front()));
  }
  for (size_t i = 1; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (!word.starts_with("flags=")) return refused(concat("ERR Unknown lua shebang option: ", word));
    std::string_view unknown;
    const bool all_known = for_each_part(word.substr(6), [&](std::string_view name) {
      unknown = name;
      const uint8_t flag = script_flag(name);
      line.flags |= flag;
      return flag != 0;
    });
    if (!all_known) return refused(concat("ERR Unexpected flag in script shebang: ", unknown));
  }
  return line;
}

bool only_reads(std::string_view script) {
  const Result<FirstLine> line = read_script_line(script);
  return line.ok() && (line->flags & kNoWrites) != 0;
}

Result<FirstLine> read_library_line(std::string_view text) {
  if (!text.starts_with("#!")) return refused("ERR Missing library metadata");
  const size_t end = text.find('\n');
  if (end == std::string_view::npos) return refused("ERR Invalid library metadata");
  FirstLine line;
  line.present = true;
  line.code = text.substr(end);
  const std::vector<std::string> words = words_of(text.substr(0, end));
  if (words.empty()) return refused("ERR Invalid library metadata");
  bool named = false;
  for (size_t i = 1; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (!equals_ignoring_case(word.substr(0, 5), "name=")) {
      return refused(concat("ERR Invalid metadata value given: ", word));
    }
    if (named) return refused("ERR Invalid metadata value, name argument was given multiple times");
    named = true;
    line.library_name = word.substr(5);
  }
  if (!named) return refused("ERR Library name was not given");
  if (!is_library_name(line.library_name)) return refused(std::string(kBadLibraryName));
  const std::string_view engine = std::string_view(words.front()).substr(2);
  if (!equals_ignoring_case(engine, "lua")) return refused(concat("ERR Engine '", engine, "' not found"));
  return line;
}

}  // namespace chainring::engine
