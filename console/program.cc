#include "console/program.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <map>
#include <sstream>

#include "base/text.h"
#include "console/print.h"
#include "console/suggest.h"

namespace chainring::console {
namespace {

constexpr char kHelpAllOption[] = "--help-all";

struct Parser {
  explicit Parser(const ProgramDefinition& program) : app(program.description, "chainring") {
    for (const CommandRow& row : program.commands) {
      CLI::App* const command = app.add_subcommand(row.name);
      const CommandParser& parser = commands[row.name] = row.define(CommandBuilder(*command));
      command->group(row.heading);
      // Every command takes the option, but only those mention it whose --help leaves something out.
      CLI::Option* const option =
          command->set_help_all_flag(kHelpAllOption, "Print all settings, by subject, and exit");
      if (!parser.list_settings) option->group("");
    }
    // These come last, because commands would inherit them.
    app.require_subcommand(1);
    app.set_version_flag("--version", program.version);
    app.set_help_all_flag(kHelpAllOption, "Print the options of all commands and exit");
    app.footer(program.footer);
  }

  void list_settings(bool only_everyday = false) const {
    for (const auto& [name, parser] : commands) {
      if (parser.list_settings) parser.list_settings(only_everyday);
    }
  }

  CLI::App app;
  std::map<std::string, CommandParser> commands;
};

int show(const ShowText& shown) {
  print_now(shown.text);
  return kDone;
}

// The innermost subcommand that was given. Error messages name its --help.
const CLI::App& chosen(const CLI::App& app) {
  const CLI::App* inner = &app;
  while (!inner->get_subcommands().empty()) inner = inner->get_subcommands().front();
  return *inner;
}

// "chainring reshard add"
std::string path_of(const CLI::App& app) {
  return app.get_parent() == nullptr ? "chainring" : concat(path_of(*app.get_parent()), ' ', app.get_name());
}

std::string hint_for_unknown(const ProgramDefinition& program, const CLI::App& app,
                             const std::vector<std::string>& arguments) {
  if (app.get_parent() == nullptr && !arguments.empty()) {
    if (std::string hint = program.hint(arguments.front()); !hint.empty()) return hint;
  }
  std::vector<std::string> owned;
  for (const CLI::App* place = &app; place != nullptr; place = place->get_parent()) {
    for (const CLI::Option* option : place->get_options()) owned.push_back(option->get_name());
    owned.push_back(place->get_name());
    if (!place->get_fallthrough()) break;
  }
  const std::vector<const CLI::App*> subcommands = app.get_subcommands([](const CLI::App*) { return true; });
  for (const CLI::App* subcommand : subcommands) owned.push_back(subcommand->get_name());
  const std::vector<std::string_view> known(owned.begin(), owned.end());
  for (const std::string& argument : arguments) {
    const std::string name = argument.substr(0, argument.find('='));
    if (std::find(known.begin(), known.end(), name) != known.end()) continue;
    if (name.starts_with("--") || !subcommands.empty()) return did_you_mean(name, known);
  }
  return "";
}

// CLI11 quotes the arguments that it does not understand, and a URL among them may hold a password.
std::string without_credentials(std::string text, const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    const size_t begin = argument.find("://"), end = argument.rfind('@');
    if (end == std::string::npos || begin > end) continue;
    const std::string credentials = argument.substr(begin, end - begin + 1);
    for (size_t at = text.find(credentials); at != std::string::npos; at = text.find(credentials, at + 1)) {
      text.replace(at, credentials.size(), "://");
    }
  }
  return text;
}

// The value of a mistyped option may be a password, so this names only the option. A stray word may be the second half
// of a secret that the command line has.
std::string describe_parse_error(const CLI::App& app, const CLI::ParseError& error, bool has_secret) {
  if (dynamic_cast<const CLI::ExtrasError*>(&error) == nullptr) return error.what();
  for (const std::string& argument : app.remaining(true)) {
    if (argument.size() < 2 || argument == "--" || !argument.starts_with('-')) continue;
    const size_t name_end = argument.starts_with("--") ? argument.find_first_of("= ") : 2;
    return concat("The following argument was not expected: ", argument.substr(0, name_end));
  }
  return has_secret ? "An argument was not expected. It is not shown, because it may be a secret" : error.what();
}

Status usage_error(const ProgramDefinition& program, const CLI::App& app, const CLI::ParseError& error,
                   const std::vector<std::string>& arguments, bool has_secret) {
  const CLI::App& place = chosen(app);
  const bool unknown = dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr ||
                       dynamic_cast<const CLI::RequiredError*>(&error) != nullptr;
  return Status(
      ErrorCode::invalid_argument,
      concat(without_credentials(describe_parse_error(app, error, has_secret), arguments),
             unknown ? hint_for_unknown(program, place, arguments) : "", "\ntry: ", path_of(place), " --help"));
}

// "N" of CLI11's "N:INT in [1 - 200]": the bounds are for error messages.
std::string value_of(const CLI::Option& option) {
  if (option.get_items_expected_max() == 0) return "";
  const std::string type = option.get_type_name();
  return type.substr(0, std::min(type.find(":INT in "), type.find(":UINT in ")));
}

CommandDoc describe(const CLI::App& app) {
  CommandDoc doc{app.get_name(), app.get_description(), app.get_footer(), {}, {}, {}, false};
  for (const CLI::Option* option : app.get_options()) {
    std::vector<OptionDoc>& list = option->nonpositional() ? doc.options : doc.arguments;
    list.push_back({option->get_name(), value_of(*option), option->get_description()});
  }
  for (const CLI::App* inner : app.get_subcommands([](const CLI::App*) { return true; })) {
    doc.commands.push_back(describe(*inner));
    doc.commands.back().takes_options_of_its_parent = inner->get_fallthrough();
  }
  return doc;
}

}  // namespace

OptionBuilder OptionBuilder::type_name(const char* name) { return OptionBuilder(*option_->type_name(name)); }

OptionBuilder OptionBuilder::envname(const char* variable) { return OptionBuilder(*option_->envname(variable)); }

OptionBuilder OptionBuilder::group(const char* heading) { return OptionBuilder(*option_->group(heading)); }

OptionBuilder OptionBuilder::required() { return OptionBuilder(*option_->required()); }

OptionBuilder OptionBuilder::range(int least, int greatest) {
  return OptionBuilder(*option_->check(CLI::Range(least, greatest)));
}

OptionBuilder OptionBuilder::range(unsigned least, unsigned greatest) {
  return OptionBuilder(*option_->check(CLI::Range(least, greatest)));
}

OptionBuilder OptionBuilder::needs(OptionBuilder other) { return OptionBuilder(*option_->needs(other.option_)); }

OptionBuilder OptionBuilder::excludes(OptionBuilder other) { return OptionBuilder(*option_->excludes(other.option_)); }

OptionBuilder CommandBuilder::bind(const char* name, Variable variable, const std::string& doc) {
  return OptionBuilder(*std::visit([&](auto* value) { return app_->add_option(name, *value, doc); }, variable));
}

OptionBuilder CommandBuilder::add_option_function(const char* name, const std::function<void(const std::string&)>& set,
                                                  const char* doc) {
  return OptionBuilder(*app_->add_option_function<std::string>(name, set, doc));
}

OptionBuilder CommandBuilder::add_flag(const char* name, bool& value, const char* doc) {
  return OptionBuilder(*app_->add_flag(name, value, doc));
}

CommandBuilder CommandBuilder::add_subcommand(const char* name, const char* doc) {
  return CommandBuilder(*app_->add_subcommand(name, doc));
}

CommandBuilder CommandBuilder::fallthrough() { return CommandBuilder(*app_->fallthrough()); }

CommandBuilder CommandBuilder::callback(std::function<void()> run) {
  return CommandBuilder(*app_->callback(std::move(run)));
}

void CommandBuilder::require_subcommand(size_t least, size_t greatest) { app_->require_subcommand(least, greatest); }

void CommandBuilder::footer(const char* text) { app_->footer(std::string(text)); }

bool CommandBuilder::takes_value(const std::string& option) const {
  const CLI::Option* const found = app_->get_option_no_throw(option);
  return found != nullptr && found->get_items_expected_max() > 0;
}

bool CommandBuilder::was_typed(const char* option) const {
  return std::ranges::count(app_->parse_order(), app_->get_option(option)) > 0;
}

OptionBuilder CommandBuilder::list_option(const std::string& name, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, CLI::callback_t(), doc));
}

void CommandBuilder::description(const char* text) { app_->description(text); }

Result<Invocation> parse_arguments(const ProgramDefinition& program, const std::vector<std::string>& arguments) {
  Parser parser(program);
  const auto named = arguments.empty() ? parser.commands.end() : parser.commands.find(arguments.front());
  const bool takes_some = named != parser.commands.end() && named->second.take_arguments;
  const std::vector<std::string> own = takes_some ? named->second.take_arguments(arguments) : arguments;
  std::vector<std::string> reversed(own.rbegin(), own.rend());  // as CLI11 takes them
  try {
    parser.app.parse(std::move(reversed));
  } catch (const CLI::Success& success) {  // --help, --help-all and --version
    parser.list_settings(/*only_everyday=*/dynamic_cast<const CLI::CallForAllHelp*>(&success) == nullptr);
    std::ostringstream text;
    parser.app.exit(success, text, text);
    return Invocation(ShowText{text.str()}, show);
  } catch (const CLI::ParseError& error) {
    parser.list_settings();
    return usage_error(program, parser.app, error, own, program.may_have_secret(arguments));
  }
  return parser.commands.at(parser.app.get_subcommands().front()->get_name()).finish();
}

CommandDoc describe_program(const ProgramDefinition& program) {
  const Parser parser(program);
  parser.list_settings();
  return describe(parser.app);
}

}  // namespace chainring::console
