// The scripts and functions that are loaded in the cluster: a part of the replicated state [shared-scripts]. Nodes keep
// copies of those that they need, and forget them when the revision changes.
//
// Pure and deterministic. Thread-safety: none; one owner. Memory: engine::Catalogue::kBytesMax.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "coordinator/locks/lock_commands.h"
#include "coordinator/state/entries/shared_entries.h"
#include "engine/script/catalogue.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// Whether nodes have to forget something before the command is answered.
[[nodiscard]] bool takes_scripts_back(protocol::CommandId command);
// The entry for SCRIPT or FUNCTION. Compiles what it brings, so the leader alone calls it. An error is the text for the
// client. Commands that only read get an entry too, for when the log has to order them.
// `loaded`: what is there at present.
[[nodiscard]] Result<ScriptsEntry> plan_scripts(const LockCommand& command, const engine::Catalogue& loaded);

class ScriptSpace {
 public:
  // Returns the reply; empty for commands that only read.
  std::string apply(const ScriptsEntry& entry);
  // The reply to a command that only reads. `running`: the function that some node runs; nullptr for none. REQUIRES:
  // plan_scripts() takes it.
  [[nodiscard]] std::string read(const LockCommand& command, const protocol::RunningFunction* running = nullptr) const;
  // For nodes: what is loaded under a name, see protocol::Scripts.
  [[nodiscard]] protocol::Scripts::Known find(const std::string& name) const;

  // The copy that nodes keep for a recovery. Libraries get its room before scripts do [shared-recovered].
  [[nodiscard]] protocol::KeptScripts kept() const;
  void recover(const protocol::KeptScripts& copy, uint64_t first_revision);
  [[nodiscard]] protocol::ScriptsVersion version() const {
    return {revision_, catalogue_.libraries().size(), catalogue_.script_count()};
  }

  // Those that have declared that they only read, as protocol::Scripts::Known::name, sorted.
  [[nodiscard]] std::vector<std::string> readers() const { return catalogue_.readers(); }

  // Grows when something that was loaded is taken back or replaced. Never 0.
  [[nodiscard]] uint64_t revision() const { return revision_; }
  [[nodiscard]] uint64_t flushes() const { return catalogue_.script_flushes(); }
  [[nodiscard]] size_t bytes() const { return catalogue_.bytes(); }
  // With all copies on a host [state-fits].
  [[nodiscard]] uint64_t memory_bytes() const { return kCopies * catalogue_.memory_bytes(); }
  // What the entry would add to memory_bytes(). It is 0 if the entry loads nothing new.
  [[nodiscard]] uint64_t memory_for(const ScriptsEntry& entry) const;
  [[nodiscard]] const engine::Catalogue& catalogue() const { return catalogue_; }

  void write(ByteWriter& writer) const;
  [[nodiscard]] bool read(ByteReader& reader);  // false when the bytes are malformed

 private:
  // Here, twice in a snapshot that is begun, in the feed to the nodes, in a node's catalogue, and in what a node keeps
  // for a recovery.
  static constexpr uint64_t kCopies = 6;

  [[nodiscard]] Status load(const engine::FunctionLibrary& library, bool replace);
  [[nodiscard]] Status restore(const ScriptsEntry& entry);

  engine::Catalogue catalogue_;
  uint64_t revision_ = 1;
};

}  // namespace chainring::coordinator
