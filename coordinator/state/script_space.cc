#include "coordinator/state/script_space.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "engine/script/first_line.h"
#include "engine/script/library.h"
#include "engine/script/rdb_libraries.h"
#include "engine/script/sha1.h"
#include "protocol/glob.h"
#include "protocol/reply.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;

constexpr std::string_view kEngine = "LUA";
constexpr size_t kOmittedNamesMax = 100;
constexpr size_t kOmittedNameBytesMax = 128;

// SYNC and ASYNC are the same here.
bool is_flush_mode(std::span<const std::string_view> args) {
  return args.size() == 2 ||
         (args.size() == 3 && (equals_ignoring_case(args[2], "sync") || equals_ignoring_case(args[2], "async")));
}

Result<ScriptsEntry> plan_load(std::span<const std::string_view> args, const engine::Catalogue& loaded) {
  ScriptsEntry entry;
  entry.verb = ScriptsVerb::load_library;
  for (const std::string_view option : args.subspan(2, args.size() - 3)) {
    if (!equals_ignoring_case(option, "replace")) {
      return Status(ErrorCode::invalid_argument, concat("ERR Unknown option given: ", option));
    }
    entry.replace = true;
  }
  const Result<engine::FirstLine> line = engine::read_library_line(args.back());
  if (!line.ok()) return line.status();
  if (Status free = loaded.check_name(line->library_name, entry.replace); !free.ok()) return free;
  Result<engine::FunctionLibrary> library = engine::load_library(args.back());
  if (!library.ok()) return library.status();
  entry.contents = encode(*library);
  return entry;
}

// All libraries of one FUNCTION RESTORE.
struct LibraryList {
  std::vector<engine::FunctionLibrary> libraries;
  void fields(auto& a) { a(libraries); }
};

Result<ScriptsEntry> plan_restore(std::span<const std::string_view> args) {
  const auto refused = [](std::string_view why) { return Status(ErrorCode::invalid_argument, std::string(why)); };
  if (args.size() > 4) {
    return refused("ERR unknown subcommand or wrong number of arguments for 'RESTORE'. Try FUNCTION HELP.");
  }
  ScriptsEntry entry;
  entry.verb = ScriptsVerb::restore_libraries;
  const std::string_view policy = args.size() == 4 ? args[3] : "append";
  entry.flush = equals_ignoring_case(policy, "flush");
  entry.replace = equals_ignoring_case(policy, "replace");
  if (!entry.flush && !entry.replace && !equals_ignoring_case(policy, "append")) {
    return refused("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  const Result<std::vector<std::string>> texts = engine::read_libraries(args[2]);
  if (!texts.ok()) return texts.status();
  LibraryList list;
  for (const std::string& text : *texts) {
    Result<engine::FunctionLibrary> library = engine::load_library(text);
    if (!library.ok()) return library.status();
    list.libraries.push_back(*std::move(library));
  }
  entry.contents = encode(list);
  return entry;
}

struct ListOptions {
  std::optional<std::string_view> pattern;
  bool with_code = false;
};

// The error, or nothing.
std::string parse_list_options(std::span<const std::string_view> args, ListOptions& options) {
  for (size_t i = 2; i < args.size(); ++i) {
    if (!options.with_code && equals_ignoring_case(args[i], "withcode")) {
      options.with_code = true;
    } else if (options.pattern || !equals_ignoring_case(args[i], "libraryname")) {
      return concat("ERR Unknown argument ", args[i]);
    } else if (++i == args.size()) {
      return "ERR library name argument was not given";
    } else {
      options.pattern = args[i];
    }
  }
  return {};
}

void write_functions(const engine::FunctionLibrary& library, ReplyWriter& reply) {
  reply.array(library.functions.size());
  for (const engine::LibraryFunction& function : library.functions) {
    reply.map(3);
    reply.bulk("name");
    reply.bulk(function.name);
    reply.bulk("description");
    if (function.description) reply.bulk(*function.description);
    if (!function.description) reply.null();
    reply.bulk("flags");
    std::vector<std::string_view> names;
    for (unsigned bit = 1; bit < 256; bit *= 2) {
      const std::string_view name = engine::script_flag_name(static_cast<uint8_t>(bit));
      if ((function.flags & bit) != 0 && !name.empty()) names.push_back(name);
    }
    reply.set(names.size());
    for (const std::string_view name : names) reply.simple(name);
  }
}

void write_running(const protocol::RunningFunction& function, ReplyWriter& reply) {
  reply.map(3);
  reply.bulk("name");
  reply.bulk(function.name);
  reply.bulk("command");
  reply.array(function.command.size());
  for (const std::string& arg : function.command) reply.bulk(arg);
  reply.bulk("duration_ms");
  reply.integer(function.runs_for / kMicrosPerMilli);
}

}  // namespace

bool takes_scripts_back(CommandId command) {
  return command == CommandId::script_flush || command == CommandId::function_load ||
         command == CommandId::function_delete || command == CommandId::function_flush ||
         command == CommandId::function_restore;
}

Result<ScriptsEntry> plan_scripts(const LockCommand& command, const engine::Catalogue& loaded) {
  const std::span<const std::string_view> args = command.args;
  ScriptsEntry entry;
  switch (command.spec->id) {
    case CommandId::script_load:
      if (Status compiled = engine::check_script(args[2]); !compiled.ok()) return compiled;
      entry.verb = ScriptsVerb::load_script;
      entry.contents = args[2];
      break;
    case CommandId::script_flush:
      if (!is_flush_mode(args)) {
        return Status(ErrorCode::invalid_argument, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
      }
      entry.verb = ScriptsVerb::flush_scripts;
      break;
    case CommandId::function_load:
      return plan_load(args, loaded);
    case CommandId::function_restore:
      return plan_restore(args);
    case CommandId::function_delete:
      entry.verb = ScriptsVerb::delete_library;
      entry.contents = args[2];
      break;
    case CommandId::function_flush:
      if (args.size() > 3) {
        return Status(ErrorCode::invalid_argument,
                      "ERR unknown subcommand or wrong number of arguments for 'FLUSH'. Try FUNCTION HELP.");
      }
      if (!is_flush_mode(args)) {
        return Status(ErrorCode::invalid_argument, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
      }
      entry.verb = ScriptsVerb::flush_libraries;
      break;
    case CommandId::function_list: {
      ListOptions options;
      if (std::string error = parse_list_options(args, options); !error.empty()) {
        return Status(ErrorCode::invalid_argument, std::move(error));
      }
      break;
    }
    default:
      break;
  }
  return entry;
}

Status ScriptSpace::load(const engine::FunctionLibrary& library, bool replace) {
  const bool there = catalogue_.libraries().contains(library.name);
  if (Status added = catalogue_.add_library(library, replace); !added.ok()) return added;
  if (there) ++revision_;
  return {};
}

// All of them or none.
Status ScriptSpace::restore(const ScriptsEntry& entry) {
  const auto list = decode<LibraryList>(entry.contents);
  if (!list) return {ErrorCode::corrupt, "ERR the libraries are malformed"};
  engine::Catalogue restored = catalogue_;  // texts are shared
  if (entry.flush) restored.clear_libraries();
  for (const engine::FunctionLibrary& library : list->libraries) {
    if (!entry.replace && restored.libraries().contains(library.name)) {
      return {ErrorCode::already_exists, concat("ERR Library ", library.name, " already exists")};
    }
    if (Status added = restored.add_library(library, entry.replace); !added.ok()) return added;
  }
  if (entry.flush || entry.replace) ++revision_;
  catalogue_ = std::move(restored);
  return {};
}

uint64_t ScriptSpace::memory_for(const ScriptsEntry& entry) const {
  using engine::Catalogue;
  size_t added = 0, freed = 0;
  const auto add = [&](const engine::FunctionLibrary& library) {
    added += Catalogue::memory_of(library);
    const auto old = catalogue_.libraries().find(library.name);
    if (old != catalogue_.libraries().end()) freed += Catalogue::memory_of(*old->second);
  };
  if (entry.verb == ScriptsVerb::load_script) {
    if (catalogue_.find_script(engine::sha1_hex(entry.contents)) == nullptr)
      added = Catalogue::memory_of(entry.contents);
  } else if (entry.verb == ScriptsVerb::load_library) {
    if (const auto library = decode<engine::FunctionLibrary>(entry.contents)) add(*library);
  } else if (entry.verb == ScriptsVerb::restore_libraries) {
    if (const auto list = decode<LibraryList>(entry.contents)) std::ranges::for_each(list->libraries, add);
  }
  return kCopies * (added - std::min(added, freed));
}

std::string ScriptSpace::apply(const ScriptsEntry& entry) {
  std::string out;
  ReplyWriter reply(out, protocol::RespVersion::resp2);  // these replies are the same in both versions
  Status done;
  switch (entry.verb) {
    case ScriptsVerb::read:
      return {};
    case ScriptsVerb::load_script:
      done = catalogue_.add_script(entry.contents);
      if (done.ok()) reply.bulk(engine::sha1_hex(entry.contents));
      break;
    case ScriptsVerb::load_library: {
      const auto library = decode<engine::FunctionLibrary>(entry.contents);
      if (!library) return protocol::error_reply("ERR the library is malformed");
      done = load(*library, entry.replace);
      if (done.ok()) reply.bulk(library->name);
      break;
    }
    case ScriptsVerb::restore_libraries:
      done = restore(entry);
      if (done.ok()) reply.ok();
      break;
    case ScriptsVerb::delete_library:
      if (!catalogue_.remove_library(entry.contents)) return protocol::error_reply("ERR Library not found");
      ++revision_;
      reply.ok();
      break;
    case ScriptsVerb::flush_scripts:
      catalogue_.clear_scripts();
      ++revision_;
      reply.ok();
      break;
    case ScriptsVerb::flush_libraries:
      if (!catalogue_.libraries().empty()) ++revision_;
      catalogue_.clear_libraries();
      reply.ok();
      break;
  }
  return done.ok() ? out : protocol::error_reply(done.message());
}

std::string ScriptSpace::read(const LockCommand& command, const protocol::RunningFunction* running) const {
  std::string out;
  ReplyWriter reply(out, command.resp);
  if (command.spec->id == CommandId::script_exists) {
    reply.array(command.args.size() - 2);
    for (const std::string_view sha1 : command.args.subspan(2)) {
      reply.integer(catalogue_.find_script(sha1) == nullptr ? 0 : 1);
    }
    return out;
  }
  if (command.spec->id == CommandId::function_dump) {
    reply.bulk(engine::write_libraries(catalogue_.libraries()));
    return out;
  }
  if (command.spec->id == CommandId::function_stats) {
    size_t functions = 0;
    for (const auto& [name, library] : catalogue_.libraries()) functions += library->functions.size();
    reply.map(2);
    reply.bulk("running_script");
    running == nullptr ? reply.null() : write_running(*running, reply);
    reply.bulk("engines");
    reply.map(1);
    reply.bulk(kEngine);
    reply.map(2);
    reply.bulk("libraries_count");
    reply.integer(static_cast<int64_t>(catalogue_.libraries().size()));
    reply.bulk("functions_count");
    reply.integer(static_cast<int64_t>(functions));
    return out;
  }
  ListOptions options;
  const std::string error = parse_list_options(command.args, options);
  ASSERT(error.empty(), "it was planned");
  std::vector<const engine::FunctionLibrary*> listed;
  for (const auto& [name, library] : catalogue_.libraries()) {
    if (protocol::glob_match(options.pattern.value_or("*"), name, protocol::GlobCase::ignored))
      listed.push_back(library.get());
  }
  reply.array(listed.size());
  for (const engine::FunctionLibrary* library : listed) {
    reply.map(options.with_code ? 4 : 3);
    reply.bulk("library_name");
    reply.bulk(library->name);
    reply.bulk("engine");
    reply.bulk(kEngine);
    reply.bulk("functions");
    write_functions(*library, reply);
    if (!options.with_code) continue;
    reply.bulk("library_code");
    reply.bulk(library->code);
  }
  return out;
}

protocol::Scripts::Known ScriptSpace::find(const std::string& name) const {
  protocol::Scripts::Known found{name, false, {}};
  if (name.starts_with('s')) {
    if (const auto text = catalogue_.find_script(std::string_view(name).substr(1))) {
      found.loaded = true;
      found.contents = *text;
    }
  } else if (name.starts_with('f')) {
    if (const auto library = catalogue_.library_of(std::string_view(name).substr(1))) {
      found.loaded = true;
      found.contents = encode(*library);
    }
  }
  return found;
}

protocol::KeptScripts ScriptSpace::kept() const {
  protocol::KeptScripts copy{version()};
  size_t room = protocol::KeptScripts::kBytesMax;
  for (const auto& [name, library] : catalogue_.libraries()) {
    std::string encoded = library->code.size() <= room ? encode(*library) : std::string();
    if (!encoded.empty() && encoded.size() <= room) {
      room -= encoded.size();
      copy.libraries.push_back(std::move(encoded));
    } else if (copy.omitted.size() < kOmittedNamesMax) {
      copy.omitted.push_back(name.substr(0, kOmittedNameBytesMax));
    }
  }
  // Each script that is looked at takes some room, which bounds the time of this loop.
  for (const auto& [sha1, text] : catalogue_.scripts()) {
    if (room < sha1.size()) break;
    room -= sha1.size();
    if (text->size() > room) continue;
    room -= text->size();
    copy.scripts.push_back(*text);
  }
  return copy;
}

// All of them were in one catalogue, so none is refused.
void ScriptSpace::recover(const protocol::KeptScripts& copy, uint64_t first_revision) {
  revision_ = first_revision;
  for (const std::string& encoded : copy.libraries) {
    if (const auto library = decode<engine::FunctionLibrary>(encoded)) std::ignore = load(*library, true);
  }
  for (const std::string& text : copy.scripts) std::ignore = catalogue_.add_script(text);
}

void ScriptSpace::write(ByteWriter& writer) const {
  std::string catalogue;
  catalogue_.write(catalogue);
  writer(revision_, catalogue);
}

bool ScriptSpace::read(ByteReader& reader) {
  std::string catalogue;
  reader(revision_, catalogue);
  if (reader.failed()) return false;
  Result<engine::Catalogue> loaded = engine::Catalogue::read(catalogue);
  if (!loaded.ok()) return false;
  catalogue_ = *std::move(loaded);
  return true;
}

}  // namespace chainring::coordinator
