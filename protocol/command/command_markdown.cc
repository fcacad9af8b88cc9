// Generates docs/commands.md from the command table.
#include <array>

#include "base/text.h"
#include "protocol/command/backup.h"
#include "protocol/command/command_docs.h"
#include "protocol/command/differences.h"
#include "protocol/command/words.h"

namespace chainring::protocol {
namespace {

std::string_view answered_by(Routing routing) {
  switch (routing) {
    case Routing::session:
      return "the process that the client is connected to";
    case Routing::slot:
      return "the slot of its keys";
    case Routing::split_sum:
      return "the slots of its keys; the replies are summed";
    case Routing::split_values:
      return "the slots of its keys; the replies are merged";
    case Routing::split_ok:
      return "the slots of its keys";
    case Routing::all_slots:
      return "all slots";
    case Routing::scan:
      return "one slot after the other";
    case Routing::channel:
      return "any node, or the node of the channel's slot";
    case Routing::coordinator:
      return "the leading coordinator";
  }
  return {};
}

// Escapes bars, which would end the table's cell.
std::string cell(std::string_view text) {
  std::string out;
  for (const char c : text) append_text(out, c == '|' ? "\\" : "", c);
  return out;
}

// Whether the command runs without a subcommand. Of the containers only COMMAND does.
bool can_run(const CommandSpec& command) { return !command.has(kContainer) || command.arity == -1; }

std::string heading(std::string_view command) {
  std::string name = to_upper(command);
  const size_t bar = name.find('|');
  if (bar != std::string::npos) name[bar] = ' ';
  return name;
}

std::string places(const CommandSpec& command) {
  if (is_backup(command.id) || command.id == CommandId::ring_export) return "R";
  std::string out = "N";
  if (!command.has(kClusterOnly)) out += " R";
  if (runs_on_locks(command)) out += " L";
  if (runs_in_scripts(command)) out += " S";
  return out;
}

void append_row(std::string& out, const CommandSpec& command) {
  append_text(out, "| `", heading(command.name), command.syntax.empty() ? "" : " ", cell(command.syntax), "` | ",
              cell(command.summary), " | ", answered_by(command.routing), " | ", places(command), " | ", command.since,
              " |\n");
}

void append_list(std::string& out, std::string_view head, std::span<const Difference> differences) {
  append_text(out, "\n| command | ", head, " |\n| --- | --- |\n");
  for (const Difference& difference : differences) {
    std::string names;
    for (const std::string_view name : split_words(difference.command, ' ')) {
      append_text(names, names.empty() ? "`" : ", `", heading(name), "`");
    }
    append_text(out, "| ", names, " | ", cell(difference.text), " |\n");
  }
}

}  // namespace

std::string commands_markdown() {
  std::string out =
      "# Commands\n\n"
      "This page lists every command that Chainring supports. It is generated from the command table in\n"
      "`protocol/command/rows/`, and `COMMAND DOCS` returns the same descriptions. Redis commands behave as in\n"
      "Redis 7.4, and newer ones as in the version that introduced them. The documentation of Redis describes them in\n"
      "full. The end of this page lists the\n"
      "[differences](#different-from-redis) and the [unsupported commands](#unsupported-commands).\n\n"
      "If the keys of a command are in several slots, a router runs it as a transaction over those slots. It\n"
      "[can split](clients.md#several-keys) those that are answered by \"the slots of its keys\" instead.\n"
      "A node refuses keys of several slots with CROSSSLOT.\n\n"
      "The column *works* says where you can use a command: directly at a node (N), through a router (R), on lock\n"
      "keys (L) and in scripts (S).\n\n"
      "The column *since* gives the version of Redis that introduced the command. For DELIFEQ it is a version of\n"
      "Valkey. For Chainring's own commands (LOCK, RING, EXPLAIN and PEER) it is a version of Chainring.\n";
  for (const GroupSpec& chapter : kGroups) {
    append_text(out, "\n## ", chapter.title, "\n\n");
    out.append("| command | what it does | answered by | works | since |\n| --- | --- | --- | --- | --- |\n");
    for (const CommandSpec& row : command_table()) {
      if (row.group == chapter.group && can_run(row)) append_row(out, row);
    }
  }
  out.append("\n## Different from Redis\n");
  append_list(out, "difference", differences());
  out.append(
      "\n## Unsupported commands\n\n"
      "These commands answer with the `unknown command` error of Redis, followed by the text in this table. A name "
      "that\n"
      "ends with `*` stands for all commands that begin with the rest of the name.\n");
  append_list(out, "reason or alternative", absent_commands());
  return out;
}

}  // namespace chainring::protocol
