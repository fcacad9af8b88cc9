#include "engine/script/catalogue.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "engine/script/first_line.h"
#include "engine/script/sha1.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kCatalogueFull =
    "ERR the cache of scripts and functions is full; use SCRIPT FLUSH or FUNCTION DELETE";
constexpr size_t kBytesPerName = 192;  // its place in a map, and the object that it names

}  // namespace

std::string_view script_flag_name(uint8_t flag) {
  switch (flag) {
    case kNoWrites:
      return "no-writes";
    case kAllowOom:
      return "allow-oom";
    case kAllowStale:
      return "allow-stale";
    case kNoCluster:
      return "no-cluster";
    case kAllowCrossSlotKeys:
      return "allow-cross-slot-keys";
    default:
      return {};
  }
}

size_t Catalogue::memory_of(std::string_view script) { return kBytesPerName + script.size(); }

size_t Catalogue::memory_of(const FunctionLibrary& library) {
  size_t bytes = kBytesPerName + library.code.size();
  for (const LibraryFunction& function : library.functions)
    bytes += kBytesPerName + 2 * function.name.size() + (function.description ? function.description->size() : 0);
  return bytes;
}

Status Catalogue::add_script(std::string_view text) {
  std::string sha1 = sha1_hex(text);
  if (scripts_.contains(sha1)) return {};
  if (bytes_ + text.size() > kBytesMax) return {ErrorCode::resource_exhausted, std::string(kCatalogueFull)};
  bytes_ += text.size();
  memory_bytes_ += memory_of(text);
  scripts_.emplace(std::move(sha1), std::make_shared<const std::string>(text));
  return {};
}

std::shared_ptr<const std::string> Catalogue::find_script(std::string_view sha1) const {
  const auto at = scripts_.find(to_lower(sha1));
  return at == scripts_.end() ? nullptr : at->second;
}

void Catalogue::clear_scripts() {
  for (const auto& [sha1, text] : scripts_) {
    bytes_ -= text->size();
    memory_bytes_ -= memory_of(*text);
  }
  scripts_.clear();
  ++script_flushes_;
}

std::vector<std::string> Catalogue::readers() const {
  std::vector<std::string> names;
  for (const auto& [name, library] : by_function_) {
    for (const LibraryFunction& function : library->functions) {
      if ((function.flags & kNoWrites) != 0 && equals_ignoring_case(function.name, name))
        names.push_back(concat('f', name));
    }
  }
  for (const auto& [sha1, text] : scripts_) {
    if (only_reads(*text)) names.push_back(concat('s', sha1));
  }
  return names;
}

Status Catalogue::check_name(std::string_view library, bool replace) const {
  if (replace || !libraries_.contains(library)) return {};
  return {ErrorCode::already_exists, concat("ERR Library '", library, "' already exists")};
}

Status Catalogue::add_library(FunctionLibrary library, bool replace) {
  if (Status free = check_name(library.name, replace); !free.ok()) return free;
  const auto old = libraries_.find(library.name);
  for (const LibraryFunction& function : library.functions) {
    const auto other = by_function_.find(to_lower(function.name));
    if (other == by_function_.end() || other->second->name == library.name) continue;
    return {ErrorCode::already_exists, concat("ERR Function ", function.name, " already exists")};
  }
  const size_t freed = old == libraries_.end() ? 0 : old->second->code.size();
  if (bytes_ - freed + library.code.size() > kBytesMax) {
    return {ErrorCode::resource_exhausted, std::string(kCatalogueFull)};
  }
  if (old != libraries_.end()) erase_library(old);
  bytes_ += library.code.size();
  memory_bytes_ += memory_of(library);
  const auto added = std::make_shared<const FunctionLibrary>(std::move(library));
  for (const LibraryFunction& function : added->functions) by_function_.emplace(to_lower(function.name), added);
  libraries_.emplace(added->name, added);
  return {};
}

void Catalogue::erase_library(Libraries::iterator at) {
  bytes_ -= at->second->code.size();
  memory_bytes_ -= memory_of(*at->second);
  for (const LibraryFunction& function : at->second->functions) by_function_.erase(to_lower(function.name));
  libraries_.erase(at);
}

bool Catalogue::remove_library(std::string_view name) {
  const auto at = libraries_.find(name);
  if (at == libraries_.end()) return false;
  erase_library(at);
  return true;
}

void Catalogue::clear_libraries() {
  while (!libraries_.empty()) erase_library(libraries_.begin());
}

std::shared_ptr<const FunctionLibrary> Catalogue::library_of(std::string_view function) const {
  const auto at = by_function_.find(to_lower(function));
  return at == by_function_.end() ? nullptr : at->second;
}

void Catalogue::write(std::string& out) const {
  ByteWriter writer(out);
  writer(script_flushes_);
  writer.varint(scripts_.size());
  for (const auto& [sha1, text] : scripts_) writer(*text);
  writer.varint(libraries_.size());
  for (const auto& [name, library] : libraries_) writer(*library);
}

Result<Catalogue> Catalogue::read(std::string_view bytes) {
  Catalogue catalogue;
  ByteReader reader(bytes);
  reader(catalogue.script_flushes_);
  const Status malformed{ErrorCode::corrupt, "the catalogue of scripts is malformed"};
  for (uint64_t left = reader.varint(); left > 0 && !reader.failed(); --left) {
    std::string_view text;
    reader(text);
    if (!reader.failed() && !catalogue.add_script(text)) return malformed;
  }
  for (uint64_t left = reader.varint(); left > 0 && !reader.failed(); --left) {
    FunctionLibrary library;
    reader(library);
    if (!reader.failed() && !catalogue.add_library(std::move(library), false)) return malformed;
  }
  if (!reader.complete()) return malformed;
  return catalogue;
}

}  // namespace chainring::engine
