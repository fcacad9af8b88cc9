#include "cli/cluster/recovery_report.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/text_table.h"

namespace chainring::cli {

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
  append_text(out,
              "LOST: all locks, whoever holds them. New locks get greater fencing tokens than all earlier ones.\n");
  return out;
}

}  // namespace chainring::cli
