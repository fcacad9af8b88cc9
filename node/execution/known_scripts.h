// What this node knows of the scripts and functions that are loaded in the cluster [shared-scripts]. The coordinators
// have all of them. A node asks for one when a request names it and it is not known here, and forgets them all when one
// was taken back or replaced. Answers come with leases: a node that has not heard of a change yet has no lease any
// more.
//
// Pure. Thread-safety: none; one owner. Memory: Catalogue::kBytesMax, and the names that are asked for.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "base/time.h"
#include "engine/database.h"
#include "engine/script/catalogue.h"
#include "protocol/command/command.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class KnownScripts {
 public:
  static constexpr size_t kWantedMax = 1024;
  static constexpr size_t kNameBytesMax = 256;
  static constexpr size_t kKeptBytesMin = size_t{8} << 20;

  [[nodiscard]] const engine::Catalogue& catalogue() const { return catalogue_; }

  // What has to be asked for before the command can run; empty when nothing has. `came_at`: of the request. A name that
  // was asked for later than that, and is not loaded, is not asked for again.
  [[nodiscard]] std::string missing(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                                    const engine::Database& database, Micros came_at) const {
    using protocol::CommandId;
    if (!protocol::runs_script(command) || args.size() < 2 || args[1].size() > kNameBytesMax) return {};
    const bool by_sha1 = command.id == CommandId::evalsha || command.id == CommandId::evalsha_ro;
    const bool function = command.id == CommandId::fcall || command.id == CommandId::fcall_ro;
    if (by_sha1 && (args[1].size() != 40 || database.knows_script(args[1], catalogue_))) return {};
    if (function && catalogue_.library_of(args[1]) != nullptr) return {};
    if (!by_sha1 && !function) return {};
    std::string name = concat(function ? 'f' : 's', to_lower(args[1]));
    const auto absent = absent_.find(name);
    return absent != absent_.end() && absent->second >= came_at ? std::string() : name;
  }

  // Asks for it with the next heartbeat. Returns false when too many are asked for.
  [[nodiscard]] bool want(const std::string& name) {
    due_ = true;
    if (wanted_.size() >= kWantedMax) return false;
    wanted_.insert(name);
    return true;
  }
  [[nodiscard]] bool is_wanted(const std::string& name) const { return wanted_.contains(name); }
  [[nodiscard]] std::vector<std::string> wanted() const { return {wanted_.begin(), wanted_.end()}; }
  [[nodiscard]] bool take_due() { return std::exchange(due_, false); }  // whether want() was called since last time

  // Forgets all if they take more than `bytes`, and more than an application needs. Those in use are asked for again.
  void shrink_to(size_t bytes) {
    if (catalogue_.memory_bytes() <= std::max(bytes, kKeptBytesMin)) return;
    catalogue_.clear_scripts();
    catalogue_.clear_libraries();
  }

  // What the leader says. `asked_at`: when the question was sent.
  void learn(const protocol::Scripts& said) {
    if (said.revision != revision_) {
      if (std::exchange(flushes_, said.flushes) != said.flushes) {
        catalogue_.clear_scripts();  // databases forget what EVAL told them, too
      }
      catalogue_.clear_libraries();
      absent_.clear();
      revision_ = said.revision;
    }
    for (const protocol::Scripts::Known& one : said.known) {
      wanted_.erase(one.name);
      if (!one.loaded || !add(one)) note_absent(one.name, said.asked_at);
    }
  }

 private:
  bool add(const protocol::Scripts::Known& one) {
    if (one.name.starts_with('s')) {
      if (catalogue_.add_script(one.contents).ok()) return true;
      catalogue_.clear_scripts();  // there is no room; those in use are asked for again
      return catalogue_.add_script(one.contents).ok();
    }
    const auto library = decode<engine::FunctionLibrary>(one.contents);
    if (!library) return false;
    if (catalogue_.add_library(*library, true).ok()) return true;
    catalogue_.clear_scripts();
    catalogue_.clear_libraries();
    return catalogue_.add_library(*library, true).ok();
  }
  void note_absent(const std::string& name, Micros asked_at) {
    if (absent_.size() >= kWantedMax) absent_.clear();
    absent_[name] = asked_at;
  }

  engine::Catalogue catalogue_;
  uint64_t revision_ = 0;
  uint64_t flushes_ = 0;
  std::set<std::string> wanted_;
  bool due_ = false;
  std::map<std::string, Micros> absent_;  // by name: when it was asked for last, in vain
};

}  // namespace chainring::node
