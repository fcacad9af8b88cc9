#include "client/recovery_report.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/text_table.h"

namespace chainring::client {
namespace {

void append_names(std::string& out, std::string_view heading, const std::vector<std::string>& names) {
  if (names.empty()) return;
  append_text(out, heading, '\n');
  for (const std::string& name : names) append_text(out, "  ", name, '\n');
}

void append_shared(std::string& out, const RecoveryReport::Shared& shared) {
  append_names(out, "These users come back. Check that none of them has been deleted:", shared.user_names);
  append_names(out, "These settings will be in force in the whole cluster:", shared.settings);
  append_names(out, "These function libraries come back:", shared.libraries);
  if (shared.scripts > 0) append_text(out, quantity_text(shared.scripts, "script comes", "scripts come"), " back.\n");
  if (shared.settings_lost) {
    out.append(
        "LOST: all settings from CONFIG SET, such as maxmemory, because no process has them. Set them again "
        "afterwards.\n");
  }
  if (shared.scripts_outdated) {
    out.append(
        "LOST: the latest functions and scripts, because none of these nodes has a current copy. Check FUNCTION LIST "
        "afterwards.\n");
  }
  if (shared.libraries_lost > 0 || shared.scripts_lost > 0) {
    append_text(out, "LOST: ", quantity_text(shared.libraries_lost, "function library", "function libraries"), " and ",
                quantity_text(shared.scripts_lost, "script"), ", which did not fit into the nodes' copy.\n");
    append_names(out, "Load these libraries again afterwards:", shared.lost_library_names);
  }
  out.append(
      "NOT CONTINUED: any CLIENT PAUSE, hold on expiry, unfinished change of the rules, unfinished resharding, or "
      "pause of resharding.\n");
}

}  // namespace

std::string to_text(const RecoveryReport& report) {
  TextTable table({"NODE", "MAP", "SLOTS"});
  for (const RecoveryReport::Node& node : report.stated) {
    table.add({node.name, node.version == 0 ? "none" : concat(node.version), concat(node.slots)});
  }
  std::string out = concat("cluster ", report.cluster_id, ": generation ", report.generation, " starts from version ",
                           report.version, " of the cluster map. These nodes were asked:\n", table.text());
  for (const RecoveryReport::Node& node : report.silent) {
    append_text(out, "NOT ASKED: ", node.name, ", which holds ", quantity_text(node.slots, "slot"),
                ". It counts as absent. If it has a newer cluster map than the others, the writes that it acknowledged "
                "under that map are lost. If it is running, ask it too.\n");
  }
  if (report.uncovered_slots > 0) {
    append_text(out, "NOT COVERED: ", quantity_text(report.uncovered_slots, "slot"),
                ", which none of these nodes holds:");
    for (const RecoveryReport::Range& range : report.uncovered) append_text(out, ' ', range.first, '-', range.last);
    out.append("\n");
  }
  if (report.users_lost.value_or(false)) {
    out.append(
        "LOST: all users, because none of these nodes has their newest list. The user default will be off, so no "
        "client can log in. If a node that was not asked has never restarted, ask it too. Otherwise create the users "
        "again afterwards, with `chainring users load FILE` or `chainring ask ACL SETUSER`.\n");
  } else if (report.users) {
    append_text(out, quantity_text(*report.users, "user comes", "users come"), " back, including default.",
                report.silent.empty()
                    ? ""
                    : " The nodes that were not asked may know later changes, so check ACL LIST afterwards.",
                '\n');
  }
  if (report.shared) append_shared(out, *report.shared);
  if (report.replaces) {
    append_text(out, "REPLACED: cluster ", *report.replaces,
                ", which these coordinators serve now, with its users, settings and ",
                quantity_text(report.replaced_keys.value_or(0), "key"),
                ". If you need them, run `chainring export` first.\n");
  }
  if (report.restarts.value_or(false)) {
    out.append(
        "RESTARTED: any nodes and routers that have joined the new cluster. They exit gracefully, so start them again "
        "unless a service manager does.\n");
  }
  append_text(out,
              "LOST: all locks, whoever holds them. New locks get greater fencing tokens than all earlier ones.\n");
  return out;
}

}  // namespace chainring::client
