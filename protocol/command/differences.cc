#include "protocol/command/differences.h"

#include <utility>
#include <vector>

#include "base/text.h"
#include "protocol/command/words.h"
#include "protocol/reply.h"

namespace chainring::protocol {

extern const std::string_view kDifferencesText;
extern const std::string_view kAbsentText;

namespace {

std::vector<Difference> parse_paragraphs(std::string_view file) {
  std::vector<Difference> all;
  for (const std::string_view line : split_words(file, '\n')) {
    if (line.empty() || line.starts_with('#')) continue;
    const bool is_text = line.starts_with("| ");
    if (all.empty() || (!is_text && !all.back().text.empty())) all.emplace_back();
    std::string& part = is_text ? all.back().text : all.back().command;
    append_text(part, part.empty() ? "" : " ", line.substr(is_text ? 2 : 0));
  }
  return all;
}

}  // namespace

std::span<const Difference> differences() {
  static const std::vector<Difference> all = parse_paragraphs(kDifferencesText);
  return all;
}

std::span<const Difference> absent_commands() {
  static const std::vector<Difference> all = parse_paragraphs(kAbsentText);
  return all;
}

const Difference* find_absent(std::string_view name) {
  static const std::vector<std::pair<std::string_view, const Difference*>> names = [] {
    std::vector<std::pair<std::string_view, const Difference*>> all;
    for (const Difference& group : absent_commands()) {
      for (const std::string_view listed : split_words(group.command, ' ')) all.emplace_back(listed, &group);
    }
    return all;
  }();
  for (const auto& [listed, group] : names) {
    if (listed.ends_with('*') ? name.starts_with(listed.substr(0, listed.size() - 1)) : name == listed) return group;
  }
  return nullptr;
}

// The beginning is Redis' own, by which programs know that a command is missing.
std::string unknown_command(std::span<const std::string_view> args) {
  const CommandSpec* const container = find_command(args);
  return explain_absent(container == nullptr ? errors::unknown_command(args[0], args.data() + 1, args.size() - 1)
                                             : errors::unknown_subcommand(container->name, args[1]),
                        args);
}

std::string explain_absent(std::string error, std::span<const std::string_view> args) {
  constexpr size_t kNameBytesMax = 64;
  const CommandSpec* const container = find_command(args);
  std::string name = to_lower(args[container == nullptr ? 0 : 1].substr(0, kNameBytesMax));
  if (container != nullptr) name = concat(container->name, '|', name);
  const Difference* const absent = find_absent(name);
  return absent == nullptr ? std::move(error) : concat(error, error.ends_with(' ') ? "(" : " (", absent->text, ')');
}

}  // namespace chainring::protocol
