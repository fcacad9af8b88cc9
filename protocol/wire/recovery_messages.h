// What nodes and routers keep of the coordinators' state, so that a recovery can bring it back [shared-recovered].
// Map files and Raft entries contain these structs, so their fields never change.
//
// Thread-safety: plain values.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "protocol/wire/crash_messages.h"
#include "protocol/wire/user_messages.h"

namespace chainring::protocol {

// A setting that a client has changed for the whole cluster, by CONFIG SET at a router.
struct SharedSetting {
  std::string name;
  std::string value;
  void fields(auto& a) { a(name, value); }
  friend bool operator==(const SharedSetting&, const SharedSetting&) = default;
};

// What is left of a UserList where its hashes must not be kept [users-recovered].
struct UsersNote {
  uint64_t revision = 0;
  bool is_in_use = false;

  [[nodiscard]] static UsersNote of(const UserList& list) { return {list.revision, list.is_in_use()}; }
  // A cluster that has had users never ceases to have them.
  [[nodiscard]] UsersNote merged_with(const UsersNote& other) const {
    return {other.revision > revision ? other.revision : revision, is_in_use || other.is_in_use};
  }
  friend bool operator==(const UsersNote&, const UsersNote&) = default;
  void fields(auto& a) { a(revision, is_in_use); }
};

// The lasting part of a Shared message. The fields mean the same as there.
struct KeptSettings {
  uint64_t revision = 0;  // 0: nothing is known
  uint64_t scripts_revision = 0;
  uint64_t library_count = 0;
  uint64_t resets = 0;
  std::vector<SharedSetting> values = {};
  std::vector<CrashReport> crashes = {};

  // A new library does not raise the revision.
  [[nodiscard]] std::pair<uint64_t, uint64_t> version() const { return {revision, library_count}; }
  void fields(auto& a) { a(revision, scripts_revision, library_count, resets, values, crashes); }
};

// It grows with every change of what is loaded, because nothing is removed within one revision.
struct ScriptsVersion {
  uint64_t revision = 0;  // 0: nothing is known
  uint64_t library_count = 0;
  uint64_t script_count = 0;
  friend auto operator<=>(const ScriptsVersion&, const ScriptsVersion&) = default;
  void fields(auto& a) { a(revision, library_count, script_count); }
};

// A node's copy of the loaded functions and scripts. It is limited, because it shares a link with the leases.
struct KeptScripts {
  static constexpr size_t kBytesMax = size_t{2} << 20;

  ScriptsVersion version = {};
  std::vector<std::string> libraries = {};  // each is an encoded engine::FunctionLibrary
  std::vector<std::string> scripts = {};
  std::vector<std::string> omitted = {};  // the names of the first libraries that did not fit
  void fields(auto& a) { a(version, libraries, scripts, omitted); }
};

// The difference between two copies of the functions and scripts [scripts-by-change].
struct ScriptsChange {
  struct Added {
    uint32_t index = 0;  // in the new list
    std::string text;
    void fields(auto& a) { a(index, text); }
  };
  struct OfList {
    std::vector<uint32_t> removed;  // indexes in the old list, ascending
    std::vector<Added> added;       // by ascending index
    void fields(auto& a) { a(removed, added); }
  };

  ScriptsVersion from = {};
  ScriptsVersion to = {};
  OfList libraries = {};
  OfList scripts = {};
  OfList omitted = {};

  [[nodiscard]] static ScriptsChange between(const KeptScripts& before, const KeptScripts& after);
  // Returns false, and leaves the copy as it is, if the change was not made for it.
  bool apply_to(KeptScripts& copy) const;
  void fields(auto& a) { a(from, to, libraries, scripts, omitted); }
};

// What a node's directory says about the users of the cluster that the node has belonged to last [users-missed].
struct FormerUsers {
  uint64_t cluster_id = 0;
  UsersNote note = {};
  void fields(auto& a) { a(cluster_id, note); }
};

// The saved slots and logs of one cluster in a node's directory [data-never-hidden]. No file contains this struct.
struct ClusterFiles {
  static constexpr size_t kClustersMax = 16;  // of one node

  uint64_t cluster_id = 0;  // the lower half is 0 if there are only sealed slots, whose names lack it
  std::string directory = {};
  bool has_keys = false;             // false only if the map file says so
  bool has_map = false;              // a recovery can load the files by the map beside them
  bool is_of_other_workers = false;  // the node wrote some of them when it had another number of workers

  // This half of the id is in the names of all files.
  [[nodiscard]] static uint64_t prefix_of(uint64_t id) { return id >> 32; }
  void fields(auto& a) { a(cluster_id, directory, has_keys, has_map, is_of_other_workers); }
};

}  // namespace chainring::protocol
