// The scripts and function libraries that clients have loaded (SCRIPT LOAD, FUNCTION LOAD): plain data, the same on all
// members of a cluster. The engine only reads it, by way of a ScriptHost. What a library's text says is found out by
// load_library() (engine/script/library.h).
//
// Thread-safety: none. Lifetime: texts and libraries are shared, and stay while a script runs from them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace chainring::engine {

// Of a function, and of a script that begins with "#!lua flags=". Combined by |.
enum ScriptFlag : uint8_t {
  kNoWrites = 1 << 0,
  kAllowOom = 1 << 1,
  kAllowStale = 1 << 2,
  kNoCluster = 1 << 3,
  kAllowCrossSlotKeys = 1 << 4,
  kLeavesKeysIdle = 1 << 5,  // has no name: the script is protocol::kDescribingScript
};
// "no-writes" and so on, in the order of the bits; empty for another bit.
[[nodiscard]] std::string_view script_flag_name(uint8_t flag);

struct LibraryFunction {
  std::string name;
  std::optional<std::string> description;
  uint8_t flags = 0;
  void fields(auto& a) { a(name, description, flags); }
};

struct FunctionLibrary {
  std::string name;
  std::string code;                        // with its first line, "#!lua name=..."
  std::vector<LibraryFunction> functions;  // by name
  void fields(auto& a) { a(name, code, functions); }
};

class Catalogue {
 public:
  // Of all texts. What does not fit is refused.
  static constexpr size_t kBytesMax = size_t{64} << 20;

  // SCRIPT LOAD. The caller has compiled the script (check_script()).
  [[nodiscard]] Status add_script(std::string_view text);
  // nullptr when it is not loaded. Digits may be in upper case.
  [[nodiscard]] std::shared_ptr<const std::string> find_script(std::string_view sha1) const;
  // SCRIPT FLUSH. Databases then forget the scripts that EVAL told them as well.
  void clear_scripts();
  // How often that was.
  [[nodiscard]] uint64_t script_flushes() const { return script_flushes_; }

  // FUNCTION LOAD. The error is the text for the client: a library or a function of this name is there already.
  [[nodiscard]] Status add_library(FunctionLibrary library, bool replace);
  // The first of these, which Redis looks at before it runs the library's text.
  [[nodiscard]] Status check_name(std::string_view library, bool replace) const;
  [[nodiscard]] bool remove_library(std::string_view name);
  void clear_libraries();
  // Functions are found in upper and lower case, libraries only as they are written.
  [[nodiscard]] std::shared_ptr<const FunctionLibrary> library_of(std::string_view function) const;

  // What has declared that it only reads: 's' and the SHA1 of scripts, 'f' and the name of functions in lower case.
  // Sorted.
  [[nodiscard]] std::vector<std::string> readers() const;

  using Libraries = std::map<std::string, std::shared_ptr<const FunctionLibrary>, std::less<>>;
  [[nodiscard]] const Libraries& libraries() const { return libraries_; }
  [[nodiscard]] const auto& scripts() const { return scripts_; }  // the texts by their SHA-1
  [[nodiscard]] size_t script_count() const { return scripts_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // About the memory of one script, of one library with what it has registered, and of the whole catalogue.
  [[nodiscard]] static size_t memory_of(std::string_view script);
  [[nodiscard]] static size_t memory_of(const FunctionLibrary& library);
  [[nodiscard]] size_t memory_bytes() const { return memory_bytes_; }

  // The whole catalogue as bytes, the same for the same contents.
  void write(std::string& out) const;
  [[nodiscard]] static Result<Catalogue> read(std::string_view bytes);

 private:
  void erase_library(Libraries::iterator at);

  std::map<std::string, std::shared_ptr<const std::string>, std::less<>> scripts_;  // by SHA-1 in lower case
  Libraries libraries_;
  Libraries by_function_;  // names in lower case
  uint64_t script_flushes_ = 0;
  size_t bytes_ = 0;
  size_t memory_bytes_ = 0;
};

}  // namespace chainring::engine
