#include "protocol/command/syntax.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace chainring::protocol {
namespace {

using Type = Argument::Type;

constexpr std::string_view kKeyNames[] = {"key",         "key1",   "key2",    "source",
                                          "destination", "newkey", "destkey", "sourcekey"};
constexpr std::string_view kFloatingNames[] = {"height", "latitude", "longitude", "radius", "score", "width"};
constexpr std::string_view kIntegerNames[] = {
    "bit",    "client-id",    "count",         "cursor",  "db",     "decrement", "destination-db", "end",
    "index",  "entries-read", "entries-added", "index1",  "index2", "increment", "frequency",      "len",
    "limit",  "milliseconds", "min-match-len", "ms",      "offset", "numfields", "num-matches",    "numkeys",
    "rank",   "numreplicas",  "min-idle-time", "seconds", "slot",   "protover",  "start",          "stop",
    "weight", "timeout",      "ttl",           "version"};

template <size_t N>
bool contains(const std::string_view (&names)[N], std::string_view name) {
  return std::find(std::begin(names), std::end(names), name) != std::end(names);
}

bool has_several_key_specs(const CommandSpec& command) { return command.key_use.find(';') != std::string_view::npos; }

bool is_token(std::string_view word) {
  if (word.empty()) return false;
  return (word.front() >= 'A' && word.front() <= 'Z') || std::string_view("=~*$").find(word.front()) != word.npos;
}

// Splits the syntax into brackets, bars, dots and words.
class Lexer {
 public:
  explicit Lexer(std::string_view text) : text_(text) {}

  [[nodiscard]] std::string_view peek() const {
    const size_t start = text_.find_first_not_of(' ');
    if (start == std::string_view::npos) return {};
    const size_t end = is_mark(text_[start]) ? start + 1 : text_.find_first_of(" []<>|", start);
    return text_.substr(start, end == std::string_view::npos ? end : end - start);
  }
  std::string_view take() {
    const std::string_view word = peek();
    if (word.empty()) {
      text_ = {};
    } else {
      text_.remove_prefix(static_cast<size_t>(word.data() - text_.data()) + word.size());
    }
    return word;
  }
  bool take_if(std::string_view word) {
    if (peek() != word) return false;
    take();
    return true;
  }

 private:
  static bool is_mark(char c) { return c == '[' || c == ']' || c == '<' || c == '>' || c == '|'; }
  std::string_view text_;
};

class SyntaxParser {
 public:
  explicit SyntaxParser(const CommandSpec& command) : command_(command), lexer_(command.syntax) {}

  std::vector<Argument> parse() {
    std::vector<Argument> arguments = sequence();
    ASSERT(lexer_.peek().empty(), "brackets of a command's syntax are balanced");
    return arguments;
  }

 private:
  // Parses arguments up to a closing bracket, a bar or the end.
  std::vector<Argument> sequence() {
    std::vector<Argument> arguments;
    while (true) {
      const std::string_view word = lexer_.peek();
      if (word.empty() || word == "]" || word == ">" || word == "|") return arguments;
      if (word == "[") {
        bracket(arguments);
      } else {
        arguments.push_back(word == "<" ? one_of() : is_token(word) ? token() : plain(lexer_.take()));
      }
    }
  }

  // Parses "[...]", an optional argument, or "[key value ...]", which marks the arguments before it as repeatable.
  void bracket(std::vector<Argument>& before) {
    lexer_.take();
    std::vector<std::vector<Argument>> choices = alternatives();
    const bool closed = lexer_.take_if("]");
    ASSERT(closed, "brackets of a command's syntax are balanced");
    if (choices.size() == 1 && choices.front().back().name == "...") return repeat(before, choices.front().size() - 1);
    if (choices.size() == 1 && repeats_token(choices.front())) {
      before.back().multiple = before.back().multiple_token = true;
      return;
    }
    Argument argument = choices.size() == 1 ? together(std::move(choices.front())) : one_of(std::move(choices));
    argument.optional = true;
    before.push_back(std::move(argument));
  }

  // "GET pattern [GET pattern ...]": the dots were taken for a further value of the token.
  static bool repeats_token(const std::vector<Argument>& arguments) {
    const Argument& only = arguments.front();
    return arguments.size() == 1 && !only.token.empty() && !only.arguments.empty() &&
           only.arguments.back().name == "...";
  }

  void repeat(std::vector<Argument>& before, size_t count) {
    // "FIELDS numfields field [field ...]": the last values of the token.
    const bool of_values = !before.empty() && before.back().type == Type::block && !before.back().token.empty();
    if (of_values && before.back().arguments.size() > count) return repeat(before.back().arguments, count);
    ASSERT(count > 0 && count <= before.size(), "a repetition repeats what stands before it");
    if (count > 1) {
      std::vector<Argument> group(before.end() - static_cast<ptrdiff_t>(count), before.end());
      before.resize(before.size() - count);
      before.push_back(together(std::move(group)));
    }
    before.back().multiple = true;
  }

  std::vector<std::vector<Argument>> alternatives() {
    std::vector<std::vector<Argument>> choices;
    do {
      choices.push_back(sequence());
      ASSERT(!choices.back().empty(), "an alternative of a command's syntax is not empty");
    } while (lexer_.take_if("|"));
    return choices;
  }

  Argument one_of() {
    lexer_.take();
    Argument argument = one_of(alternatives());
    const bool closed = lexer_.take_if(">");
    ASSERT(closed, "brackets of a command's syntax are balanced");
    return argument;
  }
  Argument one_of(std::vector<std::vector<Argument>> choices) {
    Argument argument;
    argument.type = Type::one_of;
    for (std::vector<Argument>& choice : choices) argument.arguments.push_back(together(std::move(choice)));
    return argument;
  }

  Argument together(std::vector<Argument> arguments) {
    if (arguments.size() == 1) return std::move(arguments.front());
    Argument block;
    block.type = Type::block;
    block.arguments = std::move(arguments);
    return block;
  }

  // Parses a token and its values.
  Argument token() {
    const std::string_view word = lexer_.take();
    Argument argument;
    if (lexer_.peek() == "<") {
      argument = one_of();
    } else {
      std::vector<Argument> values;
      while (is_value(lexer_.peek())) values.push_back(plain(lexer_.take()));
      if (values.empty()) {
        argument.type = Type::pure_token;
        argument.name = word;
      } else {
        argument = together(std::move(values));
      }
    }
    argument.token = word;
    return argument;
  }

  static bool is_value(std::string_view word) {
    return !word.empty() && !is_token(word) && std::string_view("[]<>|").find(word.front()) == std::string_view::npos;
  }

  Argument plain(std::string_view word) {
    Argument argument;
    argument.name = word;
    if (takes_keys(command_) && contains(kKeyNames, word)) {
      argument.type = Type::key;
      argument.key_spec = has_several_key_specs(command_) ? keys_++ : 0;
    } else if (word == "pattern" && command_.search.kind == KeySearch::Kind::sort) {
      argument.type = Type::pattern;
      argument.key_spec = 1;  // patterns lead to keys, too
      keys_ = 2;
    } else {
      argument.type = type_of(word);
    }
    return argument;
  }

  // What a name means by itself, or in this command.
  [[nodiscard]] Type type_of(std::string_view word) const {
    if (word.starts_with("unix-time")) return Type::unix_time;
    if (word == "pattern") return Type::pattern;
    const CommandId id = command_.id;
    const bool of_ids = command_.type == ValueType::stream || id == CommandId::zrange;
    if (of_ids && (word == "start" || word == "end" || word == "stop")) return Type::string;
    if (word == "value" && (id == CommandId::setbit || id == CommandId::bitfield)) return Type::integer;
    if (word == "timeout" && (command_.type == ValueType::list || command_.type == ValueType::zset))
      return Type::floating;
    if (word == "increment" && (id == CommandId::incrbyfloat || id == CommandId::hincrbyfloat)) return Type::floating;
    if (command_.has(kScoreRange) && (word == "min" || word == "max")) return Type::floating;
    if (word == "float") return Type::floating;
    if (word == "integer") return Type::integer;
    if (contains(kFloatingNames, word)) return Type::floating;
    return contains(kIntegerNames, word) ? Type::integer : Type::string;
  }

  const CommandSpec& command_;
  Lexer lexer_;
  int keys_ = 0;
};

}  // namespace

std::vector<Argument> parse_syntax(const CommandSpec& command) { return SyntaxParser(command).parse(); }

}  // namespace chainring::protocol
