// Generates docs/commands.md from the command table.
#include <array>

#include "base/text.h"
#include "protocol/command/backup.h"
#include "protocol/command/command_docs.h"
#include "protocol/command/differences.h"
#include "protocol/command/words.h"

namespace chainring::protocol {
namespace {

struct Chapter {
  Group group;
  std::string_view title;
};
constexpr Chapter kChapters[] = {{Group::string, "Strings"},
                                 {Group::generic, "Keys of any type"},
                                 {Group::hash, "Hashes"},
                                 {Group::list, "Lists"},
                                 {Group::set, "Sets"},
                                 {Group::sorted_set, "Sorted sets"},
                                 {Group::stream, "Streams"},
                                 {Group::bitmap, "Bitmaps"},
                                 {Group::hyperloglog, "HyperLogLogs"},
                                 {Group::geo, "Positions"},
                                 {Group::scripting, "Scripts"},
                                 {Group::transactions, "Transactions"},
                                 {Group::pubsub, "Channels"},
                                 {Group::lock, "Locks"},
                                 {Group::connection, "Connection"},
                                 {Group::server, "Server"},
                                 {Group::cluster, "Cluster clients"},
                                 {Group::ring, "This cluster"}};

std::string_view answered_by(Routing routing) {
  switch (routing) {
    case Routing::session:
      return "the process that the client is connected to";
    case Routing::slot:
      return "the slot of its keys";
    case Routing::split_sum:
      return "the slots of its keys, replies added";
    case Routing::split_values:
      return "the slots of its keys, replies put together";
    case Routing::split_ok:
      return "the slots of its keys";
    case Routing::all_slots:
      return "all slots";
    case Routing::scan:
      return "one slot after the other";
    case Routing::channel:
      return "any node, or the one for the channel";
    case Routing::coordinator:
      return "the leader of the coordinators";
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
      "Made from the command table (`protocol/command/rows/`); `COMMAND DOCS` tells clients the same. Commands of "
      "Redis\n"
      "answer as in Redis 7.2, whose documentation describes them in full; *since* is the version of Redis that\n"
      "brought them (of Valkey for DELIFEQ), or of Chainring for PEER and the groups *Locks* and *This cluster*. A\n"
      "command whose keys are in several slots runs as a transaction over them, unless its row says how it is split. "
      "At a\n"
      "node it is refused with CROSSSLOT.\n\n"
      "*works*: N at a node, R through a router, L on lock keys, S in scripts.\n";
  for (const Chapter& chapter : kChapters) {
    append_text(out, "\n## ", chapter.title, "\n\n");
    out.append("| command | what it does | answered by | works | since |\n| --- | --- | --- | --- | --- |\n");
    for (const CommandSpec& row : command_table()) {
      if (row.group == chapter.group && can_run(row)) append_row(out, row);
    }
  }
  out.append("\n## Different from Redis 7.2\n");
  append_list(out, "difference", differences());
  out.append("\n## Commands of Redis 7.2 that are not here\n");
  append_list(out, "why", absent_commands());
  return out;
}

}  // namespace chainring::protocol
