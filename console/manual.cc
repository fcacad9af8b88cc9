#include "console/manual.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

#include "base/text.h"

namespace chainring::console {
namespace {

// Text as roff prints it: a backslash is its escape character, a hyphen would become a dash that cannot be copied, and
// a line that begins with a dot or an apostrophe would be a request.
std::string roff(std::string_view text) {
  std::string out;
  bool line_begins = true;
  for (const char c : text) {
    if (line_begins && (c == '.' || c == '\'')) out += "\\&";
    if (c == '\\') {
      out += "\\e";
    } else if (c == '-') {
      out += "\\-";
    } else {
      out += c;
    }
    line_begins = c == '\n';
  }
  return out;
}

std::string bold(std::string_view text) { return concat("\\fB", roff(text), "\\fR"); }
std::string italic(std::string_view text) { return concat("\\fI", roff(text), "\\fR"); }

void add_entry(std::string& out, const std::string& term, std::string_view text) {
  out += concat(".TP\n", term, '\n', roff(text), '\n');
}

void add_command(std::string& out, const CommandDoc& command, const std::string& path) {
  std::string synopsis = bold(path);
  if (!command.options.empty()) synopsis += concat(" [", italic("OPTION"), "...]");
  if (!command.commands.empty()) synopsis += concat(' ', italic("COMMAND"));
  for (const OptionDoc& argument : command.arguments) synopsis += concat(' ', italic(argument.name));
  out += concat(".SS ", synopsis, '\n', roff(command.text), '\n');
  for (const OptionDoc& argument : command.arguments) add_entry(out, italic(argument.name), argument.text);
  for (const OptionDoc& option : command.options) {
    if (option.name.starts_with("--help")) continue;
    const std::string value = option.value.empty() ? "" : concat(' ', italic(option.value));
    add_entry(out, bold(option.name) + value, option.text);
  }
  if (!command.footer.empty()) out += concat(".PP\n", roff(command.footer), '\n');
  for (const CommandDoc& inner : command.commands) add_command(out, inner, concat(path, ' ', inner.name));
}

constexpr std::string_view kAfterCommands = R"(.SH EXIT STATUS
0 on success, 1 on failure, and 2 for a usage error. A message on standard error gives the reason.
.B chainring lock run
has the exit statuses that are listed with it.
.SH FILES
.TP
.I /etc/chainring
Settings of the processes that systemd starts, and their secrets. An installation from source has them in
.IR PREFIX /etc/chainring.
.TP
.I /var/lib/chainring
The data directories of these processes.
.SH SEE ALSO
.BR redis\-cli (1),
.BR systemctl (1),
and the manual in the folder doc/chainring of the installation.
)";

// ---- completion --------------------------------------------------------------------------------------------------

constexpr std::string_view kOfferFiles =
    "compopt -o filenames\n      mapfile -t COMPREPLY < <(compgen -f -- \"$current\")";
constexpr std::string_view kOfferFolders =
    "compopt -o filenames\n      mapfile -t COMPREPLY < <(compgen -d -- \"$current\")";
constexpr std::string_view kOfferNothing = "COMPREPLY=()";

struct Completions {
  std::map<std::string, std::set<std::string>> options;    // by what is done for their values: commands of bash
  std::vector<std::pair<std::string, std::string>> words;  // subcommands and options, by place: "chainring reshard add"
  std::set<std::string> take_files;                        // places with files as arguments
};

// "auto|none|N" offers auto and none: what is in capitals only names a value.
std::string offered_choices(std::string_view value) {
  std::string words;
  while (!value.empty()) {
    const std::string_view word = value.substr(0, value.find('|'));
    value.remove_prefix(std::min(value.size(), word.size() + 1));
    if (std::any_of(word.begin(), word.end(), [](unsigned char c) { return std::isupper(c) != 0; })) continue;
    words += concat(words.empty() ? "" : " ", word);
  }
  return words;
}

std::string offer_values(const OptionDoc& option) {
  if (option.value == "FILE") return std::string(kOfferFiles);
  if (option.name == "--dir") return std::string(kOfferFolders);
  const std::string choices = offered_choices(option.value);
  if (choices.empty()) return std::string(kOfferNothing);
  return concat("mapfile -t COMPREPLY < <(compgen -W '", choices, "' -- \"$current\")");
}

void add_place(Completions& completions, const CommandDoc& command, const std::string& place,
               const std::set<std::string>& options_of_parent) {
  std::set<std::string> options, commands;
  if (command.takes_options_of_its_parent) options = options_of_parent;
  for (const OptionDoc& option : command.options) {
    options.insert(option.name);
    if (!option.value.empty()) completions.options[offer_values(option)].insert(option.name);
  }
  for (const CommandDoc& inner : command.commands) commands.insert(inner.name);
  for (const OptionDoc& argument : command.arguments) {
    if (argument.value == "FILE") completions.take_files.insert(place);
  }
  completions.words.emplace_back(place, concat(join_with(" ", commands), ' ', join_with(" ", options)));
  for (const CommandDoc& inner : command.commands) {
    add_place(completions, inner, concat(place, ' ', inner.name), options);
  }
}

}  // namespace

std::string man_page(const CommandDoc& program, std::string_view version) {
  std::string out =
      concat(".TH CHAINRING 1 \"\" \"chainring ", version, "\" \"User Commands\"\n",
             ".SH NAME\nchainring \\- distributed cache that speaks the Redis protocol\n", ".SH SYNOPSIS\n",
             bold("chainring"), ' ', italic("COMMAND"), " [", italic("OPTION"), "...]\n.SH DESCRIPTION\n",
             roff(program.text), "\n.PP\n", roff(program.footer), "\n.SH COMMANDS\n");
  for (const CommandDoc& command : program.commands) add_command(out, command, concat("chainring ", command.name));
  return out.append(kAfterCommands);
}

std::string bash_completion(const CommandDoc& program) {
  Completions completions;
  add_place(completions, program, "chainring", {});
  std::vector<std::string> places;
  for (const auto& [place, words] : completions.words) places.push_back(concat('\'', place, '\''));
  std::string out = concat(R"(# Completion of chainring in bash. It is made from the program's own options.
_chainring() {
  local place=chainring words='' index
  for ((index = 1; index < COMP_CWORD; ++index)); do
    case "$place ${COMP_WORDS[index]}" in
    )",
                           join_with(" | ", places), R"()
      place+=" ${COMP_WORDS[index]}"
      ;;
    esac
  done
  local current=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}
  if [[ $current == = ]]; then  # bash takes --option=value apart
    current=''
  elif [[ $before == = ]]; then
    before=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case "$before" in
)");
  for (const auto& [offer, options] : completions.options) {
    out += concat("    ", join_with(" | ", options), ")\n      ", offer, "\n      return\n      ;;\n");
  }
  out += "  esac\n  case \"$place\" in\n";
  for (const auto& [place, words] : completions.words) {
    const std::string_view files = completions.take_files.contains(place) ? kOfferFiles : kOfferNothing;
    out += concat("    '", place, "')\n      words='", words, "'\n      ", files, "\n      ;;\n");
  }
  out += R"(  esac
  mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -W "$words" -- "$current")
}
complete -F _chainring chainring
)";
  return out;
}

}  // namespace chainring::console
