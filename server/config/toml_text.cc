#include "server/config/toml_text.h"

#include <algorithm>

#include "base/hex_bytes.h"
#include "base/text.h"
#include "base/utf8.h"

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

namespace chainring::server {
namespace {

TomlEntry::Value list_value(const toml::array& list) {
  std::vector<std::string> texts;
  for (const toml::node& item : list) {
    const auto* text = item.as_string();
    if (text == nullptr) return {};
    texts.push_back(text->get());
  }
  return texts;
}

TomlEntry::Value value_of(const toml::node& node) {
  if (const auto* number = node.as_integer()) return number->get();
  if (const auto* flag = node.as_boolean()) return flag->get();
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* list = node.as_array()) return list_value(*list);
  return {};
}

// toml++ quotes what it could not read, which may be a password without quotation marks.
std::string_view without_excerpt(std::string_view description) {
  return description.substr(0, std::min(description.find(", saw '"), description.find(": '")));
}

Status parse_error(std::string_view text, const toml::parse_result& parsed, const std::string& file) {
  const std::string_view why = is_utf8(text) ? without_excerpt(parsed.error().description())
                                             : "the text is not UTF-8; save the file in that encoding";
  return Status(ErrorCode::invalid_argument, concat(file, ':', parsed.error().source().begin.line, ": ", why));
}

// The offset of a position. toml++ counts lines and characters from 1, and a byte-order mark not at all.
size_t offset_of(std::string_view text, const toml::source_position& position) {
  size_t at = text.starts_with("\xef\xbb\xbf") ? 3 : 0;
  for (toml::source_index line = 1; line < position.line; ++line)
    at = std::min(text.find('\n', at), text.size() - 1) + 1;
  const auto continues = [&] { return at < text.size() && (static_cast<unsigned char>(text[at]) & 0xc0) == 0x80; };
  for (toml::source_index column = 1; column < position.column && at < text.size(); ++column) {
    ++at;
    while (continues()) ++at;
  }
  return at;
}

constexpr std::string_view kNoBreakSpace = "\u00a0";

// The length of the typographic quotation mark that begins the text; 0: none does.
size_t quotation_mark(std::string_view text) {
  for (const std::string_view mark :
       {"\u201c", "\u201d", "\u201e", "\u201f", "\u00ab", "\u00bb", "\u2018", "\u2019", "\u201a", "\u2033"}) {
    if (text.starts_with(mark)) return mark.size();
  }
  return 0;
}

// The length of the TOML text or comment that begins `text`, at least 1. A text that does not end in its line has
// length 1.
size_t skipped_length(std::string_view text) {
  const char first = text.front();
  if (first == '#') return std::min(text.find('\n'), text.size());
  if (first != '"' && first != '\'') return 1;
  const std::string triple(3, first);
  if (text.starts_with(triple)) {
    const size_t end = text.find(triple, 3);
    return end == std::string_view::npos ? text.size() : end + 3;
  }
  for (size_t at = 1; at < text.size() && text[at] != '\n'; ++at) {
    if (text[at] == first) return at + 1;
    if (text[at] == '\\' && first == '"') ++at;
  }
  return 1;
}

}  // namespace

std::string config_text(std::string bytes) {
  std::string text = decode_file(std::move(bytes));
  if (text.find('\n') == std::string::npos) std::replace(text.begin(), text.end(), '\r', '\n');
  std::string plain;
  for (size_t at = 0; at < text.size();) {
    const std::string_view rest = std::string_view(text).substr(at);
    if (rest.starts_with(kNoBreakSpace)) {
      plain += ' ';
      at += kNoBreakSpace.size();
      continue;
    }
    const size_t mark = quotation_mark(rest);
    const size_t length = mark != 0 ? mark : skipped_length(rest);
    plain += mark != 0 ? "\"" : rest.substr(0, length);
    at += length;
  }
  return plain;
}

Result<std::vector<TomlEntry>> parse_toml(std::string_view text, const std::string& file) {
  const toml::parse_result parsed = toml::parse(text, file);
  if (!parsed) return parse_error(text, parsed, file);
  std::vector<TomlEntry> entries;
  for (const auto& [key, node] : parsed.table()) {
    entries.push_back({std::string(key.str()), key.source().begin.line, value_of(node)});
  }
  std::sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) { return a.line < b.line; });
  return entries;
}

Result<std::string> with_toml_value(std::string_view text, const std::string& file, std::string_view key,
                                    std::string_view value) {
  const toml::parse_result parsed = toml::parse(text, file);
  if (!parsed) return parse_error(text, parsed, file);
  if (const toml::node* node = parsed.table().get(key)) {
    const size_t begin = offset_of(text, node->source().begin);
    const size_t end = offset_of(text, node->source().end);
    return concat(text.substr(0, begin), value, text.substr(end));
  }
  const std::string_view newline = text.find("\r\n") == std::string_view::npos ? "\n" : "\r\n";
  const bool ended = text.empty() || text.ends_with('\n');
  return concat(text, ended ? "" : newline, key, " = ", value, newline);
}

std::string toml_quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') {
      append_text(out, "\\u00", hex_of_bytes(std::string_view(&c, 1)));
    } else {
      if (c == '"' || c == '\\') out.push_back('\\');
      out.push_back(c);
    }
  }
  out.push_back('"');
  return out;
}

}  // namespace chainring::server
